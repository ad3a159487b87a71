/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Records in this node's resync bitmap what a joining leg lacks, before the node votes for that leg to join.
 *
 * A returning disk lacks what the nodes have written since it failed (hazard M10), and a new disk lacks
 * everything (hazard R7). Each node resyncs its own bitmap, so regions that are in several bitmaps would be
 * copied repeatedly. To avoid that, the node that has proposed the leg change (the proposer) takes all
 * regions that it knows of, and votes first. The other nodes then drop the regions that it has taken. Nothing
 * is copied before the last vote, so the proposer's copies also cover the other nodes' writes.
 */
#ifndef DAEMON_CORE_MANAGED_LEGS_REBUILD_WORK_H
#define DAEMON_CORE_MANAGED_LEGS_REBUILD_WORK_H

#include "daemon/core/managed/metadata/bitmaps.h"
#include "daemon/core/managed/metadata/context.h"

struct rebuild_work {
	struct bitmaps proposer;
	/*
	 * The generation (epoch and round) of the proposal that a leg join, for which this node reads the
	 * proposing node's bitmaps into `proposer`.
	 */
	uint64_t generation;
	bool is_unreadable;
};

void rebuild_work_fini(struct rebuild_work *work);

/*
 * Record in this node's resync bitmap what the leg that is proposed to join lacks. Regions that the proposing
 * node has taken on are left to that node. So this returns false while it waits for that node's vote, or for
 * a read of that node's bitmaps.
 */
bool rebuild_work_schedule(struct rebuild_work *work, const struct context *context);

void rebuild_work_bitmaps_read(struct rebuild_work *work, const struct context *context,
			       const struct event *event);

#endif
