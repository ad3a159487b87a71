/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Fencing over a stand-in for DLM: tests/fakes/dlm.c takes the place of libdlm and libdlmcontrol. The real
 * DLM is met by the clusters of real kernels.
 */
#include "tests/port/port_test.h"

#include <errno.h>
#include <pthread.h>
#include <sched.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include <libdlm.h>

#include "daemon/port/cluster/dlm.h"
#include "daemon/port/cluster/dlm_lockspace.h"
#include "daemon/port/system/clock.h"
#include "tests/fakes/dlm.h"

#define NODE	   2 /* own node id */
#define BOOT	   77
#define TOKEN	   5
#define NOBODY_UID 65534
#define POLL_MS	   1
#define POLLS_MAX  10000

/* --- the port --- */

static int setup(void **state)
{
	dlm.options = NULL;
	dlm.lockspace_exists = dlm.orphan = dlm.external_orphan = false;
	dlm.collisions = 0;
	dlm.lock_count = 0;
	dlm.leaving_ms = 0;
	dlm.joins_started = 0;
	dlm.created = 0;
	dlm.released = 0;
	dlm.closed = 0;
	dlm.adopted = 0;
	return port_test_setup(state);
}

static int teardown(void **state)
{
	controld_end();
	return port_test_teardown(state);
}

static struct dlm_port *port_open(struct port_test *test)
{
	struct dlm_port *port = NULL;

	assert_int_equal(dlm_port_open(&test->config, NODE, &port), 0);
	dlm_port_set_quorate(port, true);
	return port;
}

/* Until `text` is in the port's trouble; NULL: until there is none. */
static void wait_for_trouble(struct port_test *test, struct dlm_port *port, const char *text)
{
	for (int i = 0; i < POLLS_MAX; i++) {
		const char *trouble = dlm_port_trouble(port);

		if (text == NULL ? trouble == NULL : trouble != NULL && strstr(trouble, text) != NULL)
			return;
		port_test_run_for(test, POLL_MS);
	}
	fail_msg("trouble: %s", dlm_port_trouble(port));
}

static struct dlm_port *port_in_lockspace(struct port_test *test)
{
	struct dlm_port *port;

	controld_start(FENCING);
	port = port_open(test);
	wait_for_trouble(test, port, NULL);
	return port;
}

static void perform(struct dlm_port *port, enum effect_type type, node_id_t node)
{
	const struct effect effect = {.type = type, .token = TOKEN, .fence = {.node = node, .boot = BOOT}};

	dlm_port_perform(port, FENCE_LOCK_MANAGED, &effect);
}

static void hold(struct port_test *test, struct dlm_port *port)
{
	perform(port, EFFECT_FENCE_HOLD, 0);
	port_test_run(test, 1);
	assert_int_equal(test->events[0].event.type, EVENT_FENCE_HELD);
	assert_int_equal(test->events[0].event.token, TOKEN);
}

static void assert_dead(const struct port_test *test, node_id_t node)
{
	assert_int_equal(test->event_count, 1);
	assert_int_equal(test->events[0].event.type, EVENT_NODE_DEAD);
	assert_int_equal(test->events[0].event.node_dead.node, node);
	assert_int_equal(test->events[0].event.node_dead.boot, BOOT);
}

/* --- waiting --- */

static void waits_for_dlm_controld(void **state)
{
	struct port_test *test = *state;
	struct dlm_port *port = port_open(test);

	wait_for_trouble(test, port, "does not run");
	perform(port, EFFECT_FENCE_HOLD, 0);
	port_test_run_for(test, POLL_MS);
	assert_int_equal(dlm.created, 0);
	controld_start(FENCING);
	port_test_run(test, 1);
	assert_int_equal(test->events[0].event.type, EVENT_FENCE_HELD);
	assert_null(dlm_port_trouble(port));
	dlm_port_close(port);
}

