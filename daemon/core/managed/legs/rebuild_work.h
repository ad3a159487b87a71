/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Brings a node's resync bitmap in order before it votes for a leg to join.
 *
 * A returning disk lacks what the nodes have written since it failed (hazard M10), and a new disk lacks everything (hazard R7). Each
 * node would copy its own bitmap, and they overlap. So the proposer takes all that it knows of, and votes first. The others then
 * drop what it has taken. Nothing is copied until the last vote, so its copies also cover their writes.
 */
#ifndef DAEMON_CORE_MANAGED_LEGS_REBUILD_WORK_H
#define DAEMON_CORE_MANAGED_LEGS_REBUILD_WORK_H

#include "daemon/core/managed/metadata/bitmaps.h"
#include "daemon/core/managed/metadata/context.h"

struct rebuild_work {
	struct bitmaps proposer;
	uint64_t generation; /* of the proposal for which they are read */
	bool is_unreadable;
};

void rebuild_work_fini(struct rebuild_work *work);

/* Returns false while it waits for the proposer's vote, or for its bitmaps. */
bool rebuild_work_schedule(struct rebuild_work *work, const struct context *context);

void rebuild_work_bitmaps_read(struct rebuild_work *work, const struct context *context,
			       const struct event *event);

#endif
