/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "tests/port/watched.h"

#include <assert.h>
#include <errno.h>
#include <fnmatch.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "daemon/port/system/clock.h"
#include "daemon/port/system/log.h"

#define LINES_MAX 4096
#define SLOTS	  4096 /* of descriptors and timers */
#define MOMENT_MS 4

/* NOLINTBEGIN(bugprone-macro-parentheses) */
#define WRAP(type, name, ...)                                                                                \
	typeof(name) __real_##name, __wrap_##name;                                                           \
	type __wrap_##name(__VA_ARGS__)

/* `objects` is 0 if all that was created has been destroyed. */
#define COUNT(name, change, arguments, ...)                                                                  \
	WRAP(int, name, __VA_ARGS__)                                                                         \
	{                                                                                                    \
		objects += (change);                                                                         \
		return __real_##name arguments;                                                              \
	}
/* NOLINTEND(bugprone-macro-parentheses) */

struct watched watched;
static char *_Atomic lines[LINES_MAX];
static atomic_uint line_count;
static atomic_int objects;
static bool is_polled[SLOTS];
static qb_loop_timer_handle timers[SLOTS];
static thread_local const pthread_mutex_t *held; /* no thread of a port holds two */
static thread_local time_t skipped_s;

static bool is_loop(void)
{
	return gettid() == getpid();
}

static bool fails(void)
{
	if (!is_loop() || watched.failing_call == 0)
		return false;
	return --watched.failing_call == 0;
}

/* --- the log --- */

void note_line(const char *format, ...)
{
	unsigned at = line_count++;
	va_list arguments;
	char *line;

	va_start(arguments, format);
	if (at >= LINES_MAX || vasprintf(&line, format, arguments) < 0)
		abort();
	va_end(arguments);
	lines[at] = line;
}

WRAP(void, log_write, int priority, const char *format, ...)
{
	static const char *const names[] = {[LOG_ERR] = "error", "warning", "notice", "info", "debug"};
	va_list arguments;
	char text[512];

	va_start(arguments, format);
	(void)vsnprintf(text, sizeof(text), format, arguments);
	va_end(arguments);
	note_line("%s: %s", names[priority], text);
}

bool take_line(const char *pattern)
{
	for (unsigned i = 0; i < line_count; i++)
		if (lines[i] != NULL && fnmatch(pattern, lines[i], 0) == 0) {
			free(atomic_exchange(&lines[i], NULL));
			return true;
		}
	return false;
}

unsigned take_lines(const char *pattern)
{
	unsigned count = 0;

	while (take_line(pattern))
		count++;
	return count;
}

/* --- the loop --- */

WRAP(int, eventfd, unsigned count, int flags)
{
	errno = EMFILE;
	return fails() ? -1 : __real_eventfd(count, flags);
}

WRAP(int32_t, qb_loop_poll_add, qb_loop_t *loop, enum qb_loop_priority priority, int32_t fd, int32_t events,
     void *data, qb_loop_poll_dispatch_fn dispatch_fn)
{
	assert(fd >= 0 && fd < SLOTS && !is_polled[fd]);
	if (fails())
		return -ENOMEM;
	is_polled[fd] = true;
	return __real_qb_loop_poll_add(loop, priority, fd, events, data, dispatch_fn);
}

WRAP(int32_t, qb_loop_poll_del, qb_loop_t *loop, int32_t fd)
{
	assert(fd > STDERR_FILENO && fd < SLOTS);
	is_polled[fd] = false;
	return __real_qb_loop_poll_del(loop, fd);
}

WRAP(int32_t, qb_loop_timer_add, qb_loop_t *loop, enum qb_loop_priority priority, uint64_t after_ns,
     void *data, qb_loop_timer_dispatch_fn expired_fn, qb_loop_timer_handle *ret_timer)
{
	int32_t error = __real_qb_loop_timer_add(loop, priority,
						 after_ns == watched.short_timer_ns ? 0 : after_ns, data,
						 expired_fn, ret_timer);

	timers[*ret_timer % SLOTS] = *ret_timer; /* its low bits are libqb's slot */
	return error;
}

