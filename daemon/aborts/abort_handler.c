/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/aborts/abort_handler.h"

#include <assert.h>
#include <errno.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <syslog.h>
#include <unistd.h>

#include "daemon/port/system/abort_file.h"
#include "daemon/port/system/syslog_socket.h"

#define CAUSE_BYTES	 400
#define REPORT_TIMEOUT_S 2

static const char *run_dir;
static bool logs_to_stderr;
static pid_t daemon_pid;

/* Not log_write(): this thread may hold its lock, and its queue ends with the process. */
static void log_directly(const char *cause)
{
	char line[ABORT_TEXT_BYTES];
	struct syslog_socket log;

	(void)snprintf(line, sizeof(line), "aborting: %s%s", cause, logs_to_stderr ? "\n" : "");
	syslog_socket_init(&log);
	if (logs_to_stderr)
		(void)!write(STDERR_FILENO, line, strlen(line));
	else
		syslog_socket_write(&log, SYSLOG_SOCKET_PATH, LOG_CRIT, line);
}

static void report(const char *cause, bool counts)
{
	static atomic_flag is_counted = ATOMIC_FLAG_INIT; /* several threads can fail at once */

	(void)signal(SIGALRM, SIG_DFL);
	(void)alarm(REPORT_TIMEOUT_S);
	if (counts && getpid() == daemon_pid && !atomic_flag_test_and_set(&is_counted))
		abort_file_append(run_dir, cause);
	log_directly(cause);
}

/* Replaces the function that assert() calls, also in libraries. json-c asserts that it is given an object, so a failed allocation can
 * end here, too. */
void __assert_fail(const char *assertion, const char *file, unsigned line, const char *function)
{
	bool lacks_memory = errno == ENOMEM;
	char cause[CAUSE_BYTES];

	(void)snprintf(cause, sizeof(cause), "assertion failed at %s:%u in %s: %s", file + strspn(file, "./"),
		       line, function, assertion);
	report(cause, !lacks_memory);
	(void)signal(SIGABRT, SIG_DFL);
	abort();
}

/* A signal from another process is a kill. */
static void on_abort(int number, siginfo_t *info, void *context)
{
	(void)context;
	if (info->si_pid == getpid())
		report("out of memory, or an internal error", false);
	(void)raise(number);
}

void abort_handler_install(const struct options *options)
{
	const struct sigaction action = {.sa_sigaction = on_abort,
					 .sa_flags = (int)(SA_SIGINFO | SA_RESETHAND)};

	run_dir = options->run_dir;
	logs_to_stderr = options->foreground;
	daemon_pid = getpid();
	(void)sigaction(SIGABRT, &action, NULL);
}
