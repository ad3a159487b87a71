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
#include "tests/port/pace.h"
#include "tests/unit/runner.h"

#define ODD_NAME "-b; $(true) *"
#define BOOT	 77

/* Its child holds the lock on that file. */
#define HANGS "flock lock sh -c 'touch hangs; sleep 60' & wait"

static struct port_test *test;
static struct fencer *fencer;
static char program[256];

static bool exists(const char *name)
{
	return access(port_test_path(test, name), F_OK) == 0;
}

static bool is_unlocked(void)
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

static void install(const char *commands)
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

static void begin(struct fencer_config config, size_t nodes)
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

static void assert_nothing_runs(void)
{
	port_test_run_for(test, 200);
	assert_false(exists("ran"));
}

TEST(only_a_watched_node_outside_the_ring_is_fenced)
{
	begin((struct fencer_config){0}, 3);
	install("[ \"$#|$1|$2|$3\" = '3|fence|" ODD_NAME "|1' ]");
	fencer_set_lost(fencer, node_bit(1));
	fencer_perform(fencer,
		       &(struct effect){.type = EFFECT_FENCE_WATCH, .fence = {.node = 1, .probe = true}});
	assert_nothing_runs();
	fencer_set_lost(fencer, 0);
	perform(EFFECT_FENCE_WATCH, 1);
	assert_nothing_runs();
	fencer_set_lost(fencer, node_bit(1));
	port_test_run(test, 1);
	assert_int_equal(test->events[0].event.type, EVENT_NODE_DEAD);
	assert_int_equal(test->events[0].event.node_dead.boot, BOOT);
	assert_true(take_line("notice: the fence program /tmp/*/program (fence, node 1) starts"));
	assert_true(take_line("notice: the fence program has fenced node 1"));
	assert_int_equal(take_lines("*") + pace_timers(test->config.loop), 0);
}

TEST(a_lost_node_has_time_to_return)
{
	begin((struct fencer_config){.delay_ns = 60 * NS_PER_S}, 3);
	install("true");
	lose_node();
	assert_nothing_runs();
	perform(EFFECT_FENCE_UNWATCH, 3);
	fencer_perform(fencer,
		       &(struct effect){.type = EFFECT_FENCE_UNWATCH, .fence = {.node = 1, .boot = 1}});
	assert_int_equal(pace_timers(test->config.loop), 1);
	assert_null(fencer_trouble(fencer));
	perform(EFFECT_FENCE_UNWATCH, 1);
	assert_int_equal(pace_timers(test->config.loop), 0);
}

TEST(only_the_higher_of_two_nodes_waits)
{
	static char name[] = "name";
	static const struct listed_nodes lists[] = {{{3, 2}, {name, name}, 2, false},
						    {{1, 2, 3}, {name, name}, 3, false}};
	begin((struct fencer_config){.rank_ns = 60 * NS_PER_S}, 2);
	install("true");
	lose_node();
	assert_nothing_runs();
	fencer_set_lost(fencer, 0);
	perform(EFFECT_FENCE_WATCH, 3);
	for (size_t i = 0; i < 2; i++) {
		fencer_set_nodes(fencer, &lists[i]);
		fencer_set_lost(fencer, node_bit(lists[i].ids[0]));
		port_test_run(test, i + 1);
	}
}

TEST(warnings_are_logged_once_for_each_outcome)
{
	begin((struct fencer_config){0}, 3);
	install("echo 'warning: a'; echo 'no warning: b'; echo; exit 3");
	lose_node();
	expect_line(test, "debug: * (fence, node 1) starts");
	expect_line(test, "debug: * (fence, node 1) starts");
	install("seq -f 'warning: %g' 101");
	port_test_run(test, 1);
	assert_int_equal(take_lines("error: * (fence, node 1) has failed with status 3: no warning: b"), 1);
	assert_int_equal(take_lines("warning: the fence program warns: a"), 1);
	assert_int_equal(take_lines("warning: the fence program warns: [1-9]*"), 100);
	assert_int_equal(take_lines("notice: * starts"), 1);
}

