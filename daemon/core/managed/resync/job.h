/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The interface through which copier.c runs read repair, resync and verify. The struct of each of these jobs
 * has a struct job as its first member.
 */
#ifndef DAEMON_CORE_MANAGED_RESYNC_JOB_H
#define DAEMON_CORE_MANAGED_RESYNC_JOB_H

#include "daemon/core/managed/metadata/context.h"

/*
 * One kind of work for the copier. Each window (run of regions) is either copied from the source to each
 * target leg in turn, or merged: read from all legs in sync, to choose the best copy of each block.
 */
struct job {
	/* The last window from choose() is to be read from all legs in sync, not the source alone. */
	bool merges;

	bool (*has_work)(const struct job *job);
	/* Returns the next regions to work on, or an empty window if none are free of marks now. */
	struct window (*choose)(struct job *job);

	/* True if finish() clears resync bits, so that all that was read or written needs a flush first. */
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
	 * error. `unreadable_bytes` is the disk offset of that error, or 0 if it is not known.
	 */
	void (*needs_merge)(struct job *job, struct window window, uint64_t unreadable_bytes);

	/*
	 * These two serve a merge, which reads all legs in sync to choose each block's best copy. plan()
	 * completes its plan, which initially writes to no target leg and takes no majority vote. merged()
	 * receives the result. Either may be NULL. The copier calls finish() after each successful merge.
	 */
	void (*plan)(const struct job *job, struct window window, struct merge_plan *plan);
	void (*merged)(struct job *job, struct window window, const struct merge_result *result);

	/*
	 * Records the window as done, once the slot headers have shown that this node was not declared dead.
	 */
	void (*finish)(struct job *job, struct window window);
};

#endif
