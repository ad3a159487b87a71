/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The interface through which copier.c runs its three jobs: the repair of unreadable blocks, the resync, and
 * the comparison of the legs (verify). The struct of each job has a struct job as its first member.
 */
#ifndef DAEMON_CORE_MANAGED_RESYNC_JOB_H
#define DAEMON_CORE_MANAGED_RESYNC_JOB_H

#include "daemon/core/managed/metadata/context.h"

/*
 * One kind of work for the copier. Each window (run of regions) is either copied from the source to each
 * target leg in turn, or merged: read from all legs in sync, to choose the best copy of each block.
 */
struct job {
	/*
	 * True if the regions that choose() last returned are to be read from all legs in sync, to take the
	 * best copy of each block. Otherwise they are read from the source.
	 */
	bool merges;

	bool (*has_work)(const struct job *job);
	/* Returns the next regions to work on, or an empty window if none are free of marks now. */
	struct window (*choose)(struct job *job);

	/*
	 * True if finish() clears resync bits. The legs must then be flushed before it is called, so that the
	 * copied data is durable on all of them.
	 */
	bool clears_bits;

	enum copy_kind kind;
	leg_set_t (*targets)(const struct job *job, struct window window);
	/*
	 * Called when the window was copied to, or compared with, all targets. Returns true if the copier
	 * should call finish() before it unlocks the window.
	 */
	bool (*copied)(struct job *job, struct window window);
	/*
	 * Called instead of copied() if a comparison has found a difference, or the source has had a read
	 * error. The job can then have these regions read from all legs in sync next time. `unreadable_bytes`
	 * is the disk offset of the read error, or 0 if it is not known.
	 */
	void (*needs_merge)(struct job *job, struct window window, uint64_t unreadable_bytes);

	/*
	 * Hooks for a merge, which reads all legs in sync to choose each block's best copy. plan() may change
	 * the default plan, which writes to no target leg and takes no majority vote. merged() receives the
	 * result. Either may be NULL. The copier calls finish() after each successful merge.
	 */
	void (*plan)(const struct job *job, struct window window, struct merge_plan *plan);
	void (*merged)(struct job *job, struct window window, const struct merge_result *result);

	/*
	 * Records the regions of `window` as done. It is called only after a new read of the slot headers has
	 * shown that no other node declared this one dead, which would have voided its lock during the copy.
	 */
	void (*finish)(struct job *job, struct window window);
};

#endif