TEST(a_failure_proves_nothing_and_is_retried)
{
	begin((struct fencer_config){.program.timeout_ns = NS_PER_S}, 3);
	lose_node();
	run_until(test, trouble_has("/program (fence, node 1) cannot be run: No such file"));
	install("echo first; printf 'no \\033switch\\n' >&2; exit 124");
	run_until(test, trouble_has("has failed with status 124: no "));
	assert_false(trouble_has("\033"));
	install("printf only; exit 5");
	expect_line(test, "error: * has failed with status 5: only");
	install("kill -9 $$");
	run_until(test, trouble_has("killed by signal 9"));
	install(HANGS);
	run_until(test, trouble_has("did not finish in time"));
	assert_int_equal(test->event_count, 0);
	install("true");
	port_test_run(test, 1);
	assert_null(fencer_trouble(fencer));
}

TEST(a_program_can_extend_its_time_limit)
{
	begin((struct fencer_config){.program.timeout_ns = NS_PER_S / 2}, 3);
	install("echo first; echo time-limit=1; " HANGS);
	lose_node();
	run_until(test, trouble_has("did not finish in time"));
	install("echo first; echo time-limit=60; sleep 1");
	port_test_run(test, 1);
	assert_int_equal(test->events[0].event.type, EVENT_NODE_DEAD);
}

TEST(an_invalid_time_limit_is_ignored)
{
	begin((struct fencer_config){.program.timeout_ns = NS_PER_S / 2}, 3);
	install("echo time-limit=9999999999; " HANGS);
	lose_node();
	run_until(test, trouble_has("did not finish in time"));
	fencer_set_lost(fencer, 0);
	install("echo time-limit=600s; " HANGS);
	fencer_set_lost(fencer, node_bit(1));
	run_until(test, trouble_has("did not finish in time"));
}

TEST(a_node_that_returns_ends_the_program_and_its_children)
{
	begin((struct fencer_config){0}, 3);
	install(HANGS);
	lose_node();
	run_until(test, exists("hangs") && trouble_has("is still running"));
	fencer_set_lost(fencer, 0);
	run_until(test, is_unlocked());
	port_test_run_for(test, 200);
	assert_int_equal(test->event_count, 0);
}

/* The higher of two nodes. Its request ends with this status when the file `answer` appears. */
static void ask_arbiter(bool is_inherited, const char *status)
{
	begin((struct fencer_config){.rank_ns = 600 * NS_PER_S, .is_checked = is_inherited}, 2);
	install("echo arbiter=test; touch checked");
	perform(EFFECT_FENCE_HOLD, 0);
	run_until(test, exists("checked") && has_no_child());
	port_test_write(test, "status", status, strlen(status));
	install("touch asked; for _ in $(seq 6000); do "
		"[ -e answer ] && exit $(cat status); sleep 0.01; done; exit 2");
	lose_node();
	run_until(test, exists("asked"));
	assert_int_equal(test->event_count, 1);
}

TEST(an_arbiters_success_counts_after_the_node_has_returned)
{
	ask_arbiter(false, "0");
	fencer_set_lost(fencer, 0);
	port_test_write(test, "answer", "", 0);
	port_test_run(test, 2);
	assert_int_equal(test->events[1].event.type, EVENT_NODE_DEAD);
}

TEST(an_arbiter_is_not_asked_again_after_the_node_has_returned)
{
	ask_arbiter(false, "1");
	fencer_set_lost(fencer, 0);
	assert_int_equal(unlink(port_test_path(test, "ran")), 0);
	port_test_write(test, "answer", "", 0);
	run_until(test, fencer_trouble(fencer) == NULL && has_no_child());
	assert_nothing_runs();
	assert_int_equal(test->event_count, 1);
}

TEST(a_restarted_daemon_asks_the_arbiter_without_waiting)
{
	ask_arbiter(true, "0");
}

