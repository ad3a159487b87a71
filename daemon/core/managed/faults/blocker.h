/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Has a node fenced that keeps this node's writes waiting for too long.
 *
 * This is only a request. It counts as dead only by metadata/liveness.h.
 */
#ifndef DAEMON_CORE_MANAGED_FAULTS_BLOCKER_H
#define DAEMON_CORE_MANAGED_FAULTS_BLOCKER_H

#include "daemon/core/managed/metadata/context.h"

struct blocker {
	const struct context *context;
	node_id_t node;
	bool was_loading; /* it has been a member without a report during this wait */
	uint64_t since_ns, view_ticket;
	uint64_t heartbeats[LEGS]; /* that node's counts at that time */
};

/* `locked_by` is the node whose range lock has blocked the oldest waiting write, or NODE_NONE. */
void blocker_advance(struct blocker *blocker, node_id_t locked_by);

void blocker_check_waits(const struct blocker *blocker);

#endif
