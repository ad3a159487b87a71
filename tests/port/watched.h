/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Watches how a port uses the log, the loop and threads; watched_dep wraps those functions. The program aborts if a thread
 * unlocks, signals or waits without holding the mutex.
 */
#ifndef TESTS_PORT_WATCHED_H
#define TESTS_PORT_WATCHED_H

#include <stdatomic.h>

#include "tests/port/port_test.h"

extern struct watched {
	unsigned
	    failing_call; /* counts down the loop's calls for an eventfd, a poll or a thread; the last fails */
	atomic_bool is_hurried; /* the pauses of other threads take only a moment */
	bool is_impatient;	/* the loop does not wait for another thread; otherwise it waits very long */
	uint64_t longest_wait_ns;     /* that the loop was ready to wait for one */
	uint64_t short_timer_ns;      /* a timer of this length expires at once */
	atomic_bool *cleared_by_wait; /* if the loop waits for a thread; may be NULL */
	atomic_uint sleeps, threads_started;
} watched;

void watched_begin(void);
/* Fails if a timer, a poll, a thread, a mutex or a condition variable is left, or a line other than for debugging. */
void watched_end(qb_loop_t *loop);

unsigned watched_timers(qb_loop_t *loop);
bool watched_holds_mutex(void);

/* The lines are those of the log, such as "warning: TEXT", and those that the test notes. */
[[gnu::format(printf, 1, 2)]] void note_line(const char *format, ...);
/* Remove the first line that matches the glob, or all. */
bool take_line(const char *pattern);
unsigned take_lines(const char *pattern);

#define run_until(test, condition)                                                                           \
	for (uint64_t end_ns = port_test_now_ns() + PORT_TEST_TIMEOUT_NS; !(condition);                      \
	     port_test_run_for(test, 2))                                                                     \
	assert_true(port_test_now_ns() < end_ns)

#define expect_line(test, pattern) run_until(test, take_line(pattern))

#endif
