/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Fencing over a stand-in for DLM: tests/fakes/dlm.c takes the place of libdlm and libdlmcontrol. The real
 * DLM is met by the clusters of real kernels.
 */
#include "tests/port/port_test.h"

#include <errno.h>
#include <limits.h>
#include <pthread.h>
#include <sched.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include <libdlm.h>

#include "daemon/port/cluster/dlm.h"
#include "daemon/port/cluster/dlm_lockspace.h"
#include "daemon/port/system/clock.h"
#include "tests/fakes/dlm.h"
#include "tests/port/pace.h"
#include "tests/unit/runner.h"

#define NODE	   2 /* own node id */
#define BOOT	   77
#define TOKEN	   5
#define NOBODY_UID 65534
#define POLL_MS	   1

#define DEAD	       "notice: dlm: node 9 is dead: its lock is free"
#define CONTROLD_ENDED "error: dlm: dlm_controld has ended. Until it is back *"

static struct port_test *test;
static struct dlm_port *port;

static void port_close(void)
{
	dlm_port_close(port);
	port = NULL;
}

/* --- the port --- */

static int setup(void **state)
{
	pace_begin();
	(void)port_test_setup(state);
	test = *state;
	return 0;
}

static int teardown(void **state)
{
	port_close();
	controld_end();
	memset(&dlm, 0, sizeof(dlm)); /* its pointers would hide leaks */
	pace_end(test->config.loop);
	return port_test_teardown(state);
}

TEST_SETUP(setup);
TEST_TEARDOWN(teardown);

static void port_open(void)
{
	assert_int_equal(dlm_port_open(&test->config, NODE, &port), 0);
	dlm_port_set_quorate(port, true);
}

/* Until `text` is in the port's trouble; NULL: until there is none. */
static void wait_for_trouble(const char *text)
{
	const char *trouble;

	run_until(test, (trouble = dlm_port_trouble(port)) == NULL
			    ? text == NULL
			    : text != NULL && strstr(trouble, text) != NULL);
}

static void port_in_lockspace(void)
{
	controld_start(FENCING);
	port_open();
	wait_for_trouble(NULL);
	expect_line(test, "debug: dlm: connected to dlm_controld");
	expect_line(test, "debug: dlm: in lockspace mirrorlogd");
}

static void perform(enum effect_type type, node_id_t node)
{
	const struct effect effect = {.type = type, .token = TOKEN, .fence = {.node = node, .boot = BOOT}};

	dlm_port_perform(port, FENCE_LOCK_MANAGED, &effect);
}

static void hold(void)
{
	perform(EFFECT_FENCE_HOLD, 0);
	port_test_run(test, 1);
	assert_int_equal(test->events[0].event.type, EVENT_FENCE_HELD);
	assert_int_equal(test->events[0].event.token, TOKEN);
}

/* Lets the port's thread take all messages and retry what is due, then compares all requests that DLM has accepted. */
static void assert_locks(const char *expected)
{
	char text[512] = "";

	for (int round = 0; round < 2; round++) {
		unsigned polls = dlm.polls;

		run_until(test, dlm.polls > polls + 8);
	}
	for (const struct lock *lock = dlm.locks; lock < dlm.locks + dlm.lock_count; lock++)
		(void)sprintf(strchr(text, '\0'), "%s%s%s %s", lock > dlm.locks ? ", " : "", lock->name,
			      lock->mode == LKM_PRMODE ? " shared" : "",
			      lock->ast_due		? "pending"
			      : lock->status == 0	? "held"
			      : lock->status == EUNLOCK ? "released"
			      : lock->status == ECANCEL ? "cancelled"
							: "refused");
	assert_string_equal(text, expected);
}

/* --- waiting --- */

TEST(waits_for_dlm_controld)
{
	port_open();
	wait_for_trouble("does not run");
	perform(EFFECT_FENCE_HOLD, 0);
	expect_line(test, "debug: dlm: dlm_controld does not run*");
	port_test_run_for(test, 20);
	assert_int_equal(dlm.created + take_lines("debug: *"), 0);
	controld_start(FENCING);
	port_test_run(test, 1);
	assert_int_equal(test->events[0].event.type, EVENT_FENCE_HELD);
	assert_null(dlm_port_trouble(port));
}