TEST(a_node_without_a_name_is_reported)
{
	static char name[] = "name", long_name[NODE_NAME_BYTES + 1];
	memset(long_name, 'x', NODE_NAME_BYTES);
	begin((struct fencer_config){0}, 3);
	perform(EFFECT_FENCE_WATCH, 3);
	perform(EFFECT_FENCE_WATCH, 1);
	fencer_set_lost(fencer, node_bit(3));
	assert_true(trouble_has("name of node 3"));
	fencer_set_nodes(fencer,
			 &(struct listed_nodes){{2, 1, UINT32_MAX}, {long_name, name, name}, 3, false});
	perform(EFFECT_FENCE_HOLD, 0);
	assert_true(trouble_has("name of node 2"));
	assert_int_equal(pace_timers(test->config.loop), 0);
	for (int i = 0; i < 2; i++) {
		fencer_set_nodes(fencer, &(struct listed_nodes){{2}, {name}, 1, false});
		assert_int_equal(pace_timers(test->config.loop), 1);
	}
	perform(EFFECT_FENCE_RELEASE, 0);
	assert_int_equal(pace_timers(test->config.loop), 0);
}

TEST(an_inherited_hold_is_cancelled_by_a_release_or_the_end)
{
	begin((struct fencer_config){.is_checked = true}, 0);
	perform(EFFECT_FENCE_HOLD, 0);
	assert_null(fencer_trouble(fencer));
	perform(EFFECT_FENCE_RELEASE, 0);
	assert_int_equal(pace_timers(test->config.loop), 0);
	fencer_free(fencer);
	begin((struct fencer_config){.is_checked = true}, 3);
	perform(EFFECT_FENCE_HOLD, 0);
}

TEST(only_inherited_mirrors_need_no_check)
{
	begin((struct fencer_config){.is_checked = true}, 3);
	perform(EFFECT_FENCE_HOLD, 0);
	port_test_run(test, 1);
	perform(EFFECT_FENCE_RELEASE, 0);
	perform(EFFECT_FENCE_HOLD, 0);
	run_until(test, trouble_has("(check, node 2) cannot be run"));
	assert_int_equal(test->event_count, 1);
	install("[ \"$*\" = 'check own 2' ]");
	port_test_run(test, 2);
	assert_int_equal(test->events[1].event.type, EVENT_FENCE_HELD);
}

TEST(modes_outlive_the_daemon)
{
	const char *dir = test->dir;
	enum fencing mode = FENCING_DLM;

	fencing_pin(dir, FENCE_LOCK_MANAGED, FENCING_PROGRAM);
	assert_false(fencing_is_pinned(dir, FENCE_LOCK_EXTERNAL, &mode));
	assert_true(fencing_is_pinned(dir, FENCE_LOCK_MANAGED, &mode));
	assert_int_equal(mode, FENCING_PROGRAM);
	fencing_unpin(dir, FENCE_LOCK_MANAGED);
	assert_false(fencing_is_pinned(dir, FENCE_LOCK_MANAGED, &mode));
	assert_false(exists("fencing.managed"));
	fencing_pin("/dev/null", FENCE_LOCK_MANAGED, FENCING_PROGRAM);
	assert_true(take_line("warning: /dev/null/fencing.managed: Not a directory"));
}

TEST(modes_of_other_nodes_are_recalled)
{
	struct node_fencing nodes[EXTERNAL_NODES_MAX + 1];
	char name[32];

	assert_int_equal(fencing_recall_nodes("/dev/null", nodes), 0);
	for (unsigned node = 0; node <= EXTERNAL_NODES_MAX + 1; node++) {
		(void)sprintf(name, FENCING_NODE_FILE, node);
		port_test_write(test, name, "\2", 1);
		if (node <= 1)
			assert_int_equal(fencing_recall_nodes(test->dir, nodes), node);
	}
	assert_true(nodes[0].node == 1 && nodes[0].modes == 2);
	assert_int_equal(fencing_recall_nodes(test->dir, nodes), EXTERNAL_NODES_MAX);
}

static int setup(void **state)
{
	pace_begin();
	(void)port_test_setup(state);
	test = *state;
	return 0;
}

static int teardown(void **state)
{
	fencer_free(fencer);
	fencer = NULL;
	(void)take_lines("[ne]*: the fence program *"); /* its starts and results */
	pace_end(test->config.loop);
	return port_test_teardown(state);
}

TEST_SETUP(setup);
TEST_TEARDOWN(teardown);
