/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The watch for other listeners (hazard K21). A socket pair plays /dev/kmsg, and a directory plays /proc. */
#include "tests/port/port_test.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "daemon/status/listener_watch.h"
#include "daemon/port/kernel/subscribers.h"
#include "tests/unit/runner.h"

#define BOOT	  7
#define OWN_INODE 500
#define HEAD	  "sk Eth Pid Groups Rmem Wmem Dump Locks Drops Inode\n"
/* The kernel's socket, the daemon's, a listener to process events, and group 7 of another protocol. */
#define USUAL                                                                                                \
	HEAD "0000 11 0 00000000 0 0 0 2 0 3\n0000 11 90 00000040 0 0 0 2 5 500\n"                           \
	     "0000 11 91 00000001 0 0 0 2 9 501\n0000 0 92 00000040 0 0 0 2 9 502\n"

static struct listener_watch *watch;
static int kernel_log = -1;
static struct distrust distrust; /* of the last check */

static bool check_at(uint64_t now_s)
{
	return listener_watch_check(watch, now_s * CORE_NS_PER_S, &distrust);
}

static void start(const struct port_test *test, uint64_t boot, bool has_log, bool group_is_open)
{
	int ends[2] = {-1, -1};

	listener_watch_free(watch);
	if (kernel_log >= 0)
		close(kernel_log);
	if (has_log)
		assert_int_equal(socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_NONBLOCK, 0, ends), 0);
	kernel_log = ends[1];
	watch = listener_watch_new(&(struct listener_watch_config){.kernel_log_fd = ends[0],
								   .proc = test->dir,
								   .run_dir = test->dir,
								   .boot = boot,
								   .own_inode = OWN_INODE,
								   .group_is_open = group_is_open});
}

static int teardown(void **state)
{
	listener_watch_free(watch);
	watch = NULL;
	close(kernel_log);
	kernel_log = -1;
	return port_test_teardown(state);
}

TEST_SETUP(port_test_setup);
TEST_TEARDOWN(teardown);

static void log_other(unsigned number)
{
	assert_true(dprintf(kernel_log, "6,%u,100,-;eth0: link up\n", number) > 0);
}

static void log_failure(unsigned priority, unsigned number, enum ulog_type type, int error)
{
	assert_true(dprintf(kernel_log,
			    "%u,%u,100,-;device-mapper: dm-log-userspace: Unable to send log request [%u] to "
			    "userspace: %d\n",
			    priority, number, type, error) > 0);
}

static struct status_trouble trouble_at(uint64_t now_s)
{
	struct status_trouble trouble = {.reason = REASON_NONE};

	listener_watch_explain(watch, now_s * CORE_NS_PER_S, &trouble);
	return trouble;
}

static void sockets_are(const struct port_test *test, const char *text)
{
	(void)mkdir(port_test_path(test, "net"), 0700);
	port_test_write(test, "net/next", text, strlen(text));
	assert_int_equal(rename(port_test_path(test, "net/next"), port_test_path(test, "net/netlink")), 0);
}

/* The process holds the socket 600. */
static void add_holder(const struct port_test *test, const char *pid, const char *name)
{
	assert_int_equal(mkdir(port_test_path(test, "new"), 0700), 0);
	assert_int_equal(mkdir(port_test_path(test, "new/fd"), 0700), 0);
	port_test_write(test, "new/comm", name, strlen(name));
	port_test_write(test, "new/fd/socket:[600]", "", 0);
	assert_int_equal(symlink("socket:[600]", port_test_path(test, "new/fd/3")), 0);
	assert_int_equal(rename(port_test_path(test, "new"), port_test_path(test, pid)), 0);
}

static void poll_until(enum status_reason reason)
{
	for (unsigned i = 0; i < 2000 && trouble_at(0).reason != reason; i++) {
		listener_watch_poll(watch);
		usleep(5000);
	}
	assert_int_equal(trouble_at(0).reason, reason);
}

TEST(failed_request_is_reported_without_a_listener)
{
	start(*state, BOOT, true, true);
	log_other(40);
	assert_false(check_at(0));
	assert_int_equal(trouble_at(0).reason, REASON_NONE);
	log_failure(3, 41, ULOG_IN_SYNC, -ENOBUFS);
	assert_true(check_at(0));
	assert_false(check_at(0));
	assert_non_null(strstr(trouble_at(599).help, "journalctl"));
	assert_int_equal(trouble_at(599).reason, REASON_LISTENER);
	assert_int_equal(trouble_at(600).reason, REASON_NONE);
	log_failure(3, 42, ULOG_FLUSH, -ENOMEM);
	assert_true(check_at(0));
}

TEST(reconnects_and_messages_of_programs_are_ignored)
{
	start(*state, BOOT, true, true);
	log_failure(3, 1, ULOG_IN_SYNC, -ESRCH);
	log_failure(8 + 3, 2, ULOG_IN_SYNC, -ENOBUFS);
	assert_true(dprintf(kernel_log, "not a record") > 0);
	assert_false(check_at(0));
	assert_int_equal(trouble_at(0).reason, REASON_NONE);
}

TEST(failed_query_is_reported_and_needs_no_resync)
{
	start(*state, BOOT, true, true);
	log_failure(3, 1, ULOG_STATUS_INFO, -ENOBUFS);
	log_failure(3, 2, ULOG_CTR, -ENOBUFS);
	assert_false(check_at(0));
	assert_int_equal(trouble_at(0).reason, REASON_LISTENER);
}

static bool restart_finds_failure(const struct port_test *test, uint64_t boot)
{
	start(test, boot, true, true);
	log_failure(3, 10, ULOG_IN_SYNC, -ENOBUFS);
	return check_at(0);
}