/* Nodes that boot would get the lock of one that is cut off, and writes. */
TEST(waits_for_startup_fencing)
{
	controld_start("");
	port_open();
	expect_line(test, "debug: dlm: dlm_controld does not run*");
	dlm.options = NO_STARTUP_FENCING;
	wait_for_trouble("enable_startup_fencing=1");
	assert_int_equal(dlm.created, 0);
	dlm.options = STARTUP_FENCING_BY_PACEMAKER;
	wait_for_trouble(NULL);
	assert_int_equal(dlm.created, 1);
}

TEST(waits_for_the_lockspace)
{
	dlm.joins_refused = INT_MAX;
	controld_start(FENCING);
	port_open();
	wait_for_trouble("kernel module");
	run_until(test, dlm.joins_started > 2);
	dlm.joins_refused = 0;
	wait_for_trouble(NULL);
	expect_line(test, "warning: dlm: cannot join the lockspace: Transport endpoint is not connected. *");
	port_close();

	dlm.lockspace_exists = false;
	test->config.run_dir = "/dev/null";
	port_open();
	expect_line(test, "warning: dlm: cannot join the lockspace: Not a directory. *");
}

/* --- hazard A10, concurrent joins --- */

static void port_without_quorum(void)
{
	controld_start(FENCING);
	assert_int_equal(dlm_port_open(&test->config, NODE, &port), 0);
}

TEST(join_waits_for_quorum)
{
	port_without_quorum();
	wait_for_trouble("quorum");
	assert_int_equal(dlm.joins_started, 0);
	dlm.join_hangs = true;
	dlm_port_set_quorate(port, true);
	wait_for_trouble("until all nodes have admitted");
	dlm.join_hangs = false;
	wait_for_trouble(NULL);
	assert_int_equal(dlm.joins_started, 1);
}

TEST(existing_lockspace_is_opened_without_quorum)
{
	dlm.lockspace_exists = dlm.orphan = true;
	port_without_quorum();
	wait_for_trouble(NULL);
	assert_int_equal(dlm.adopted, 1);
}

TEST(second_join_waits_for_the_first)
{
	struct dlm_port *first;

	dlm.join_hangs = true;
	controld_start(FENCING);
	port_open();
	first = port;
	run_until(test, dlm.joins_started > 0);
	port_open();
	wait_for_trouble("previous daemon");
	port_close();
	assert_int_equal(dlm.joins_started, 1);
	dlm.join_hangs = false;
	port = first;
	wait_for_trouble(NULL);
}

/* Earlier releases take no file lock. */
TEST(join_of_an_earlier_release_is_awaited)
{
	assert_int_equal(mkdir("/sys/kernel/dlm", 0700), 0);
	assert_int_equal(mkdir("/sys/kernel/dlm/" DLM_PORT_LOCKSPACE, 0700), 0);
	controld_start(FENCING);
	port_open();
	wait_for_trouble("previous daemon");
	dlm.lockspace_exists = true;
	wait_for_trouble(NULL);
	assert_int_equal(dlm.joins_started, 0);
	port_close();
	assert_int_equal(rmdir("/sys/kernel/dlm/" DLM_PORT_LOCKSPACE), 0);
}

/* --- dlm_controld's socket --- */

/* Any user may have the name of the socket while dlm_controld does not run. */
TEST(does_not_believe_another_user)
{
	controld_start_as(NOBODY_UID, FENCING);
	port_open();
	wait_for_trouble("does not run as root");
	assert_int_equal(dlm.created, 0);
}

TEST(loop_runs_while_dlm_controld_stands_still)
{
	dlm.controld_hangs = true;
	port_open();
	port_test_run_for(test, POLL_MS);
	assert_non_null(dlm_port_trouble(port));
	dlm.controld_hangs = false;
	controld_start(FENCING);
	wait_for_trouble(NULL);
}

