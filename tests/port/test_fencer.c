/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The fence program: when it runs, what it gets, and what counts as proof. */
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "common/duration.h"
#include "daemon/port/cluster/fencer.h"
#include "daemon/port/cluster/fencing_files.h"
#include "tests/port/port_test.h"
#include "tests/unit/runner.h"

#define ODD_NAME "-b; $(true) *"
#define BOOT	 77

/* Its child holds the lock on that file. */
#define HANGS "flock lock sh -c 'touch hangs; sleep 60' & wait"

static struct fencer *fencer;
static char program[256];

#define run_until(test, condition)                                                                           \
	for (unsigned polls = 0; !(condition); polls++)                                                      \
	poll_once(test, polls)

static void poll_once(struct port_test *test, unsigned polls)
{
	assert_true(polls < 2000);
	port_test_run_for(test, 10);
}

static bool exists(const struct port_test *test, const char *name)
{
	return access(port_test_path(test, name), F_OK) == 0;
}

static bool is_unlocked(const struct port_test *test)
{
	int fd = open(port_test_path(test, "lock"), O_RDONLY | O_CLOEXEC);
	bool is_free = flock(fd, LOCK_EX | LOCK_NB) == 0;

	close(fd);
	return is_free;
}

static bool has_no_child(void)
{
	siginfo_t info;

	return waitid(P_ALL, 0, &info, WEXITED | WNOHANG | WNOWAIT) < 0;
}

static bool trouble_has(const char *words)
{
	const char *trouble = fencer_trouble(fencer);

	return trouble != NULL && strstr(trouble, words) != NULL;
}

static void install(const struct port_test *test, const char *commands)
{
	char text[512];

	(void)snprintf(text, sizeof(text), "#!/bin/sh\ncd %s\ntouch ran\n%s\n", test->dir, commands);
	port_test_write(test, "new", text, strlen(text));
	assert_int_equal(chmod(port_test_path(test, "new"), 0700), 0);
	assert_int_equal(rename(port_test_path(test, "new"), program), 0);
}

static void perform(enum effect_type type, node_id_t node)
{
	fencer_perform(fencer, &(struct effect){.type = type, .fence = {.node = node, .boot = BOOT}});
}

static void begin(struct port_test *test, struct fencer_config config, size_t nodes)
{
	static char odd[] = ODD_NAME, own[] = "own";

	(void)snprintf(program, sizeof(program), "%s", port_test_path(test, "program"));
	config.program.path = program;
	config.program.retry_ns = 20 * NS_PER_MS;
	if (config.program.timeout_ns == 0)
		config.program.timeout_ns = FENCER_TIMEOUT_NS;
	fencer = fencer_new(&test->config, &config, 2);
	fencer_set_nodes(fencer,
			 &(struct listed_nodes){.ids = {1, 2, 3}, .names = {odd, own}, .count = nodes});
}

static void lose_node(void)
{
	perform(EFFECT_FENCE_WATCH, 1);
	fencer_set_lost(fencer, node_bit(1));
}

static void assert_nothing_runs(struct port_test *test)
{
	port_test_run_for(test, 200);
	assert_false(exists(test, "ran"));
}

TEST(only_a_watched_node_outside_the_ring_is_fenced)
{
	struct port_test *test = *state;

	begin(test, (struct fencer_config){0}, 3);
	install(test, "[ \"$#|$1|$2|$3\" = '3|fence|" ODD_NAME "|1' ]");
	fencer_set_lost(fencer, node_bit(1));
	fencer_perform(fencer,
		       &(struct effect){.type = EFFECT_FENCE_WATCH, .fence = {.node = 1, .probe = true}});
	assert_nothing_runs(test);
	fencer_set_lost(fencer, 0);
	perform(EFFECT_FENCE_WATCH, 1);
	assert_nothing_runs(test);
	fencer_set_lost(fencer, node_bit(1));
	port_test_run(test, 1);
	assert_int_equal(test->events[0].event.type, EVENT_NODE_DEAD);
	assert_int_equal(test->events[0].event.node_dead.boot, BOOT);
}

TEST(a_lost_node_has_time_to_return)
{
	begin(*state, (struct fencer_config){.delay_ns = 60 * NS_PER_S}, 3);
	install(*state, "true");
	lose_node();
	assert_nothing_runs(*state);
}

TEST(the_higher_of_two_nodes_waits)
{
	begin(*state, (struct fencer_config){.rank_ns = 60 * NS_PER_S}, 2);
	install(*state, "true");
	lose_node();
	assert_nothing_runs(*state);
}

TEST(a_failure_proves_nothing_and_is_retried)
{
	struct port_test *test = *state;

	begin(test, (struct fencer_config){.program.timeout_ns = NS_PER_S}, 3);
	lose_node();
	run_until(test, trouble_has("/program (fence, node 1) cannot be run: No such file"));
	install(test, "echo first; printf 'no \\033switch\\n' >&2; exit 124");
	run_until(test, trouble_has("has failed with status 124: no "));
	assert_false(trouble_has("\033"));
	install(test, "kill -9 $$");
	run_until(test, trouble_has("killed by signal 9"));
	install(test, HANGS);
	run_until(test, trouble_has("did not finish in time"));
	assert_int_equal(test->event_count, 0);
	install(test, "true");
	port_test_run(test, 1);
	assert_null(fencer_trouble(fencer));
}

