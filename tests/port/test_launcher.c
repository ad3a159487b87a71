/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Table helpers that the launcher forks. This program is the launcher, with a fake or with the real helper. */
#include "tests/port/port_test.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "daemon/port/dm/helper.h"
#include "daemon/port/dm/launcher.h"
#include "daemon/tables/table_helper.h"
#include "tests/unit/runner.h"

#define FAKE_NAME "fake-helper"
#define POLLS	  20000

/* Bounded, with a pause of 1 ms. */
#define AWAIT(condition)                                                                                     \
	for (unsigned polls = 0; !(condition); (void)usleep(1000))                                           \
	assert_true(polls++ < POLLS)

struct call {
	struct port_test *test;
	char answer[256];
};

/* --- the fake helper --- */

static void print_sockets(void)
{
	struct stat status;

	for (int fd = 0; fd < 1024; fd++)
		if (fstat(fd, &status) == 0 && S_ISSOCK(status.st_mode))
			printf("%d ", fd);
}

static void exit_slowly(void)
{
	(void)usleep(200000);
}

static int fake_main(char *argv[])
{
	char input[64] = "", extra[64] = "";

	if (strcmp(argv[1], "echo") == 0) {
		(void)!read(STDIN_FILENO, input, sizeof(input) - 1);
		(void)!read(HELPER_LOCK_FD, extra, sizeof(extra) - 1);
		printf("%s,%s,%s", argv[2], input, extra);
	} else if (strcmp(argv[1], "parent") == 0) {
		printf("%d", (int)getppid());
	} else if (strcmp(argv[1], "sockets") == 0) {
		print_sockets();
	} else if (strcmp(argv[1], "lock") == 0 && flock(HELPER_LOCK_FD, LOCK_EX) == 0) {
		printf("%d", atexit(exit_slowly));
	} else if (strcmp(argv[1], "die") == 0) {
		(void)raise(SIGKILL);
	} else if (strcmp(argv[1], "hang") == 0 && mkdir(argv[2], 0700) == 0) {
		for (unsigned polls = 0; polls < POLLS && access(argv[2], F_OK) == 0; polls++)
			(void)usleep(1000);
		printf("done");
	}
	return 0;
}

/* --- the daemon --- */

static void on_answer(void *context, const char *answer)
{
	struct call *call = context;

	(void)snprintf(call->answer, sizeof(call->answer), "%s", answer);
	port_test_called(call->test);
}

static struct helper *start(struct port_test *test, struct call *call, struct helper_request request)
{
	*call = (struct call){.test = test};
	request.answered_fn = on_answer;
	request.context = call;
	return helper_run(&test->config, &request);
}

static struct helper_request request_of(const char *verb, const char *argument)
{
	return (struct helper_request){.arguments = {verb, argument}, .lock_fd = -1};
}

static const char *ask(struct port_test *test, struct helper_request request)
{
	static struct call call;

	(void)start(test, &call, request);
	port_test_run_calls(test, test->calls + 1);
	return call.answer;
}

static pid_t launcher_pid(struct port_test *test)
{
	return (pid_t)strtol(ask(test, request_of("parent", NULL)), NULL, 10);
}

/* The helper hangs until the directory "hangs" is removed. */
static struct helper *start_hanging(struct port_test *test, struct call *call)
{
	struct helper *helper = start(test, call, request_of("hang", port_test_path(test, "hangs")));

	AWAIT(access(port_test_path(test, "hangs"), F_OK) == 0);
	return helper;
}

static void release_hanging(struct port_test *test)
{
	assert_int_equal(rmdir(port_test_path(test, "hangs")), 0);
}

static void end_daemon(struct port_test *test)
{
	launcher_free(test->config.launcher);
	test->config.launcher = NULL;
}

static int setup(void **state)
{
	int error = port_test_setup(state);
	struct port_test *test = *state;

	test->config.launcher = launcher_new(test->config.loop, HELPER_PROGRAM, FAKE_NAME);
	return error;
}

static int teardown(void **state)
{
	end_daemon(*state);
	return port_test_teardown(state);
}

TEST_SETUP(setup);
TEST_TEARDOWN(teardown);
GROUP_TEARDOWN(port_test_reap);

TEST(helper_gets_arguments_input_and_lock)
{
	struct port_test *test = *state;
	struct helper_request request = {.arguments = {"echo", "word"}, .input = "plan", .input_bytes = 4};

	port_test_write(test, "lock", "file", 4);
	request.lock_fd = open(port_test_path(test, "lock"), O_RDONLY | O_CLOEXEC);
	assert_string_equal(ask(test, request), "word,plan,file");
	close(request.lock_fd);
	assert_string_equal(ask(test, request_of("echo", "")), ",,");
}

TEST(lock_is_free_when_the_answer_arrives)
{
	struct port_test *test = *state;
	struct helper_request request = request_of("lock", NULL);
	int next;

	port_test_write(test, "lock", "", 0);
	request.lock_fd = open(port_test_path(test, "lock"), O_RDONLY | O_CLOEXEC);
	next = open(port_test_path(test, "lock"), O_RDONLY | O_CLOEXEC);
	assert_string_equal(ask(test, request), "0");
	assert_int_equal(flock(next, LOCK_EX | LOCK_NB), 0);
	close(next);
	close(request.lock_fd);
}

