/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "contrib/notify/program.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <spawn.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#define POLL_MS	     20
#define MEANWHILE_MS 20000

int program_run(const char *const argv[], int input, int output, void (*meanwhile_fn)(void))
{
	char *const *words;
	posix_spawn_file_actions_t actions;
	int error, status;
	pid_t process;

	memcpy(&words, &argv, sizeof(words)); /* posix_spawnp() does not change them */
	(void)posix_spawn_file_actions_init(&actions);
	if (input >= 0)
		(void)posix_spawn_file_actions_adddup2(&actions, input, STDIN_FILENO);
	if (output >= 0)
		(void)posix_spawn_file_actions_adddup2(&actions, output, STDOUT_FILENO);
	error = posix_spawnp(&process, argv[0], &actions, NULL, words, environ);
	(void)posix_spawn_file_actions_destroy(&actions);
	if (error != 0)
		return -error;
	for (int waited_ms = POLL_MS; waited_ms < PROGRAM_LIMIT_S * 1000; waited_ms += POLL_MS) {
		if (waitpid(process, &status, WNOHANG) == process)
			return WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
		(void)poll(NULL, 0, POLL_MS);
		if (meanwhile_fn != NULL && waited_ms % MEANWHILE_MS == 0)
			meanwhile_fn();
	}
	/* It is not awaited, because it may hang in I/O to the mirror. */
	(void)kill(process, SIGKILL);
	return -ETIME;
}