/* --- the lock of this node --- */

TEST(own_lock_follows_the_last_request_through_a_stop)
{
	port_in_lockspace();
	dlm.is_stopped = true;
	perform(EFFECT_FENCE_HOLD, 0);
	assert_locks("node.2 pending");
	assert_non_null(dlm_port_trouble(port));
	perform(EFFECT_FENCE_RELEASE, 0);
	assert_locks("node.2 pending");
	dlm.is_stopped = false;
	assert_locks("node.2 released");
	hold();
	dlm.is_stopped = true;
	perform(EFFECT_FENCE_RELEASE, 0);
	assert_locks("node.2 released, node.2 pending");
	perform(EFFECT_FENCE_HOLD, 0);
	wait_for_trouble("waiting for the lock");
	dlm.is_stopped = false;
	assert_locks("node.2 released, node.2 released, node.2 held");
	port_test_run(test, 2);
	perform(EFFECT_FENCE_HOLD, 0);
	port_test_run(test, 3);
	assert_true(dlm_port_trouble(port) == NULL && dlm.lock_count == 3);
}

TEST(failed_calls_are_logged_and_repeated)
{
	port_in_lockspace();
	dlm.lock_failures = dlm.collisions = dlm.unlock_failures = 1;
	dlm.refusal = EDEADLK;
	hold();
	perform(EFFECT_FENCE_RELEASE, 0);
	assert_locks("node.2 refused, node.2 released");
	dlm.lock_failures = dlm.unlock_failures = 1;
	perform(EFFECT_FENCE_WATCH, 9);
	expect_line(test, DEAD);
	expect_line(test, "error: dlm: cannot acquire the lock of this node: Input/output error");
	expect_line(test, "error: dlm: cannot acquire the lock of this node: status 35");
	expect_line(test, "error: dlm: cannot release the lock of this node: Input/output error");
	expect_line(test, "error: dlm: cannot request the lock of node 9: Input/output error");
	port_close();
	assert_true(take_line("error: dlm: cannot release the lock of node 9: Input/output error"));
}

/* The loop gets the answer when the core has changed its mind. */
TEST(release_takes_back_an_answer)
{
	port_in_lockspace();
	perform(EFFECT_FENCE_HOLD, 0);
	for (int polls = 0; dlm.lock_count == 0; polls++) {
		assert_true(polls < 400);
		(void)usleep(50000);
	}
	(void)usleep(50000);
	perform(EFFECT_FENCE_RELEASE, 0);
	port_test_run_for(test, 50);
	assert_int_equal(test->event_count, 0);
}

TEST(lock_of_a_former_daemon_is_taken_over)
{
	dlm.lockspace_exists = true;
	port_in_lockspace();
	dlm.orphan = true; /* it has taken long to exit */
	hold();
	port_close();
	assert_true(dlm.adopted == 1 && take_line("debug: dlm: took over the lock of a previous daemon*"));
	/* The lockspace was there and has the lock: it stays. */
	assert_int_equal(dlm.created, 0);
	assert_int_equal(dlm.released, 0);
}

/* --- the deaths of others --- */

static void watch(enum effect_type type, enum fence_lock kind, node_id_t node, uint64_t boot)
{
	dlm_port_perform(port, kind, &(struct effect){.type = type, .fence = {node, boot, boot != BOOT}});
}

