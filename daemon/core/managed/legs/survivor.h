/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Chooses the legs to keep when failures are requested.
 *
 * A vote to fail a leg is binding, so as a hint each node first flushes and reads the other legs, and broadcasts which work. A node on
 * which one does not requests its failure. If every leg is to be failed, the leader keeps the one that works on most nodes, or that
 * of the site that would win the quorum (sites.h) if a node there has no other.
 */
#ifndef DAEMON_CORE_MANAGED_LEGS_SURVIVOR_H
#define DAEMON_CORE_MANAGED_LEGS_SURVIVOR_H

#include "daemon/core/managed/metadata/context.h"

struct survivor {
	const struct context *context;
	uint64_t generation;	 /* that the rest belongs to */
	uint64_t requested_ns;	 /* since when a failure has been requested; 0: none is */
	node_set_t without_data; /* see sites_favoured_leg() */
	struct machine checks[LEGS];
};

void survivor_init(struct survivor *survivor, const struct context *context);

bool survivor_advance(struct survivor *survivor, node_set_t nodes_without_data);
void survivor_flushed(struct survivor *survivor, unsigned leg, bool success);

/* What the group should know of this node's checks, and whether it does. */
struct record_survivor survivor_record(const struct survivor *survivor);

/* For the leader: the failure to propose; no change if none is requested, or if checks are still expected. */
struct leg_change survivor_choose_failure(const struct survivor *survivor);

void survivor_check_waits(const struct survivor *survivor);

#endif