/* Hazard K13. */
TEST(helper_inherits_no_socket)
{
	int inherited = socket(AF_UNIX, SOCK_DGRAM, 0); /* not close-on-exec */

	assert_string_equal(ask(*state, request_of("sockets", NULL)), "");
	close(inherited);
}

TEST(killed_helper_is_an_error)
{
	const char *text;

	assert_int_equal(helper_error(ask(*state, request_of("die", NULL)), &text), -EIO);
	assert_non_null(strstr(text, "a signal has ended the table helper"));
}

TEST(hanging_helper_delays_no_other)
{
	struct port_test *test = *state;
	pid_t launcher = launcher_pid(test);
	struct call hanging;

	(void)start_hanging(test, &hanging);
	assert_int_not_equal(launcher, getpid());
	assert_int_equal(launcher_pid(test), launcher);
	release_hanging(test);
	port_test_run_calls(test, 3);
	assert_string_equal(hanging.answer, "done");
}

TEST(killed_launcher_is_replaced_and_its_helper_still_answers)
{
	struct port_test *test = *state;
	pid_t launcher = launcher_pid(test);
	struct call hanging;

	(void)start_hanging(test, &hanging);
	assert_int_equal(kill(launcher, SIGKILL), 0);
	AWAIT((port_test_run_for(test, 1), kill(launcher, 0) != 0));
	assert_int_equal(test->calls, 1);
	assert_int_not_equal(launcher_pid(test), getpid());
	release_hanging(test);
	port_test_run_calls(test, 3);
	assert_string_equal(hanging.answer, "done");
}

TEST(helper_is_executed_if_the_launcher_cannot_take_the_request)
{
	char too_long[1024] = "";

	memset(too_long, 'x', sizeof(too_long) - 1);
	assert_string_equal(ask(*state, request_of("parent", too_long)), "error 22 unknown request\n");
}

TEST(launcher_ends_with_the_daemon)
{
	pid_t launcher = launcher_pid(*state);

	end_daemon(*state);
	AWAIT(waitpid(launcher, NULL, WNOHANG) != 0);
}

/* Hazards K4 and K15. */
TEST(helper_and_its_launcher_outlive_the_daemon)
{
	struct port_test *test = *state;
	pid_t launcher = launcher_pid(test);
	struct call hanging;

	helper_forget(start_hanging(test, &hanging));
	end_daemon(test);
	assert_int_equal(waitpid(launcher, NULL, WNOHANG), 0);
	release_hanging(test);
	AWAIT(waitpid(launcher, NULL, WNOHANG) == launcher);
}

TEST(queued_request_of_a_dead_daemon_is_dropped)
{
	struct port_test *test = *state;
	pid_t launcher = launcher_pid(test);
	struct call call;

	assert_int_equal(kill(launcher, SIGSTOP), 0);
	assert_int_equal(waitpid(launcher, NULL, WUNTRACED), launcher);
	helper_forget(start(test, &call, request_of("hang", port_test_path(test, "hangs"))));
	end_daemon(test);
	assert_int_equal(kill(launcher, SIGCONT), 0);
	AWAIT(waitpid(launcher, NULL, WNOHANG) == launcher);
	assert_int_equal(access(port_test_path(test, "hangs"), F_OK), -1);
}

TEST(real_helper_answers_through_the_launcher)
{
	struct port_test *test = *state;
	const struct table_plan stop = {.name = "data", .stop = true};
	struct helper_request plan = {.input = &stop, .input_bytes = sizeof(stop) - 1, .lock_fd = -1};

	end_daemon(test);
	test->config.launcher = launcher_new(test->config.loop, HELPER_PROGRAM, HELPER_NAME);
	assert_string_equal(ask(test, plan), "error 22 this is no plan of tables\n");
	plan.input_bytes++;
	assert_string_equal(ask(test, plan), "error 9 cannot lock out other helpers: Bad file descriptor\n");
	assert_string_equal(ask(test, request_of("nonsense", NULL)), "error 22 unknown request\n");
}

/* The request has no lock, so a plan that the helper accepts fails before it reaches a device. */
TEST(real_helper_refuses_a_route_beyond_the_mirror)
{
	struct port_test *test = *state;
	struct route_plan plan = {
	    .tables =
		{.name = "data",
		 .listed = FIRST_LEGS,
		 .size_bytes = 64 << 20,
		 .region_bytes = 1 << 20,
		 .data_offset_bytes = 1 << 20,
		 .legs = {{.major = 8}, {.major = 8, .minor = 16}, {.state = LEG_OUT}, {.state = LEG_OUT}}},
	    .runs = {.count = 1, .items = {{.first = 63, .count = 1}}},
	};
	struct helper_request route = request_of("route", NULL);

	route.input = &plan;
	route.input_bytes = sizeof(plan);
	end_daemon(test);
	test->config.launcher = launcher_new(test->config.loop, HELPER_PROGRAM, HELPER_NAME);
	assert_string_equal(ask(test, route), "error 9 cannot lock out other helpers: Bad file descriptor\n");
	plan.runs.items[0].count++;
	assert_string_equal(ask(test, route), "error 22 this is no plan of tables\n");
}

int main(int argc, char *argv[])
{
	if (argc > 0 && strcmp(argv[0], FAKE_NAME) == 0)
		return launcher_serve(fake_main) != 0;
	if (argc > 0 && strcmp(argv[0], HELPER_NAME) == 0)
		return table_helper_main(argv);
	return run_registered_tests();
}