TEST(each_watch_has_its_own_request)
{
	port_in_lockspace();
	dlm.peers_live = true;
	perform(EFFECT_FENCE_UNWATCH, 9);
	perform(EFFECT_FENCE_WATCH, 9);
	perform(EFFECT_FENCE_WATCH, 9);
	perform(EFFECT_FENCE_WATCH, 8);
	watch(EFFECT_FENCE_WATCH, FENCE_LOCK_MANAGED, 9, 1);
	watch(EFFECT_FENCE_WATCH, FENCE_LOCK_EXTERNAL, 9, BOOT);
	assert_locks("node.9 pending, node.8 pending, node.9 shared pending, external.9 shared pending");
	dlm.is_stopped = true;
	perform(EFFECT_FENCE_UNWATCH, 9);
	perform(EFFECT_FENCE_WATCH, 9);
	run_until(test, dlm.lock_count == 5);
	dlm.is_stopped = false;
	assert_locks("node.9 cancelled, node.8 pending, node.9 shared pending, external.9 shared pending, "
		     "node.9 pending");
	port_close();
	assert_int_equal(test->event_count, 0);
}

TEST(a_grant_after_the_end_of_its_watch_is_only_released)
{
	port_in_lockspace();
	dlm.is_stopped = true;
	perform(EFFECT_FENCE_WATCH, 9);
	assert_locks("node.9 pending");
	perform(EFFECT_FENCE_UNWATCH, 9);
	assert_locks("node.9 pending");
	dlm.is_stopped = false;
	assert_locks("node.9 released");
	port_close();
	assert_int_equal(test->event_count, 0);
}

/* The node could not return while this one has its lock. The grant ends the watch. */
TEST(a_failed_release_of_a_dead_nodes_lock_is_repeated)
{
	port_in_lockspace();
	dlm.unlock_failures = 3;
	perform(EFFECT_FENCE_WATCH, 9);
	expect_line(test, DEAD);
	run_until(test, dlm.unlock_failures < 0);
	port_close();
	assert_int_equal(dlm.locks[0].status, EUNLOCK);
	assert_int_equal(take_lines("error: dlm: cannot release the lock of node 9: Input/output error"), 3);
	(void)take_lines(DEAD);
}

/* Also while the retries for this node's own lock are frequent. */
TEST(lock_of_a_node_that_has_just_left_is_not_requested)
{
	port_in_lockspace();
	uint64_t left_ns;

	pace.is_hurried = false;
	hold(); /* ends the last hurried poll */
	perform(EFFECT_FENCE_RELEASE, 0);
	left_ns = clock_ns(CLOCK_MONOTONIC);
	dlm.collisions = 3;
	perform(EFFECT_FENCE_WATCH, 9);
	perform(EFFECT_FENCE_HOLD, 0);
	port_test_run(test, 3);
	assert_true(test->events[2].event.type == EVENT_NODE_DEAD && take_line(DEAD));
	assert_true(clock_ns(CLOCK_MONOTONIC) - left_ns >= NS_PER_S);
	pace.is_hurried = true;
	perform(EFFECT_FENCE_HOLD, 0); /* wakes the thread */
	assert_locks(
	    "node.2 released, node.2 refused, node.2 refused, node.2 refused, node.2 held, node.9 released");
}

/* The next dlm_controld may run without fencing, and let DLM grant the locks of nodes that live. */
TEST(death_counts_only_while_dlm_controld_runs)
{
	port_in_lockspace();
	perform(EFFECT_FENCE_WATCH, 9);
	/* The loop gets a grant before it notices the end. */
	for (int polls = 0; dlm.lock_count < 2; polls++) {
		assert_true(polls < 20000);
		(void)usleep(1000);
	}
	controld_end();
	wait_for_trouble("does not run");
	controld_start(NO_FENCING);
	wait_for_trouble("enable_fencing=1");
	port_test_run_for(test, 50);
	assert_int_equal(test->event_count, 0);
	dlm.options = FENCING;
	port_test_run(test, 1);
	assert_true(take_lines(DEAD) > 0 && take_line(CONTROLD_ENDED));
	assert_true(test->events[0].event.node_dead.node == 9 &&
		    test->events[0].event.node_dead.boot == BOOT);
}

/* --- the lock for external tables --- */

static struct event external_event;

/* Its events count as calls, so they are told from those of managed mirrors. */
static void on_external_event(void *context, const struct event *event)
{
	external_event = *event;
	port_test_called(context);
}