TEST(a_program_can_extend_its_time_limit)
{
	struct port_test *test = *state;

	begin(test, (struct fencer_config){.program.timeout_ns = NS_PER_S / 2}, 3);
	install(test, "echo first; echo time-limit=1; " HANGS);
	lose_node();
	run_until(test, trouble_has("did not finish in time"));
	install(test, "echo first; echo time-limit=60; sleep 1");
	port_test_run(test, 1);
	assert_int_equal(test->events[0].event.type, EVENT_NODE_DEAD);
}

TEST(an_invalid_time_limit_is_ignored)
{
	struct port_test *test = *state;

	begin(test, (struct fencer_config){.program.timeout_ns = NS_PER_S / 2}, 3);
	install(test, "echo time-limit=9999999999; " HANGS);
	lose_node();
	run_until(test, trouble_has("did not finish in time"));
}

TEST(a_node_that_returns_ends_the_program_and_its_children)
{
	struct port_test *test = *state;

	begin(test, (struct fencer_config){0}, 3);
	install(test, HANGS);
	lose_node();
	run_until(test, exists(test, "hangs") && trouble_has("is still running"));
	fencer_set_lost(fencer, 0);
	run_until(test, is_unlocked(test));
	port_test_run_for(test, 200);
	assert_int_equal(test->event_count, 0);
}

/* The higher of two nodes. Its request ends with this status when the file `answer` appears. */
static void ask_arbiter(struct port_test *test, bool is_inherited, const char *status)
{
	begin(test, (struct fencer_config){.rank_ns = 600 * NS_PER_S, .is_checked = is_inherited}, 2);
	install(test, "echo arbiter=test; touch checked");
	perform(EFFECT_FENCE_HOLD, 0);
	run_until(test, exists(test, "checked") && has_no_child());
	port_test_write(test, "status", status, strlen(status));
	install(test, "touch asked; for _ in $(seq 6000); do "
		      "[ -e answer ] && exit $(cat status); sleep 0.01; done; exit 2");
	lose_node();
	run_until(test, exists(test, "asked"));
	assert_int_equal(test->event_count, 1);
}

TEST(an_arbiters_success_counts_after_the_node_has_returned)
{
	struct port_test *test = *state;

	ask_arbiter(test, false, "0");
	fencer_set_lost(fencer, 0);
	port_test_write(test, "answer", "", 0);
	port_test_run(test, 2);
	assert_int_equal(test->events[1].event.type, EVENT_NODE_DEAD);
}

TEST(an_arbiter_is_not_asked_again_after_the_node_has_returned)
{
	struct port_test *test = *state;

	ask_arbiter(test, false, "1");
	fencer_set_lost(fencer, 0);
	assert_int_equal(unlink(port_test_path(test, "ran")), 0);
	port_test_write(test, "answer", "", 0);
	run_until(test, fencer_trouble(fencer) == NULL && has_no_child());
	assert_nothing_runs(test);
	assert_int_equal(test->event_count, 1);
}

TEST(a_restarted_daemon_asks_the_arbiter_without_waiting)
{
	ask_arbiter(*state, true, "0");
}

TEST(a_node_without_a_name_is_reported)
{
	begin(*state, (struct fencer_config){0}, 3);
	install(*state, "true");
	perform(EFFECT_FENCE_WATCH, 3);
	fencer_set_lost(fencer, node_bit(3));
	assert_nothing_runs(*state);
	assert_true(trouble_has("name of node 3"));
}

TEST(only_inherited_mirrors_need_no_check)
{
	struct port_test *test = *state;

	begin(test, (struct fencer_config){.is_checked = true}, 3);
	perform(EFFECT_FENCE_HOLD, 0);
	port_test_run(test, 1);
	perform(EFFECT_FENCE_RELEASE, 0);
	perform(EFFECT_FENCE_HOLD, 0);
	run_until(test, trouble_has("(check, node 2) cannot be run"));
	assert_int_equal(test->event_count, 1);
	install(test, "[ \"$*\" = 'check own 2' ]");
	port_test_run(test, 2);
	assert_int_equal(test->events[1].event.type, EVENT_FENCE_HELD);
}

TEST(modes_outlive_the_daemon)
{
	const char *dir = ((struct port_test *)*state)->dir;
	enum fencing mode = FENCING_DLM;

	fencing_pin(dir, FENCE_LOCK_MANAGED, FENCING_PROGRAM);
	assert_false(fencing_is_pinned(dir, FENCE_LOCK_EXTERNAL, &mode));
	assert_true(fencing_is_pinned(dir, FENCE_LOCK_MANAGED, &mode));
	assert_int_equal(mode, FENCING_PROGRAM);
	fencing_unpin(dir, FENCE_LOCK_MANAGED);
	assert_false(fencing_is_pinned(dir, FENCE_LOCK_MANAGED, &mode));
}

static int teardown(void **state)
{
	fencer_free(fencer);
	fencer = NULL;
	return port_test_teardown(state);
}

TEST_SETUP(port_test_setup);
TEST_TEARDOWN(teardown);
