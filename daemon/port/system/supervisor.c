/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/port/system/supervisor.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "daemon/port/system/process_state.h"
#include "daemon/port/system/service_manager.h"

/* The kernel sends SIGCHLD only when the last thread has exited. */
#define POLL_NS 500000000

/* Returns the signal that has ended the child, if that is known; otherwise 0. */
static int await_end(struct supervised *daemon, pid_t child, const sigset_t *signals)
{
	do {
		int number = sigtimedwait(signals, NULL, &(struct timespec){.tv_nsec = POLL_NS}), status;

		if (number > 0 && number != SIGCHLD) {
			daemon->was_stopped |= number != SIGHUP;
			(void)kill(child, number);
		}
		/* The other children are from before a reload. */
		for (pid_t ended; (ended = waitpid(-1, &status, WNOHANG)) > 0;)
			if (ended == child)
				return WIFSIGNALED(status) ? WTERMSIG(status) : 0;
	} while (process_state_of(child) != PROCESS_ENDED);
	return 0;
}

static int run_child(const struct supervised *daemon, pid_t supervisor)
{
	if (prctl(PR_SET_PDEATHSIG, SIGKILL) != 0 || getppid() != supervisor)
		return EXIT_FAILURE;
	service_manager_speak_for(supervisor);
	return daemon->run_fn(daemon->context);
}

int supervisor_run(struct supervised *daemon)
{
	/* waitpid(2) has no exit status while a thread remains. */
	volatile int *status = mmap(NULL, sizeof(*status), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS,
				    -1, 0);
	pid_t supervisor = getpid(), child = -1;
	sigset_t signals, before;
	int fatal;

	(void)sigemptyset(&signals);
	(void)sigaddset(&signals, SIGTERM);
	(void)sigaddset(&signals, SIGINT);
	(void)sigaddset(&signals, SIGHUP);
	(void)sigaddset(&signals, SIGCHLD);
	(void)sigprocmask(SIG_BLOCK, &signals, &before);
	if (status != MAP_FAILED) {
		*status = EXIT_FAILURE;
		child = fork();
	}
	if (child < 0) {
		perror("mirrorlogd: cannot start the daemon's process");
		return EXIT_FAILURE;
	}
	if (child == 0) {
		(void)sigprocmask(SIG_SETMASK, &before, NULL);
		*status = run_child(daemon, supervisor);
		exit(*status);
	}
	service_manager_drop_fds();
	(void)mlockall(MCL_CURRENT);
	fatal = await_end(daemon, child, &signals);
	(void)sigprocmask(SIG_SETMASK, &before, NULL);
	if (fatal != 0)
		(void)raise(fatal);
	return *status;
}
