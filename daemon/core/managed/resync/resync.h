/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The resync job: copies the regions of this node's resync bitmap from the source to the other legs that have
 * not failed. Where a leg has known bad blocks, it instead takes the best copy of each block from all legs in
 * sync (a merge).
 *
 * Each window (run of regions) is unlocked right after its copy. Its resync bits are cleared later, after a
 * flush that covers several windows.
 */
#ifndef DAEMON_CORE_MANAGED_RESYNC_RESYNC_H
#define DAEMON_CORE_MANAGED_RESYNC_RESYNC_H

#include "daemon/core/managed/resync/bad_blocks.h"
#include "daemon/core/managed/resync/job.h"
#include "daemon/core/managed/resync/known_flaws.h"
#include "daemon/core/managed/resync/schedule.h"

struct resync {
	struct job job;
	const struct context *context;
	struct schedule *schedule;
	struct bad_blocks *bad;
	const struct known_flaws *flaws;
	unsigned unflushed_windows;
};

struct job *resync_job_init(struct resync *resync, const struct context *context, struct schedule *schedule,
			    struct bad_blocks *bad, const struct known_flaws *flaws);

/*
 * If no leg is rebuilding, clear the resync bits that only a rebuilding leg needed. They remain from a
 * rebuild that was aborted, or whose leg has failed. Call it only while copying is allowed.
 */
void resync_drop_needless(struct resync *resync);

/*
 * True if the copied windows must be flushed now. `continues` says that the next window also belongs to the
 * resync, so that the flush can wait for a few more windows.
 */
bool resync_needs_flush(const struct resync *resync, bool continues);
void resync_flush_begins(struct resync *resync);

#endif