static void waits_for_fencing(void **state)
{
	struct port_test *test = *state;
	struct dlm_port *port;

	controld_start(NO_FENCING);
	port = port_open(test);
	wait_for_trouble(test, port, "enable_fencing=1");
	assert_int_equal(dlm.created, 0);
	dlm.options = FENCING;
	wait_for_trouble(test, port, NULL);
	assert_int_equal(dlm.created, 1);
	dlm_port_close(port);
}

/* Nodes that boot would get the lock of one that is cut off, and writes. */
static void waits_for_startup_fencing(void **state)
{
	struct port_test *test = *state;
	struct dlm_port *port;

	controld_start(NO_STARTUP_FENCING);
	port = port_open(test);
	wait_for_trouble(test, port, "enable_startup_fencing=1");
	assert_int_equal(dlm.created, 0);
	dlm.options = STARTUP_FENCING_BY_PACEMAKER;
	wait_for_trouble(test, port, NULL);
	assert_int_equal(dlm.created, 1);
	dlm_port_close(port);
}

static void waits_for_the_lockspace(void **state)
{
	struct port_test *test = *state;
	struct dlm_port *port;

	dlm.joins_refused = 1;
	controld_start(FENCING);
	port = port_open(test);
	wait_for_trouble(test, port, "kernel module");
	wait_for_trouble(test, port, NULL);
	dlm_port_close(port);
}

/* --- hazard A10, concurrent joins --- */

static struct dlm_port *port_without_quorum(struct port_test *test)
{
	struct dlm_port *port = NULL;

	controld_start(FENCING);
	assert_int_equal(dlm_port_open(&test->config, NODE, &port), 0);
	return port;
}

static void join_waits_for_quorum(void **state)
{
	struct port_test *test = *state;
	struct dlm_port *port = port_without_quorum(test);

	wait_for_trouble(test, port, "quorum");
	assert_int_equal(dlm.joins_started, 0);
	dlm_port_set_quorate(port, true);
	wait_for_trouble(test, port, NULL);
	assert_int_equal(dlm.joins_started, 1);
	dlm_port_close(port);
}

static void existing_lockspace_is_opened_without_quorum(void **state)
{
	struct port_test *test = *state;
	struct dlm_port *port;

	dlm.lockspace_exists = dlm.orphan = true;
	port = port_without_quorum(test);
	wait_for_trouble(test, port, NULL);
	assert_int_equal(dlm.adopted, 1);
	dlm_port_close(port);
}

static void second_join_waits_for_the_first(void **state)
{
	struct port_test *test = *state;
	struct dlm_port *first, *second;

	dlm.join_hangs = true;
	controld_start(FENCING);
	first = port_open(test);
	for (int i = 0; i < POLLS_MAX && dlm.joins_started == 0; i++)
		port_test_run_for(test, POLL_MS);
	second = port_open(test);
	wait_for_trouble(test, second, "previous daemon");
	dlm_port_close(second);
	assert_int_equal(dlm.joins_started, 1);
	dlm.join_hangs = false;
	wait_for_trouble(test, first, NULL);
	dlm_port_close(first);
}

/* Earlier releases take no file lock. */
static void join_of_an_earlier_release_is_awaited(void **state)
{
	struct port_test *test = *state;
	struct dlm_port *port;

	assert_int_equal(mkdir("/sys/kernel/dlm", 0700), 0);
	assert_int_equal(mkdir("/sys/kernel/dlm/" DLM_PORT_LOCKSPACE, 0700), 0);
	controld_start(FENCING);
	port = port_open(test);
	wait_for_trouble(test, port, "previous daemon");
	dlm.lockspace_exists = true;
	wait_for_trouble(test, port, NULL);
	assert_int_equal(dlm.joins_started, 0);
	dlm_port_close(port);
	assert_int_equal(rmdir("/sys/kernel/dlm/" DLM_PORT_LOCKSPACE), 0);
}

/* --- dlm_controld's socket --- */

/* Any user may have the name of the socket while dlm_controld does not run. */
static void does_not_believe_another_user(void **state)
{
	struct port_test *test = *state;
	struct dlm_port *port;

	controld_start_as(NOBODY_UID, FENCING);
	port = port_open(test);
	wait_for_trouble(test, port, "does not run as root");
	assert_int_equal(dlm.created, 0);
	dlm_port_close(port);
}