unsigned watched_timers(qb_loop_t *loop)
{
	unsigned count = 0;

	for (size_t i = 0; i < SLOTS; i++)
		count += timers[i] != 0 && qb_loop_timer_is_running(loop, timers[i]);
	return count;
}

/* --- threads --- */

WRAP(int, port_thread_start, void *(*run_fn)(void *), void *argument, pthread_t *ret_thread)
{
	if (fails())
		return -EAGAIN;
	objects++;
	watched.threads_started++;
	return __real_port_thread_start(run_fn, argument, ret_thread);
}

COUNT(pthread_join, -1, (thread, result), pthread_t thread, void **result)
COUNT(pthread_detach, -1, (thread), pthread_t thread)
COUNT(pthread_mutex_init, 1, (mutex, kind), pthread_mutex_t *mutex, const pthread_mutexattr_t *kind)
COUNT(pthread_mutex_destroy, -1, (mutex), pthread_mutex_t *mutex)
COUNT(pthread_cond_init, 1, (condition, kind), pthread_cond_t *condition, const pthread_condattr_t *kind)
COUNT(pthread_cond_destroy, -1, (condition), pthread_cond_t *condition)
COUNT(pthread_condattr_init, 1, (kind), pthread_condattr_t *kind)
COUNT(pthread_condattr_destroy, -1, (kind), pthread_condattr_t *kind)

WRAP(int, pthread_mutex_lock, pthread_mutex_t *mutex)
{
	assert(held == NULL);
	held = mutex;
	objects++;
	return __real_pthread_mutex_lock(mutex);
}

WRAP(int, pthread_mutex_unlock, pthread_mutex_t *mutex)
{
	assert(held == mutex);
	held = NULL;
	objects--;
	return __real_pthread_mutex_unlock(mutex);
}

bool watched_holds_mutex(void)
{
	return held != NULL;
}

WRAP(int, pthread_cond_timedwait, pthread_cond_t *condition, pthread_mutex_t *mutex,
     const struct timespec *end)
{
	int64_t wait_ns = (int64_t)(end->tv_sec * NS_PER_S + end->tv_nsec - clock_ns(CLOCK_MONOTONIC));
	struct timespec deadline = *end;
	int error;

	assert(held == mutex);
	if (is_loop() && wait_ns > (int64_t)watched.longest_wait_ns)
		watched.longest_wait_ns = wait_ns;
	if (is_loop() && watched.cleared_by_wait != NULL)
		*watched.cleared_by_wait = false;
	if (is_loop() ? watched.is_impatient : watched.is_hurried)
		deadline = clock_deadline(CLOCK_MONOTONIC, MOMENT_MS * NS_PER_MS);
	else if (is_loop())
		deadline.tv_sec += PORT_TEST_TIMEOUT_NS / NS_PER_S;
	error = __real_pthread_cond_timedwait(condition, mutex, &deadline);
	assert(error == 0 || !is_loop() || watched.is_impatient);
	return error;
}

/* A hurried wait for several descriptors ends early, and the thread's clock skips the rest. */
WRAP(int, poll, struct pollfd *fds, nfds_t count, int timeout_ms)
{
	bool skips = watched.is_hurried && !is_loop() && count > 1 && timeout_ms > MOMENT_MS;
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
	watched.sleeps++;
	return watched.is_hurried ? 0 : __real_nanosleep(time, ret_left);
}

void watched_begin(void)
{
	(void)take_lines("*");
	watched = (struct watched){.is_hurried = true};
	objects = 0;
	line_count = 0;
	memset(is_polled, 0, sizeof(is_polled));
	memset(timers, 0, sizeof(timers));
}

void watched_end(qb_loop_t *loop)
{
	(void)take_lines("debug: *");
	for (unsigned i = 0; i < line_count; i++)
		if (lines[i] != NULL)
			fail_msg("unexpected: %s", lines[i]);
	assert_int_equal(objects, 0);
	assert_int_equal(watched_timers(loop), 0);
	assert_null(memchr(is_polled, true, sizeof(is_polled)));
}
