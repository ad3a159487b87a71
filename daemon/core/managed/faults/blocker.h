/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Expels a node that keeps this node's writes waiting for longer than --fence-timeout, because it holds up a
 * leg change or does not release its resync lock (LEG-CHANGES 6.3). Such a node is called the blocker.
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
	/*
	 * While writes waited for `node`, it has been in the CPG group without broadcasting its state of the
	 * mirror.
	 */
	bool was_loading;
	uint64_t since_ns, view_ticket;
	uint64_t heartbeats[LEGS]; /* the heartbeat count of `node` on each leg at `since_ns` */
};

/*
 * Find the node that keeps this node's writes waiting, and request its fencing after --fence-timeout.
 * `locked_by` is the node whose resync lock has blocked the oldest waiting write, or NODE_NONE.
 */
void blocker_advance(struct blocker *blocker, node_id_t locked_by);

void blocker_check_waits(const struct blocker *blocker);

#endif