static void loop_runs_while_dlm_controld_stands_still(void **state)
{
	struct port_test *test = *state;
	struct dlm_port *port;

	dlm.controld_hangs = true;
	port = port_open(test);
	port_test_run_for(test, POLL_MS);
	assert_non_null(dlm_port_trouble(port));
	dlm.controld_hangs = false;
	controld_start(FENCING);
	wait_for_trouble(test, port, NULL);
	dlm_port_close(port);
}

/* --- the lock of this node --- */

static void lock_is_held_and_released(void **state)
{
	struct port_test *test = *state;
	struct dlm_port *port = port_in_lockspace(test);

	hold(test, port);
	perform(port, EFFECT_FENCE_RELEASE, 0);
	dlm_port_close(port);
	assert_int_equal(dlm.created, 1);
	assert_int_equal(dlm.released, 1);
}

static void lock_can_be_held_again(void **state)
{
	struct port_test *test = *state;
	struct dlm_port *port = port_in_lockspace(test);

	hold(test, port);
	perform(port, EFFECT_FENCE_RELEASE, 0);
	perform(port, EFFECT_FENCE_HOLD, 0);
	port_test_run(test, 2);
	assert_int_equal(test->events[1].event.type, EVENT_FENCE_HELD);
	dlm_port_close(port);
	assert_int_equal(dlm.released, 0);
}

/* The loop gets the answer when the core has changed its mind. */
static void release_takes_back_an_answer(void **state)
{
	const struct timespec pause = {.tv_nsec = 50000000};
	struct port_test *test = *state;
	struct dlm_port *port = port_in_lockspace(test);

	perform(port, EFFECT_FENCE_HOLD, 0);
	for (int polls = 0; dlm.lock_count == 0; polls++) {
		assert_true(polls < 400);
		(void)nanosleep(&pause, NULL);
	}
	(void)nanosleep(&pause, NULL);
	perform(port, EFFECT_FENCE_RELEASE, 0);
	port_test_run_for(test, 50);
	assert_int_equal(test->event_count, 0);
	dlm_port_close(port);
}

static void held_lock_outlives_the_daemon(void **state)
{
	struct port_test *test = *state;
	struct dlm_port *port = port_in_lockspace(test);

	hold(test, port);
	dlm_port_close(port);
	assert_int_equal(dlm.released, 0);
	assert_int_equal(dlm.closed, 1);
}

static void lock_of_a_former_daemon_is_taken_over(void **state)
{
	struct port_test *test = *state;
	struct dlm_port *port;

	dlm.lockspace_exists = dlm.orphan = true;
	port = port_in_lockspace(test);
	hold(test, port);
	dlm_port_close(port);
	assert_int_equal(dlm.adopted, 1);
	/* The lockspace was there and has the lock: it stays. */
	assert_int_equal(dlm.created, 0);
	assert_int_equal(dlm.released, 0);
}

static void unused_lockspace_is_left(void **state)
{
	dlm_port_close(port_in_lockspace(*state));
	assert_int_equal(dlm.released, 1);
}

/* The thread ends with the process: a lockspace that is not left by then stays, and dlm_controld with it. */
static void lockspace_is_left_before_the_daemon_ends(void **state)
{
	struct port_test *test = *state;
	struct dlm_port *port = port_in_lockspace(test);

	hold(test, port);
	perform(port, EFFECT_FENCE_RELEASE, 0);
	dlm.leaving_ms = 1500;
	dlm_port_close(port);
	assert_int_equal(dlm.released, 1);
}

static void lockspace_of_a_killed_daemon_that_held_nothing_is_left(void **state)
{
	dlm.lockspace_exists = true;
	dlm_port_close(port_in_lockspace(*state));
	assert_int_equal(dlm.released, 1);
}

static void lockspace_with_the_lock_of_a_former_daemon_stays(void **state)
{
	dlm.lockspace_exists = dlm.orphan = true;
	dlm_port_close(port_in_lockspace(*state));
	assert_int_equal(dlm.released, 0);
	assert_int_equal(dlm.closed, 1);
}

