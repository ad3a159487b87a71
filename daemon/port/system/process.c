/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/port/system/process.h"

#include <errno.h>
#include <fcntl.h>
#include <malloc.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "daemon/port/system/file.h"
#include "daemon/port/system/log.h"
#include "daemon/port/system/service_manager.h"

#ifndef PR_SET_IO_FLUSHER
#define PR_SET_IO_FLUSHER 57 /* Linux 5.6 */
#endif

/* The parent of process_daemonize() reads the other end of this pipe; 0: no parent is waiting. */
static int ready_fd;

/* --- protection --- */

static void disable_oom_kill(void)
{
	int error = file_print("/proc/self/oom_score_adj", 0, "-1000\n");

	if (error != 0)
		log_write(LOG_WARNING, "the OOM killer may end this daemon: %s", strerror(-error));
}

/* Each running table helper takes two descriptors, and all mirrors may need several at once. */
static void raise_descriptor_limit(void)
{
	struct rlimit limit;

	if (getrlimit(RLIMIT_NOFILE, &limit) != 0)
		return;
	limit.rlim_cur = limit.rlim_max;
	(void)setrlimit(RLIMIT_NOFILE, &limit);
}

/* By default glibc raises its mmap threshold when large blocks are freed, and then keeps them in the heap. The buffers for
 * superblocks would stay locked in memory after many activations, and be copied by each fork(2). */
#define MMAP_THRESHOLD_BYTES (128 * 1024)

void process_protect(void)
{
	(void)mallopt(M_MMAP_THRESHOLD, MMAP_THRESHOLD_BYTES);
	/* glibc adds an arena whenever more threads allocate at once than ever before, and each keeps its free memory. */
	(void)mallopt(M_ARENA_MAX, 1);
	/* Two calls: with MCL_ONFAULT in the first one code would be read from the disk when it is first
	 * used. */
	if (mlockall(MCL_CURRENT) != 0 || mlockall(MCL_FUTURE | MCL_ONFAULT) != 0)
		log_write(LOG_WARNING, "cannot lock memory: %s", strerror(errno));
	if (prctl(PR_SET_IO_FLUSHER, 1, 0, 0, 0) != 0)
		log_write(
		    LOG_WARNING,
		    "allocations may wait for I/O of mirrors that this daemon serves (PR_SET_IO_FLUSHER): %s",
		    strerror(errno));
	disable_oom_kill();
	raise_descriptor_limit();
	/* Each write waits for several replies, so this thread runs before all others. The threads that it starts do not. */
	if (sched_setscheduler(0, SCHED_RR | SCHED_RESET_ON_FORK,
			       &(struct sched_param){.sched_priority = 1}) != 0)
		log_write(LOG_INFO, "cannot get real-time priority, so writes are slower: %s",
			  strerror(errno));
}

/* --- start --- */

int process_standard_fds_fill(void)
{
	int fd;

	do {
		fd = open("/dev/null", O_RDWR);
		if (fd < 0)
			return -errno;
	} while (fd <= STDERR_FILENO);
	close(fd);
	return 0;
}

/* Wait until the child has reported, or has died. */
[[noreturn]] static void wait_for_child(int fd, pid_t child)
{
	unsigned char status = EXIT_FAILURE;
	ssize_t size;

	do {
		size = read(fd, &status, 1);
	} while (size < 0 && errno == EINTR);
	if (size != 1) {
		while (waitpid(child, NULL, 0) < 0 && errno == EINTR)
			;
		status = EXIT_FAILURE;
	}
	_exit(status);
}

int process_daemonize(void)
{
	int ends[2];
	pid_t child;

	/* Do not keep the caller's pipes and locks open: other processes may be waiting for them. */
	(void)close_range(STDERR_FILENO + 1, ~0u, 0);
	if (pipe2(ends, O_CLOEXEC) != 0)
		return -errno;
	child = fork();
	if (child < 0) {
		int error = -errno;

		close(ends[0]);
		close(ends[1]);
		return error;
	}
	if (child > 0) {
		close(ends[1]);
		wait_for_child(ends[0], child);
	}
	close(ends[0]);
	ready_fd = ends[1];
	setsid();
	if (chdir("/") != 0)
		return -errno;
	return 0;
}

static void release_parent(int status)
{
	unsigned char byte = (unsigned char)status;

	if (ready_fd <= 0)
		return;
	while (write(ready_fd, &byte, 1) < 0 && errno == EINTR)
		;
	close(ready_fd);
	ready_fd = 0;
}

static void redirect_standard_fds(void)
{
	int fd = open("/dev/null", O_RDWR | O_CLOEXEC);

	if (fd < 0)
		return;
	for (int standard = STDIN_FILENO; standard <= STDERR_FILENO; standard++)
		dup2(fd, standard);
	if (fd > STDERR_FILENO)
		close(fd);
}

void process_ready(void)
{
	if (ready_fd > 0) {
		release_parent(EXIT_SUCCESS);
		redirect_standard_fds();
	}
	service_manager_ready();
}

void process_failed(int status)
{
	release_parent(status);
}

int process_run_dir_check(const char *path)
{
	struct stat status;
	int fd, error;

	if (mkdir(path, 0700) != 0 && errno != EEXIST)
		return -errno;
	fd = open(path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
	if (fd < 0)
		return -errno;
	error = fstat(fd, &status) != 0 ? -errno : 0;
	close(fd);
	if (error == 0 && (status.st_uid != geteuid() || (status.st_mode & (S_IWGRP | S_IWOTH)) != 0))
		error = -EPERM;
	return error;
}

/* --- re-execution --- */

/* How long to wait for idle threads to exit. */
#define THREADS_TRIES	 100
#define THREADS_PAUSE_NS 10000000

#define SUCCESSOR_STACK_BYTES ((size_t)64 * 1024)

struct successor {
	const char *path;
	char **argv;
	const char *pid_file;
	int ends[2]; /* a pipe that closes when this process exits */
};

static bool has_threads(void)
{
	struct stat tasks;

	return stat("/proc/self/task", &tasks) == 0 &&
	       tasks.st_nlink > 2 + 1; /* "." and "..", and the caller */
}

static int successor_main(void *argument)
{
	const struct successor *successor = argument;
	char none;

	close(successor->ends[1]);
	while (read(successor->ends[0], &none, 1) < 0 && errno == EINTR)
		;
	(void)execv(successor->path, successor->argv);
	return EXIT_FAILURE;
}

void process_name_successor(const char *pid_file, pid_t pid)
{
	(void)file_print(pid_file, O_CREAT | O_TRUNC, "%d\n", (int)pid);
}

/* Run the program in a sibling process, and exit. Returns only on failure. */
static void start_successor(struct successor *successor)
{
	alignas(64) static char stack[SUCCESSOR_STACK_BYTES];
	pid_t pid;

	if (pipe2(successor->ends, O_CLOEXEC) != 0)
		return;
	pid = clone(successor_main, stack + sizeof(stack), CLONE_PARENT | SIGCHLD, successor);
	if (pid < 0)
		return;
	process_name_successor(successor->pid_file, pid);
	_exit(EXIT_SUCCESS);
}

void process_become(const char *path, char *argv[], const char *pid_file)
{
	const struct timespec pause = {.tv_nsec = THREADS_PAUSE_NS};
	struct successor successor = {.path = path, .argv = argv, .pid_file = pid_file};

	for (unsigned tries = 0; has_threads() && tries < THREADS_TRIES; tries++)
		(void)nanosleep(&pause, NULL);
	if (has_threads())
		start_successor(&successor);
	(void)execv(path, argv);
}