TEST(next_daemon_finds_a_failure_until_it_is_acknowledged)
{
	assert_true(restart_finds_failure(*state, BOOT));
	assert_true(restart_finds_failure(*state, BOOT));
	listener_watch_acknowledge(watch);
	assert_false(restart_finds_failure(*state, BOOT));
	assert_true(restart_finds_failure(*state, BOOT + 1));
}

TEST(overwritten_log_counts_if_any_user_can_subscribe)
{
	start(*state, BOOT, true, true);
	log_other(10);
	assert_false(check_at(0));
	listener_watch_acknowledge(watch);
	for (int group_is_open = 0; group_is_open <= 1; group_is_open++) {
		start(*state, BOOT, true, group_is_open);
		log_other(12);
		assert_int_equal(check_at(0), group_is_open);
	}
	assert_non_null(strstr(trouble_at(0).help, "log_buf_len"));
}

TEST(gap_is_a_suspicion_unless_something_shows_failures)
{
	start(*state, BOOT, true, true);
	log_other(10);
	log_other(20);
	assert_true(check_at(0) && distrust.is_suspicion);
	assert_non_null(strstr(trouble_at(599).text, "precaution"));
	log_failure(3, 30, ULOG_STATUS_INFO, -ENOBUFS);
	assert_true(check_at(0) && !distrust.is_suspicion);

	sockets_are(*state, USUAL "0000 11 77 00000040 0 0 0 2 4 600\n");
	start(*state, BOOT, true, true);
	poll_until(REASON_LISTENER);
	log_other(10);
	log_other(20);
	assert_true(check_at(0) && !distrust.is_suspicion);
}

static uint64_t failure_reaches_back_to_s(unsigned number, int error, uint64_t now_s)
{
	log_failure(3, number, ULOG_IN_SYNC, error);
	assert_true(check_at(now_s));
	return distrust.since_ns / CORE_NS_PER_S;
}

TEST(tables_are_excluded_only_if_this_daemon_got_the_request)
{
	start(*state, BOOT, true, true);
	assert_int_equal(failure_reaches_back_to_s(1, -ENOBUFS, 100), 0);
	assert_int_equal(failure_reaches_back_to_s(2, -ENOBUFS, 200), 0);
	assert_int_equal(failure_reaches_back_to_s(3, -ENOBUFS, 300), 190);
	assert_int_equal(failure_reaches_back_to_s(4, -ENOMEM, 400), 0);
}

TEST(listener_is_named_while_it_is_subscribed)
{
	char expected[64];

	sockets_are(*state, USUAL "0000 11 77 00000041 0 0 0 2 4 600\n");
	add_holder(*state, "77", "a\033b\n");
	start(*state, BOOT, true, true);
	poll_until(REASON_LISTENER);
	(void)snprintf(expected, sizeof(expected), "process 77 (a\\x1bb) of user %u ", geteuid());
	assert_non_null(strstr(trouble_at(0).text, expected));
	assert_false(check_at(0));
	sockets_are(*state, USUAL);
	poll_until(REASON_NONE);
}

TEST(drops_of_a_listener_count_without_the_kernel_log)
{
	sockets_are(*state, USUAL "0000 11 77 00000040 0 0 0 2 4 600\n");
	start(*state, BOOT, false, true);
	poll_until(REASON_LISTENER);
	assert_non_null(strstr(trouble_at(0).text, "unidentified"));
	assert_true(check_at(0));
	assert_false(check_at(0));
}

TEST(sockets_of_daemons_are_not_listeners)
{
	const struct port_test *test = *state;
	struct subscribers found = {0};

	sockets_are(test, USUAL);
	subscribers_update(test->dir, OWN_INODE, &found);
	assert_int_equal(found.count, 0);
	sockets_are(test, USUAL "0000 11 77 00000040 0 0 0 2 4 600\n");
	add_holder(test, "77", "mirrorlog-keepe\n");
	if (geteuid() == 0) {
		subscribers_update(test->dir, OWN_INODE, &found);
		assert_int_equal(found.count, 0);
		assert_int_equal(chown(port_test_path(test, "77/fd/3"), 1000, 1000), 0);
	}
	/* Any user can take that name. */
	found = (struct subscribers){0};
	subscribers_update(test->dir, OWN_INODE, &found);
	assert_int_equal(found.count, 1);
}

TEST(service_manager_is_not_to_be_ended)
{
	sockets_are(*state, USUAL "0000 11 77 00000040 0 0 0 2 4 600\n");
	start(*state, BOOT, true, true);
	poll_until(REASON_LISTENER);
	assert_non_null(strstr(trouble_at(0).help, "ss -ap"));

	add_holder(*state, "1", "systemd\n");
	start(*state, BOOT, true, true);
	poll_until(REASON_LISTENER);
	assert_non_null(strstr(trouble_at(0).help, "systemctl show"));
	assert_null(strstr(trouble_at(0).help, " end "));

	add_holder(*state, "77", "service\n");
	start(*state, BOOT, true, true);
	poll_until(REASON_LISTENER);
	assert_string_equal(trouble_at(0).help, "ps -fp 77, and end that process");
}

/* A kernel thread has no descriptors. */
TEST(kernel_thread_with_the_pid_of_a_holder_is_not_named)
{
	const struct port_test *test = *state;
	struct subscribers found = {0};

	sockets_are(test, USUAL "0000 11 77 00000040 0 0 0 2 4 600\n");
	add_holder(test, "77", "parent\n");
	subscribers_update(test->dir, OWN_INODE, &found);
	assert_int_equal(found.pid, 77);
	add_holder(test, "78", "child\n");
	assert_int_equal(unlink(port_test_path(test, "77/fd/3")), 0);
	subscribers_update(test->dir, OWN_INODE, &found);
	assert_int_equal(found.pid, 78);
}
