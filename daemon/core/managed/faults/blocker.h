/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Expels a node that keeps this node's writes waiting for longer than --fence-timeout, because it holds up a
 * leg change or does not release its range lock (LEG-CHANGES 6.3). Such a node is called the blocker.
 *
 * An expulsion only requests that the node be fenced. metadata/liveness.h alone decides when it counts as
 * dead.
 */
#ifndef DAEMON_CORE_MANAGED_FAULTS_BLOCKER_H
#define DAEMON_CORE_MANAGED_FAULTS_BLOCKER_H

#include "daemon/core/managed/metadata/context.h"

struct blocker {
	const struct context *context;
	node_id_t node;
	bool was_loading; /* the blocker has been a member without a report during this wait */
	uint64_t since_ns, view_ticket;
	uint64_t heartbeats[LEGS]; /* the blocker's heartbeat count on each leg at `since_ns` */
};

/*
 * Find the blocker, and expel it if it is time. `locked_by` is the node whose range lock has blocked the
 * oldest waiting write, or NODE_NONE.
 */
void blocker_advance(struct blocker *blocker, node_id_t locked_by);

void blocker_check_waits(const struct blocker *blocker);

#endif
