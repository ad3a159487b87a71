/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Shortens the waits of a port and its threads; pace_dep wraps those functions. A thread must hold the mutex of its wait. */
#ifndef TESTS_PORT_PACE_H
#define TESTS_PORT_PACE_H

#include "tests/port/observed.h"
#include "tests/port/port_test.h"

extern struct pace {
	atomic_bool is_hurried; /* the pauses of other threads take only a moment */
	bool is_impatient;	/* the loop does not wait for another thread; otherwise it waits very long */
	uint64_t longest_wait_ns;     /* that the loop was ready to wait for one */
	uint64_t short_timer_ns;      /* a timer of this length expires at once */
	atomic_bool *cleared_by_wait; /* if the loop waits for a thread; may be NULL */
	atomic_uint sleeps;
} pace;

/* These include observed_begin() and observed_end(). The test also fails if a timer is left. */
void pace_begin(void);
void pace_end(qb_loop_t *loop);

unsigned pace_timers(qb_loop_t *loop);

#define run_until(test, condition)                                                                           \
	for (uint64_t end_ns = port_test_now_ns() + PORT_TEST_TIMEOUT_NS; !(condition);                      \
	     port_test_run_for(test, 2))                                                                     \
	assert_true(port_test_now_ns() < end_ns)

#define expect_line(test, pattern) run_until(test, take_line(pattern))

#endif
