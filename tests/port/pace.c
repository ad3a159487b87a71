/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "tests/port/pace.h"

#include <assert.h>
#include <poll.h>
#include <unistd.h>

#include "daemon/port/system/clock.h"

#define SLOTS	  4096 /* of timers */
#define MOMENT_MS 4

struct pace pace;
static qb_loop_timer_handle timers[SLOTS];
static thread_local time_t skipped_s;

static bool is_loop(void)
{
	return gettid() == getpid();
}

WRAP(int32_t, qb_loop_timer_add, qb_loop_t *loop, enum qb_loop_priority priority, uint64_t after_ns,
     void *data, qb_loop_timer_dispatch_fn expired_fn, qb_loop_timer_handle *ret_timer)
{
	int32_t error = __real_qb_loop_timer_add(loop, priority,
						 after_ns == pace.short_timer_ns ? 0 : after_ns, data,
						 expired_fn, ret_timer);

	timers[*ret_timer % SLOTS] = *ret_timer; /* its low bits are libqb's slot */
	return error;
}

unsigned pace_timers(qb_loop_t *loop)
{
	unsigned count = 0;

	for (size_t i = 0; i < SLOTS; i++)
		count += timers[i] != 0 && qb_loop_timer_is_running(loop, timers[i]);
	return count;
}

WRAP(int, pthread_cond_timedwait, pthread_cond_t *condition, pthread_mutex_t *mutex,
     const struct timespec *end)
{
	int64_t wait_ns = (int64_t)(end->tv_sec * NS_PER_S + end->tv_nsec - clock_ns(CLOCK_MONOTONIC));
	struct timespec deadline = *end;
	int error;

	assert(held_mutex() == mutex);
	if (is_loop() && wait_ns > (int64_t)pace.longest_wait_ns)
		pace.longest_wait_ns = wait_ns;
	if (is_loop() && pace.cleared_by_wait != NULL)
		*pace.cleared_by_wait = false;
	if (is_loop() ? pace.is_impatient : pace.is_hurried)
		deadline = clock_deadline(CLOCK_MONOTONIC, MOMENT_MS * NS_PER_MS);
	else if (is_loop())
		deadline.tv_sec += PORT_TEST_TIMEOUT_NS / NS_PER_S;
	error = __real_pthread_cond_timedwait(condition, mutex, &deadline);
	assert(error == 0 || !is_loop() || pace.is_impatient);
	return error;
}

/* A hurried wait for several descriptors ends early, and the thread's clock skips the rest. */
WRAP(int, poll, struct pollfd *fds, nfds_t count, int timeout_ms)
{
	bool skips = pace.is_hurried && !is_loop() && count > 1 && timeout_ms > MOMENT_MS;
	int ready = __real_poll(fds, count, skips ? MOMENT_MS : timeout_ms);

	skipped_s += skips && ready == 0 ? timeout_ms / 1000 : 0;
	return ready;
}

WRAP(int, clock_gettime, clockid_t clock, struct timespec *ret_time)
{
	int result = __real_clock_gettime(clock, ret_time);

	ret_time->tv_sec += skipped_s;
	return result;
}

WRAP(int, nanosleep, const struct timespec *time, struct timespec *ret_left)
{
	pace.sleeps++;
	return pace.is_hurried ? 0 : __real_nanosleep(time, ret_left);
}

void pace_begin(void)
{
	observed_begin();
	pace = (struct pace){.is_hurried = true};
	memset(timers, 0, sizeof(timers));
}

void pace_end(qb_loop_t *loop)
{
	observed_end();
	assert_int_equal(pace_timers(loop), 0);
}
