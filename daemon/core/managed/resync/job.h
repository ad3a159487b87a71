/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What copier.c needs to know of read repair, resync and verify. Each of them begins with a struct job. */
#ifndef DAEMON_CORE_MANAGED_RESYNC_JOB_H
#define DAEMON_CORE_MANAGED_RESYNC_JOB_H

#include "daemon/core/managed/metadata/context.h"

/* What follows a window that was copied without an error. */
enum job_step {
	JOB_UNLOCK,
	JOB_FLUSH,   /* flush the members, then as JOB_CONFIRM */
	JOB_CONFIRM, /* check that this node was not declared dead, then call finish() */
};

/* A window takes one copy for each pair of legs. */
enum job_pair { PAIR_NEXT, PAIRS_DONE, PAIR_FAILED };

static inline bool job_copy_has_failed(const struct event *event)
{
	return event->io.errors[0] != 0 || event->io.errors[1] != 0;
}

struct job {
	unsigned from, to; /* the legs of the current copy */
	leg_set_t rest;	   /* those whose turn is still to come */
	enum copy_kind kind;
	bool reads_other_leg; /* copies to the source, which needs two legs in sync */

	bool (*has_work)(const struct job *job);
	/* Count 0 if no window is free. */
	struct window (*choose)(struct job *job);
	/* Set `from` and `to` for the window's first copy; and after each copy, for the next one if there is one. */
	void (*first_pair)(struct job *job, struct window window);
	enum job_pair (*next_pair)(struct job *job, struct window window, const struct event *event);
	enum job_step (*copied)(struct job *job, struct window window, uint64_t different_bytes);
	/* The copy has failed, on the disk that was written or else on the one that was read. */
	void (*failed)(struct job *job, struct window window, const struct event *event);
	/* Returns false to be called again later. */
	bool (*finish)(struct job *job, struct window window);
};

/* The next one of `rest`, which must not be empty. */
static inline unsigned job_take_leg(struct job *job)
{
	unsigned leg = leg_set_first(job->rest);

	job->rest &= ~leg_bit(leg);
	return leg;
}

#endif