static void external_port(void)
{
	port_in_lockspace();
	dlm_port_set_sink(port, FENCE_LOCK_EXTERNAL, &(struct event_sink){on_external_event, test});
}

static void perform_external(enum effect_type type, node_id_t node)
{
	const struct effect effect = {.type = type, .fence = {.node = node, .boot = BOOT}};

	dlm_port_perform(port, FENCE_LOCK_EXTERNAL, &effect);
}

static void hold_external(void)
{
	perform_external(EFFECT_FENCE_HOLD, 0);
	port_test_run_calls(test, test->calls + 1);
	assert_int_equal(external_event.type, EVENT_FENCE_HELD);
}

/* Each of the two locks is absent, left by a former daemon or acquired, and then released or not. */
TEST(lockspace_is_left_unless_a_lock_stays)
{
	for (unsigned i = 0; i < 36; i++) {
		const unsigned origins[] = {i % 3, i / 3 % 3}, releases[] = {i / 9 % 2, i / 18};
		unsigned kept = 0, unlocked = 0, left;

		dlm.lock_count = dlm.released = dlm.closed = dlm.adopted = 0;
		dlm.orphan = origins[0] == 1;
		dlm.external_orphan = origins[1] == 1;
		dlm.lockspace_exists = i > 0;
		pace.cleared_by_wait = &dlm.is_stopped; /* the releases are in progress at the end */
		pace.longest_wait_ns = test->calls = 0;
		external_port();
		dlm_port_set_sink(port, FENCE_LOCK_MANAGED, &(struct event_sink){on_external_event, test});
		for (enum fence_lock kind = 0; kind < FENCE_LOCKS; kind++) {
			if (origins[kind] == 2) {
				dlm_port_perform(port, kind, &(struct effect){.type = EFFECT_FENCE_HOLD});
				port_test_run_calls(test, test->calls + 1);
			}
		}
		dlm.is_stopped = true;
		for (enum fence_lock kind = 0; kind < FENCE_LOCKS; kind++) {
			if (releases[kind] != 0)
				dlm_port_perform(port, kind, &(struct effect){.type = EFFECT_FENCE_RELEASE});
			kept += origins[kind] != 0 && releases[kind] == 0;
		}
		port_close();
		controld_end();
		for (left = dlm.lock_count; left-- > 0; unlocked += dlm.locks[left].unlocks)
			assert_true((dlm.locks[left].flags & LKF_PERSISTENT) != 0);
		assert_int_equal(dlm.adopted, (origins[0] == 1) + (origins[1] == 1));
		assert_int_equal(dlm.lock_count - unlocked, kept);
		assert_true(dlm.released == (kept == 0) && dlm.closed == (kept > 0));
		if (origins[0] != 1 && origins[1] != 1)
			assert_int_equal(pace.longest_wait_ns > NS_PER_S, kept == 0 && i >= 9);
	}
}

TEST(hold_is_retried_after_colliding_with_probes)
{
	external_port();
	dlm.collisions = 5;
	dlm.refusal = -EAGAIN;
	hold_external();
	assert_int_equal(dlm.lock_count, 6);
	assert_string_equal(dlm.locks[5].name, "external.2");
	assert_null(dlm_port_trouble(port));
}

TEST(waiting_for_the_external_lock_is_reported)
{
	external_port();
	hold();
	dlm.collisions = LOCKS_MAX;
	perform_external(EFFECT_FENCE_HOLD, 0);
	wait_for_trouble("waiting for the lock");
	perform_external(EFFECT_FENCE_RELEASE, 0);
	wait_for_trouble(NULL);
	assert_int_equal(test->calls, 0);
}

TEST(probe_is_shared_and_released_at_once)
{
	external_port();
	perform_external(EFFECT_FENCE_WATCH, 4000000000);
	port_test_run_calls(test, 1);
	port_close();
	assert_int_equal(external_event.type, EVENT_NODE_DEAD);
	assert_int_equal(external_event.node_dead.node, 4000000000);
	assert_true(take_line("debug: dlm: node 4000000000 uses no external table: its lock is free"));
	assert_int_equal(test->event_count, 0);
	assert_string_equal(dlm.locks[0].name, "external.4000000000");
	assert_int_equal(dlm.locks[0].mode, LKM_PRMODE);
	assert_true(dlm.locks[0].unlocks);
}