/* --- the deaths of others --- */

static void granted_lock_is_a_death(void **state)
{
	struct port_test *test = *state;
	struct dlm_port *port = port_in_lockspace(test);

	perform(port, EFFECT_FENCE_WATCH, 9);
	port_test_run(test, 1);
	assert_dead(test, 9);
	dlm_port_close(port);
}

/* Also while the retries for this node's own lock are frequent. */
static void lock_of_a_node_that_has_just_left_is_not_requested(void **state)
{
	struct port_test *test = *state;
	struct dlm_port *port = port_in_lockspace(test);
	uint64_t left_ns = clock_ns(CLOCK_MONOTONIC);

	dlm.collisions = 3;
	perform(port, EFFECT_FENCE_WATCH, 9);
	perform(port, EFFECT_FENCE_HOLD, 0);
	port_test_run(test, 2);
	assert_int_equal(test->events[1].event.type, EVENT_NODE_DEAD);
	assert_true(clock_ns(CLOCK_MONOTONIC) - left_ns >= NS_PER_S);
	dlm_port_close(port);
}

/* The next dlm_controld may run without fencing, and let DLM grant the locks of nodes that live. */
static void death_counts_only_while_dlm_controld_runs(void **state)
{
	struct port_test *test = *state;
	struct dlm_port *port = port_in_lockspace(test);

	controld_end();
	perform(port, EFFECT_FENCE_WATCH, 9);
	wait_for_trouble(test, port, "does not run");
	controld_start(NO_FENCING);
	wait_for_trouble(test, port, "enable_fencing=1");
	for (int i = 0; i < POLLS_MAX && dlm.lock_count == 0; i++)
		port_test_run_for(test, POLL_MS);
	port_test_run_for(test, 50);
	assert_true(dlm.lock_count > 0);
	assert_int_equal(test->event_count, 0);
	dlm.options = FENCING;
	port_test_run(test, 1);
	assert_dead(test, 9);
	dlm_port_close(port);
}

/* --- the lock for external tables --- */

static struct event external_event;

/* Its events count as calls, so they are told from those of managed mirrors. */
static void on_external_event(void *context, const struct event *event)
{
	external_event = *event;
	port_test_called(context);
}

static struct dlm_port *external_port(struct port_test *test)
{
	struct dlm_port *port = port_in_lockspace(test);

	dlm_port_set_sink(port, FENCE_LOCK_EXTERNAL, &(struct event_sink){on_external_event, test});
	return port;
}

static void perform_external(struct dlm_port *port, enum effect_type type, node_id_t node)
{
	const struct effect effect = {.type = type, .fence = {.node = node, .boot = BOOT}};

	dlm_port_perform(port, FENCE_LOCK_EXTERNAL, &effect);
}

static void hold_external(struct port_test *test, struct dlm_port *port)
{
	perform_external(port, EFFECT_FENCE_HOLD, 0);
	port_test_run_calls(test, test->calls + 1);
	assert_int_equal(external_event.type, EVENT_FENCE_HELD);
}

static void external_lock_alone_keeps_the_lockspace(void **state)
{
	struct port_test *test = *state;
	struct dlm_port *port = external_port(test);

	hold(test, port);
	hold_external(test, port);
	perform(port, EFFECT_FENCE_RELEASE, 0);
	dlm_port_close(port);
	assert_int_equal(test->event_count, 1);
	assert_string_equal(dlm.locks[0].name, "node.2");
	assert_true(dlm.locks[0].unlocks);
	assert_string_equal(dlm.locks[1].name, "external.2");
	assert_true((dlm.locks[1].flags & LKF_PERSISTENT) != 0 && !dlm.locks[1].unlocks);
	assert_int_equal(dlm.released, 0);
}

