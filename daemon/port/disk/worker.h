/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The way back to the loop for jobs that may block: a thread runs a job (crew.h), then the loop finishes it.
 * Jobs are finished in the order in which they were posted. The thread of the loop calls all functions,
 * except where said.
 */
#ifndef DAEMON_PORT_WORKER_H
#define DAEMON_PORT_WORKER_H

#include <sys/queue.h>

#include <qb/qbloop.h>

struct worker_hub;

/* To be embedded. Whoever runs it owns it until finish_fn is called. */
struct job {
	STAILQ_ENTRY(job) entry;
	void (*run_fn)(struct job *job);    /* in a thread; may block */
	void (*finish_fn)(struct job *job); /* in the loop; may free the job */
};

/* Returns 0 or a negative errno. */
int worker_hub_open(qb_loop_t *loop, struct worker_hub **ret_hub);

/* Have the loop finish a job: after it was run, or instead, when its result is known at once and must not
 * come from inside the call. Any thread. */
void worker_hub_post(struct worker_hub *hub, struct job *job);

/* The descriptor that worker_hub_post() writes to: a thread with descriptors of its own needs it (crew.h). */
int worker_hub_fd(const struct worker_hub *hub);

/* Close the hub when no thread posts any more. Jobs that are not finished go to discard_fn, which frees
 * them. */
void worker_hub_close(struct worker_hub *hub, void (*discard_fn)(struct job *job));

#endif
