/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A call that the event loop makes in its next iteration, unless it is cancelled before.
 *
 * This is a timer without a delay. libqb's jobs are not used, because qb_loop_job_del() leaks a job that is already
 * in the run queue.
 */
#ifndef DAEMON_PORT_DEFERRED_H
#define DAEMON_PORT_DEFERRED_H

#include <qb/qbloop.h>

/* All zero if no call is pending. */
struct deferred {
	qb_loop_t *loop;
	qb_loop_timer_handle timer;
	void (*call_fn)(void *context);
	void *context;
};

/* Replaces a pending call. Aborts if memory is short, as port_alloc() does. */
void deferred_schedule(struct deferred *deferred, qb_loop_t *loop, enum qb_loop_priority priority,
		       void (*call_fn)(void *context), void *context);

/* Does nothing if no call is pending. */
void deferred_cancel(struct deferred *deferred);

#endif