static void managed_lock_alone_keeps_the_lockspace(void **state)
{
	struct port_test *test = *state;
	struct dlm_port *port = external_port(test);

	hold(test, port);
	hold_external(test, port);
	perform_external(port, EFFECT_FENCE_RELEASE, 0);
	dlm_port_close(port);
	assert_true(!dlm.locks[0].unlocks && dlm.locks[1].unlocks);
	assert_int_equal(dlm.released, 0);
}

static void external_orphan_stays_without_a_release(void **state)
{
	struct dlm_port *port;

	dlm.lockspace_exists = dlm.external_orphan = true;
	port = external_port(*state);
	perform(port, EFFECT_FENCE_RELEASE, 0);
	dlm_port_close(port);
	assert_int_equal(dlm.adopted, 1);
	assert_false(dlm.locks[0].unlocks);
	assert_int_equal(dlm.released, 0);
}

static void both_orphans_are_released_on_request(void **state)
{
	struct dlm_port *port;

	dlm.lockspace_exists = dlm.orphan = dlm.external_orphan = true;
	port = external_port(*state);
	perform(port, EFFECT_FENCE_RELEASE, 0);
	perform_external(port, EFFECT_FENCE_RELEASE, 0);
	dlm_port_close(port);
	assert_int_equal(dlm.adopted, 2);
	assert_true(dlm.locks[0].unlocks && dlm.locks[1].unlocks);
	assert_int_equal(dlm.released, 1);
}

static void hold_is_retried_after_colliding_with_probes(void **state)
{
	struct port_test *test = *state;
	struct dlm_port *port = external_port(test);

	dlm.collisions = 5;
	hold_external(test, port);
	assert_int_equal(dlm.lock_count, 6);
	assert_null(dlm_port_trouble(port));
	dlm_port_close(port);
}

static void waiting_for_the_external_lock_is_reported(void **state)
{
	struct port_test *test = *state;
	struct dlm_port *port = external_port(test);

	hold(test, port);
	dlm.collisions = LOCKS_MAX;
	perform_external(port, EFFECT_FENCE_HOLD, 0);
	wait_for_trouble(test, port, "waiting for the lock");
	perform_external(port, EFFECT_FENCE_RELEASE, 0);
	wait_for_trouble(test, port, NULL);
	assert_int_equal(test->calls, 0);
	dlm_port_close(port);
}

static void probe_is_shared_and_released_at_once(void **state)
{
	struct port_test *test = *state;
	struct dlm_port *port = external_port(test);

	perform_external(port, EFFECT_FENCE_WATCH, 4000000000);
	port_test_run_calls(test, 1);
	dlm_port_close(port);
	assert_int_equal(external_event.type, EVENT_NODE_DEAD);
	assert_int_equal(external_event.node_dead.node, 4000000000);
	assert_int_equal(test->event_count, 0);
	assert_string_equal(dlm.locks[0].name, "external.4000000000");
	assert_int_equal(dlm.locks[0].mode, LKM_PRMODE);
	assert_true(dlm.locks[0].unlocks);
}

static void probe_counts_only_while_dlm_controld_runs(void **state)
{
	struct port_test *test = *state;
	struct dlm_port *port = external_port(test);

	controld_end();
	perform_external(port, EFFECT_FENCE_WATCH, 9);
	for (int i = 0; i < POLLS_MAX && dlm.lock_count == 0; i++)
		port_test_run_for(test, POLL_MS);
	port_test_run_for(test, 50);
	assert_int_equal(test->calls, 0);
	controld_start(FENCING);
	port_test_run_calls(test, 1);
	assert_int_equal(external_event.type, EVENT_NODE_DEAD);
	dlm_port_close(port);
}

/* --- threads --- */

static volatile sig_atomic_t signals_taken;

static void on_signal(int number)
{
	(void)number;
	signals_taken++;
}