TEST(probe_counts_only_while_dlm_controld_runs)
{
	external_port();
	controld_end();
	perform_external(EFFECT_FENCE_WATCH, 9);
	run_until(test, dlm.lock_count > 0);
	port_test_run_for(test, 50);
	assert_int_equal(test->calls, 0);
	fail_resource(0); /* the poll of the next connection */
	controld_start(FENCING);
	port_test_run_calls(test, 1);
	assert_int_equal(take_lines(CONTROLD_ENDED), 2);
	assert_int_equal(external_event.type, EVENT_NODE_DEAD);
}

/* --- threads --- */

/* The lockspace needs two eventfds, a thread and a poll, and the connection to dlm_controld one of each. */
TEST(a_failed_open_leaves_nothing)
{
	static const int errors[] = {-EMFILE, -EMFILE, -EAGAIN, -ENOMEM, -ENOMEM, -ENOMEM, -ENOMEM};
	for (unsigned i = 0; i < sizeof(errors) / sizeof(errors[0]); i++) {
		fail_resource((int)i);
		assert_int_equal(dlm_port_open(&test->config, NODE, &port), errors[i]);
	}
}

/* The port then leaves its memory to the thread, so the test needs a process of its own. */
TEST(thread_that_hangs_keeps_neither_the_daemon_nor_its_descriptors)
{
	int status = -1, fds[4];

	if (fork() != 0) {
		assert_true(wait(&status) > 0 && status == 0);
		return;
	}
	(void)setenv("CMOCKA_TEST_ABORT", "1", 1);
	controld_start(FENCING);
	for (size_t i = 0; i < 4; i++)
		fds[i] = dup(STDERR_FILENO);
	close(fds[0]);
	close(fds[2]);
	dlm.join_hangs = pace.is_impatient = true;
	port_open();
	run_until(test, dlm.joins_started == 1);
	assert_int_equal(dlm.descriptors, 3); /* two eventfds, and the lock for the join */
	port_close();
	assert_true(take_line("warning: dlm: not waiting for a stopped lockspace"));
	dlm.join_hangs = false;
	run_until(test, port_test_thread_count() == 1);
	assert_int_equal(dlm.released, 1);
	_exit(0);
}

static volatile sig_atomic_t signals_taken;

static void on_signal(int number)
{
	(void)number;
	signals_taken++;
}

/* libqb's handler writes to a pipe of the daemon, and the thread has descriptors of its own. */
TEST(thread_takes_no_signal)
{
	const struct sigaction action = {.sa_handler = on_signal};
	const struct timespec now = {0};
	port_in_lockspace();
	sigset_t set;

	sigemptyset(&set);
	sigaddset(&set, SIGUSR1);
	assert_int_equal(sigaction(SIGUSR1, &action, NULL), 0);
	assert_int_equal(pthread_sigmask(SIG_BLOCK, &set, NULL), 0);
	assert_int_equal(kill(getpid(), SIGUSR1), 0);
	port_test_run_for(test, 50);
	assert_int_equal(sigtimedwait(&set, NULL, &now), SIGUSR1);
	assert_int_equal(signals_taken, 0);
	assert_int_equal(pthread_sigmask(SIG_UNBLOCK, &set, NULL), 0);
}

int main(void)
{
	if (geteuid() != 0) {
		fputs("needs root: the port believes only a dlm_controld of root\n", stderr);
		return EXIT_SKIPPED;
	}
	/* Hide the host's lockspaces. */
	if (unshare(CLONE_NEWNS) != 0 || mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) != 0 ||
	    mount("none", "/sys/kernel", "tmpfs", 0, NULL) != 0) {
		perror("needs a mount namespace");
		return EXIT_SKIPPED;
	}
	return run_registered_tests();
}
