/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Fails a test program that exits with a descriptor or a child that it did not have at its start. */
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

#define DESCRIPTORS 1024 /* the lowest free number is used first, so a leak cannot hide above this */

static bool was_open[DESCRIPTORS];
static pid_t first_process;
static int exit_status;

static void note_status(int status, void *)
{
	exit_status = status;
}

[[gnu::constructor]] static void note_descriptors(void)
{
	first_process = getpid();
	(void)on_exit(note_status, nullptr);
	for (int fd = 0; fd < DESCRIPTORS; fd++)
		was_open[fd] = fcntl(fd, F_GETFD) >= 0;
}

[[gnu::destructor]] static void check_exit(void)
{
	unsigned patience_ms = 5000; /* for a detached thread that is about to close its descriptors */
	siginfo_t child;

	if (getpid() != first_process || exit_status != 0)
		return;
	for (int fd = 0; fd < DESCRIPTORS; fd++)
		while (!was_open[fd] && fcntl(fd, F_GETFD) >= 0) {
			if (patience_ms-- == 0) {
				(void)fprintf(stderr, "Descriptor %d was left open\n", fd);
				abort();
			}
			(void)usleep(1000);
		}
	if (waitid(P_ALL, 0, &child, WEXITED | WNOHANG) == 0) {
		(void)fputs("A child process was left behind\n", stderr);
		abort();
	}
}
