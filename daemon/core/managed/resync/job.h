/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What copier.c needs to know of read repair, resync and verify. Each of them begins with a struct job. */
#ifndef DAEMON_CORE_MANAGED_RESYNC_JOB_H
#define DAEMON_CORE_MANAGED_RESYNC_JOB_H

#include "daemon/core/managed/metadata/context.h"

/* A window is either merged, or copied from the source to each target in turn. */
struct job {
	bool merges; /* the window that was chosen last */

	bool (*has_work)(const struct job *job);
	/* Count 0 if no window is free. */
	struct window (*choose)(struct job *job);

	bool clears_bits; /* finish() does, so everything that was read or written must be flushed by then */

	enum copy_kind kind;
	leg_set_t (*targets)(const struct job *job, struct window window);
	/* Returns true if finish() is to follow. */
	bool (*copied)(struct job *job, struct window window);
	/* The source has had a read error, at that offset unless it is 0; or a comparison has found a difference. */
	void (*needs_merge)(struct job *job, struct window window, uint64_t unreadable_bytes);

	/* Either may be NULL. A plan begins without targets and votes. finish() follows each merge. */
	void (*plan)(const struct job *job, struct window window, struct merge_plan *plan);
	void (*merged)(struct job *job, struct window window, const struct merge_result *result);

	/* This node has checked that it was not declared dead. */
	void (*finish)(struct job *job, struct window window);
};

#endif
