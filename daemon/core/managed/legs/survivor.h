/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Chooses the legs to keep when failures are requested.
 *
 * A vote to fail a leg is binding, so the leader should not keep a leg that turns out to be broken. Each node
 * therefore first flushes and reads the other legs, and broadcasts which of them work. If one does not work,
 * the node requests its failure too. If there is a request against every leg, the leader keeps the one that
 * works on most nodes. But it keeps the leg of the site that would win the quorum (sites.h) if a node there
 * has no other.
 */
#ifndef DAEMON_CORE_MANAGED_LEGS_SURVIVOR_H
#define DAEMON_CORE_MANAGED_LEGS_SURVIVOR_H

#include "daemon/core/managed/metadata/context.h"

struct survivor {
	const struct context *context;
	uint64_t generation;	 /* the generation of the superblock to which the checks belong */
	uint64_t requested_ns;	 /* since when a requested failure has needed checks; 0: none does */
	node_set_t without_data; /* the nodes whose site lacks the data of another mirror (sites.h) */
	struct machine checks[LEGS];
};

void survivor_init(struct survivor *survivor, const struct context *context);

bool survivor_advance(struct survivor *survivor, node_set_t nodes_without_data);
void survivor_flushed(struct survivor *survivor, unsigned leg, bool success);

/* Returns the record with which this node broadcasts the legs that have passed its check. */
struct record_survivor survivor_record(const struct survivor *survivor);

/*
 * For the leader: returns the failure to propose. Its `wanted` is false if none is requested, or while the
 * leader should wait for the checks of some node.
 */
struct leg_change survivor_choose_failure(const struct survivor *survivor);

void survivor_check_waits(const struct survivor *survivor);

#endif
