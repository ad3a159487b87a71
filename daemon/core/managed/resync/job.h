/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What copier.c needs to know of read repair, resync and verify. Each of them begins with a struct job. */
#ifndef DAEMON_CORE_MANAGED_RESYNC_JOB_H
#define DAEMON_CORE_MANAGED_RESYNC_JOB_H

#include "daemon/core/managed/metadata/context.h"

/* What follows a window that was copied without an error. */
enum job_step {
	JOB_UNLOCK,
	JOB_FLUSH,   /* flush both disks, then as JOB_CONFIRM */
	JOB_CONFIRM, /* check that this node was not declared dead, then call finish() */
};

struct job {
	enum copy_kind kind;
	bool reads_other_leg; /* copies to the source, which needs two legs in sync */

	bool (*has_work)(const struct job *job);
	/* Count 0 if no window is free. */
	struct window (*choose)(struct job *job);
	enum job_step (*copied)(struct job *job, struct window window, uint64_t different_bytes);
	/* The copy has failed, on the disk that was written or else on the one that was read. */
	void (*failed)(struct job *job, struct window window, const struct event *event);
	/* Returns false to be called again later. */
	bool (*finish)(struct job *job, struct window window);
};

#endif