/* libqb's handler writes to a pipe of the daemon, and the thread has descriptors of its own. */
static void thread_takes_no_signal(void **state)
{
	const struct sigaction action = {.sa_handler = on_signal};
	const struct timespec now = {0};
	struct dlm_port *port = port_in_lockspace(*state);
	sigset_t set;

	sigemptyset(&set);
	sigaddset(&set, SIGUSR1);
	assert_int_equal(sigaction(SIGUSR1, &action, NULL), 0);
	assert_int_equal(pthread_sigmask(SIG_BLOCK, &set, NULL), 0);
	assert_int_equal(kill(getpid(), SIGUSR1), 0);
	port_test_run_for(*state, 50);
	assert_int_equal(sigtimedwait(&set, NULL, &now), SIGUSR1);
	assert_int_equal(signals_taken, 0);
	assert_int_equal(pthread_sigmask(SIG_UNBLOCK, &set, NULL), 0);
	dlm_port_close(port);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test_setup_teardown(waits_for_dlm_controld, setup, teardown),
	    cmocka_unit_test_setup_teardown(waits_for_fencing, setup, teardown),
	    cmocka_unit_test_setup_teardown(waits_for_startup_fencing, setup, teardown),
	    cmocka_unit_test_setup_teardown(waits_for_the_lockspace, setup, teardown),
	    cmocka_unit_test_setup_teardown(join_waits_for_quorum, setup, teardown),
	    cmocka_unit_test_setup_teardown(existing_lockspace_is_opened_without_quorum, setup, teardown),
	    cmocka_unit_test_setup_teardown(second_join_waits_for_the_first, setup, teardown),
	    cmocka_unit_test_setup_teardown(join_of_an_earlier_release_is_awaited, setup, teardown),
	    cmocka_unit_test_setup_teardown(does_not_believe_another_user, setup, teardown),
	    cmocka_unit_test_setup_teardown(loop_runs_while_dlm_controld_stands_still, setup, teardown),
	    cmocka_unit_test_setup_teardown(lock_is_held_and_released, setup, teardown),
	    cmocka_unit_test_setup_teardown(lock_can_be_held_again, setup, teardown),
	    cmocka_unit_test_setup_teardown(release_takes_back_an_answer, setup, teardown),
	    cmocka_unit_test_setup_teardown(held_lock_outlives_the_daemon, setup, teardown),
	    cmocka_unit_test_setup_teardown(lock_of_a_former_daemon_is_taken_over, setup, teardown),
	    cmocka_unit_test_setup_teardown(unused_lockspace_is_left, setup, teardown),
	    cmocka_unit_test_setup_teardown(lockspace_is_left_before_the_daemon_ends, setup, teardown),
	    cmocka_unit_test_setup_teardown(lockspace_of_a_killed_daemon_that_held_nothing_is_left, setup,
					    teardown),
	    cmocka_unit_test_setup_teardown(lockspace_with_the_lock_of_a_former_daemon_stays, setup,
					    teardown),
	    cmocka_unit_test_setup_teardown(granted_lock_is_a_death, setup, teardown),
	    cmocka_unit_test_setup_teardown(lock_of_a_node_that_has_just_left_is_not_requested, setup,
					    teardown),
	    cmocka_unit_test_setup_teardown(death_counts_only_while_dlm_controld_runs, setup, teardown),
	    cmocka_unit_test_setup_teardown(external_lock_alone_keeps_the_lockspace, setup, teardown),
	    cmocka_unit_test_setup_teardown(managed_lock_alone_keeps_the_lockspace, setup, teardown),
	    cmocka_unit_test_setup_teardown(external_orphan_stays_without_a_release, setup, teardown),
	    cmocka_unit_test_setup_teardown(both_orphans_are_released_on_request, setup, teardown),
	    cmocka_unit_test_setup_teardown(hold_is_retried_after_colliding_with_probes, setup, teardown),
	    cmocka_unit_test_setup_teardown(waiting_for_the_external_lock_is_reported, setup, teardown),
	    cmocka_unit_test_setup_teardown(probe_is_shared_and_released_at_once, setup, teardown),
	    cmocka_unit_test_setup_teardown(probe_counts_only_while_dlm_controld_runs, setup, teardown),
	    cmocka_unit_test_setup_teardown(thread_takes_no_signal, setup, teardown),
	};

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
	return cmocka_run_group_tests(tests, NULL, NULL);
}
