/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/ctl/journal.h"

#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <sys/un.h>
#include <syslog.h>
#include <unistd.h>

#include "common/printable.h"
#include "common/shell_word.h"
#include "daemon/port/system/syslog_socket.h"

#define COMMAND_BYTES 1536
#define RESULT_BYTES  512

static const int SIGNALS[] = {SIGHUP, SIGINT, SIGQUIT, SIGPIPE, SIGTERM};

static char line[COMMAND_BYTES + RESULT_BYTES];
static struct sockaddr_un address = {.sun_family = AF_UNIX, .sun_path = SYSLOG_SOCKET_PATH};
static volatile sig_atomic_t
    writer_pid; /* 0: the line was written. Child processes inherit the signal handler */

bool journal_is_query(const struct command *command, const struct arguments *arguments)
{
	if (strcmp(command->name, "set") == 0)
		return memchr(arguments->settings.given, true, sizeof(arguments->settings.given)) == NULL;
	return command->is_query || arguments->dry_run;
}

void journal_remember(int argc, char *argv[])
{
	char raw[COMMAND_BYTES];

	(void)snprintf(raw, sizeof(raw), "<%d>mirrorlogctl[%d]:", LOG_DAEMON | LOG_NOTICE, (int)getpid());
	for (int i = 1; i < argc; i++) {
		char shown[SHELL_WORD_BYTES / 4];
		size_t used = strlen(raw);

		(void)printable(argv[i], shown, sizeof(shown));
		if (snprintf(raw + used, sizeof(raw) - used, " %s", shell_word(shown, "''").text) >=
		    (int)(sizeof(raw) - used))
			break;
	}
	(void)printable(raw, line, COMMAND_BYTES);
}

/* Not syslog(3): it is unsafe in a signal handler, and waits for ever for a reader whose disk may be the mirror that hangs. */
static void write_line(const char *result)
{
	static const struct timeval patience = {.tv_sec = 1};
	int fd;

	if (writer_pid != getpid())
		return;
	writer_pid = 0;
	memcpy(line + strlen(line), result, strlen(result) + 1);
	fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	if (fd < 0)
		return;
	(void)setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &patience, sizeof(patience));
	(void)sendto(fd, line, strlen(line), MSG_NOSIGNAL, (const struct sockaddr *)&address,
		     sizeof(address));
	close(fd);
}

static void on_signal(int number)
{
	write_line(": interrupted, and may have taken effect");
	(void)signal(number, SIG_DFL);
	(void)raise(number);
}

static void catch_signals(void)
{
	struct sigaction action = {.sa_handler = on_signal}, previous;

	sigfillset(&action.sa_mask);
	for (size_t i = 0; i < sizeof(SIGNALS) / sizeof(SIGNALS[0]); i++)
		if (sigaction(SIGNALS[i], NULL, &previous) == 0 && previous.sa_handler == SIG_DFL)
			(void)sigaction(SIGNALS[i], &action, NULL);
}

/* A command that fails may have done a part of its work. */
static void write_failure(void)
{
	char result[RESULT_BYTES] = ": failed: ";
	size_t used = strlen(result);

	(void)printable(last_complaint(), result + used, sizeof(result) - used);
	write_line(result[used] == '\0' ? ": failed" : result);
}

enum exit_status journal_run(const struct command *command, command_fn *run_fn,
			     const struct arguments *arguments)
{
	enum exit_status status;

	if (journal_is_query(command, arguments))
		return run_fn(arguments);
	/* What a test does to its files is no part of the host's history. */
	if (arguments->disks_dir != NULL)
		(void)snprintf(address.sun_path, sizeof(address.sun_path), "%s/syslog", arguments->run_dir);
	writer_pid = getpid();
	catch_signals();
	status = run_fn(arguments);
	if (status == STATUS_GOOD || status == STATUS_MISMATCH)
		write_line(": done");
	else if (status != STATUS_USAGE)
		write_failure();
	return status;
}
