/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The threads and the alarm that accompany a suspend in the table helper. The device is a fake. */
#include <errno.h>
#include <linux/dm-ioctl.h>
#include <signal.h>
#include <sys/ioctl.h>
#include <sys/time.h>
#include <unistd.h>

#include "daemon/tables/failure.h"
#include "daemon/tables/read_hold.h"
#include "daemon/tables/suspend_thread.h"
#include "daemon/tables/suspend_timeout.h"
#include "tests/unit/call_list.h"

static const struct device_number NUMBER = {253, 7};
static const char *_Atomic in_flight; /* a digit for each look; the last one stays */
static _Atomic unsigned timers;
static _Atomic bool suspend_hangs;
static bool lacks_files, lacks_threads, holds_reads;
static int suspend_errno;

WRAP(int, open64, const char *path, int flags, mode_t mode)
{
	bool is_ours = strcmp(path, "/dev/mapper/control") == 0 ||
		       strcmp(path, "/sys/dev/block/253:7/inflight") == 0;
	return is_ours && lacks_files ? -1 : __real_open64(is_ours ? "/dev/null" : path, flags, mode);
}

WRAP(int, ioctl, int, unsigned long request, const struct dm_ioctl *head)
{
	while (suspend_hangs)
		(void)usleep(1000);
	note("suspend=%d %s %x", request == DM_DEV_SUSPEND, head->uuid, head->flags);
	errno = suspend_errno;
	return errno != 0 ? -1 : 0;
}

/* clang-format off */
bool read_hold_is_requested(void) { return holds_reads; }
int device_switch(enum device_action action, const char *name, bool flush, bool)
{ return !note("switch %d %s %d", action, name, flush); }
WRAP(int, port_thread_start, void *(*run_fn)(void *), void *argument, pthread_t *ret_thread)
{ return lacks_threads ? -EAGAIN : __real_port_thread_start(run_fn, argument, ret_thread); }
WRAP(int, setitimer, int which, const struct itimerval *value, struct itimerval *old)
{ timers++; return __real_setitimer(which, value, old); }
WRAP(ssize_t, pread64, int fd, char *text, size_t size, off_t)
{ return fd < 0 ? -1 : snprintf(text, size, "0 %c", in_flight[1] != '\0' ? *in_flight++ : *in_flight); }
/* clang-format on */

/* A suspend that `hangs` does so until the wait for the drain has ended. */
static int suspend(bool flush, bool hangs, const char *counts)
{
	const struct device_spec spec = {.name = "m", .uuid = "U", .flush = flush};
	struct suspend_thread thread;

	in_flight = counts;
	suspend_hangs = hangs;
	assert_int_equal(suspend_thread_start(&thread, &spec), 0);
	suspend_thread_await_drain(&thread, NUMBER);
	suspend_hangs = false;
	return suspend_thread_join(&thread);
}

/* The flags are 0x2 for a suspend, 0x400 against freezing, and 0x800 against a flush. */
TEST(the_wait_ends_with_the_drain_the_suspend_or_a_hold_of_reads)
{
	assert_true(suspend(false, true, "2?109") == 0 && *in_flight == '9');
	assert_calls("suspend=1 U c02");
	holds_reads = true;
	assert_int_equal(suspend(true, true, "1"), 0);
	assert_calls("suspend=1 U 402");
	holds_reads = false;
	suspend_errno = EINTR;
	assert_true(suspend(true, false, "1") == -EINTR &&
		    strstr(failure_text(), "suspend of m failed") != NULL);
	lacks_files = true;
	assert_int_equal(suspend(true, false, "1"), 0);
	lacks_files = false;
	lacks_threads = true;
	assert_int_equal(suspend(false, false, "1"), 0);
	lacks_threads = false;
	assert_calls("suspend=1 U 402switch 0 m 1switch 0 m 0");
}

TEST(the_alarm_interrupts_a_call_and_begins_again_with_each_progress)
{
	for (unsigned lack = 0; lack < 4; lack++) {
		struct suspend_timeout timeout;
		struct itimerval timer;
		sigset_t blocked;

		lacks_files = lack == 1;
		lacks_threads = lack == 2;
		in_flight = "55464333";
		timers = 0;
		suspend_timeout_start(&timeout, 4, lack == 3 ? NULL : &NUMBER);
		for (unsigned alarms = 0; alarms < 3 || (lack == 0 && in_flight[1] != '\0' && alarms < 9000);
		     alarms++)
			assert_true(sleep(30) > 0);
		suspend_timeout_stop(&timeout);
		assert_int_equal(timers, lack == 0 ? 4 : 2);
		assert_true(getitimer(ITIMER_REAL, &timer) == 0 && timer.it_interval.tv_usec == 0);
		assert_true(pthread_sigmask(SIG_BLOCK, NULL, &blocked) == 0 &&
			    sigismember(&blocked, SIGALRM));
	}
}
