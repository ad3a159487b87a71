/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The interface through which copier.c runs read repair, resync and verify. The struct of each of these jobs
 * has a struct job as its first member.
 */
#ifndef DAEMON_CORE_MANAGED_RESYNC_JOB_H
#define DAEMON_CORE_MANAGED_RESYNC_JOB_H

#include "daemon/core/managed/metadata/context.h"

/* A window is either merged, or copied from the source to each target in turn. */
struct job {
	bool merges; /* the window that choose() returned last is to be merged */

	bool (*has_work)(const struct job *job);
	/* Returns the next window, or an empty one if no window is free. */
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
	 * plan() completes the plan of a merge, which initially has no targets and takes no vote. merged()
	 * receives the result. Either may be NULL. The copier calls finish() after each successful merge.
	 */
	void (*plan)(const struct job *job, struct window window, struct merge_plan *plan);
	void (*merged)(struct job *job, struct window window, const struct merge_result *result);

	/* Completes the work, once the slot headers have shown that this node was not declared dead. */
	void (*finish)(struct job *job, struct window window);
};

#endif
