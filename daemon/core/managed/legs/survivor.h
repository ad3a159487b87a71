/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Chooses the legs to keep when failures are requested.
 *
 * A vote to fail a leg is binding, so the leader should not keep a leg that turns out to be broken. Each node
 * therefore first flushes and reads the other legs, and broadcasts which of them work. If one does not work,
 * the node requests its failure too. If there is a request against every leg, the leader keeps the one that
 * works on most nodes. But it keeps the leg of the site that would win the quorum (sites.h) if a node at that
 * site can use no other leg.
 */
#ifndef DAEMON_CORE_MANAGED_LEGS_SURVIVOR_H
#define DAEMON_CORE_MANAGED_LEGS_SURVIVOR_H

#include "daemon/core/managed/metadata/context.h"

struct survivor {
	const struct context *context;
	/*
	 * Before a leg is failed, this node tests the remaining legs, and keeps the results in `checks`. This
	 * is the generation (sequence number) of the superblock to which they apply. A new superblock voids
	 * them.
	 */
	uint64_t generation;
	/*
	 * When this node found that a request to fail a leg requires it to flush and read the other legs, so
	 * that the leader keeps a leg that works. 0 if no request requires that test.
	 */
	uint64_t requested_ns;
	/*
	 * The nodes whose site could not continue alone because of another mirror: the site has a leg of that
	 * mirror, but no leg with all of its data. This affects which site would win the quorum in a
	 * partition (sites.h), and so which leg of this mirror is kept.
	 */
	node_set_t without_data;
	struct machine checks[LEGS];
};

void survivor_init(struct survivor *survivor, const struct context *context);

bool survivor_advance(struct survivor *survivor, node_set_t nodes_without_data);
void survivor_flushed(struct survivor *survivor, unsigned leg, bool success);

/*
 * Returns the record with which this node broadcasts the legs that it has flushed and read successfully, so
 * that the leader can choose which legs to keep.
 */
struct record_survivor survivor_record(const struct survivor *survivor);

/*
 * For the leader: returns the leg failure to propose. The result's `wanted` is false if none is requested, or
 * while the leader should wait for some node to report which of the other legs work there.
 */
struct leg_change survivor_choose_failure(const struct survivor *survivor);

void survivor_check_waits(const struct survivor *survivor);

#endif
