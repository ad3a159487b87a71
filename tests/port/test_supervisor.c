/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The supervisor passes signals to the daemon, and ends as the daemon has. */
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#include "daemon/port/system/supervisor.h"
#include "tests/unit/runner.h"

enum { RESULT = 7, STOPPED = 16 };

static int run_daemon(const void *context)
{
	int number = *(const int *)context, received;
	sigset_t signals;

	if (number == SIGKILL)
		return raise(number);
	(void)sigemptyset(&signals);
	(void)sigaddset(&signals, number);
	(void)sigprocmask(SIG_BLOCK, &signals, NULL);
	(void)kill(getppid(), number);
	return sigwait(&signals, &received) == 0 ? RESULT : 0;
}

static int wait_status_after(int number)
{
	struct supervised daemon = {.run_fn = run_daemon, .context = &number};
	pid_t supervisor = fork();
	int status;

	if (supervisor == 0) {
		(void)alarm(20);
		status = supervisor_run(&daemon);
		_exit(status + (daemon.was_stopped ? STOPPED : 0));
	}
	assert_int_equal(waitpid(supervisor, &status, 0), supervisor);
	return status;
}

TEST(signals_and_the_end_are_passed_on)
{
	assert_int_equal(wait_status_after(SIGHUP), W_EXITCODE(RESULT, 0));
	assert_int_equal(wait_status_after(SIGTERM), W_EXITCODE(RESULT + STOPPED, 0));
	assert_int_equal(wait_status_after(SIGINT), W_EXITCODE(RESULT + STOPPED, 0));
	assert_int_equal(wait_status_after(SIGKILL), W_EXITCODE(0, SIGKILL));
}
