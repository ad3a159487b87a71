/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/port/system/lock_file.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "daemon/port/system/process_state.h"

/* Returns 0, -EEXIST with the holder, or another negative errno. */
static int file_lock(int fd, pid_t *ret_holder)
{
	struct flock lock = {.l_type = F_WRLCK, .l_whence = SEEK_SET};

	*ret_holder = 0;
	if (fcntl(fd, F_SETLK, &lock) == 0)
		return 0;
	if (errno != EACCES && errno != EAGAIN)
		return -errno;
	(void)fcntl(fd, F_GETLK, &lock); /* a failure leaves a lock without a holder */
	*ret_holder = lock.l_pid > 0 ? lock.l_pid : 0;
	return lock.l_type == F_UNLCK ? -ESTALE : -EEXIST;
}

/* For people. There may be no room for it, and the lock is what counts. */
static void pid_write(int fd)
{
	(void)(ftruncate(fd, 0) == 0 && dprintf(fd, "%u\n", (unsigned)getpid()) > 0);
}

/* A former holder may have unlinked the file after it was opened here: then the lock has no name. */
static bool has_name(int fd, const char *path)
{
	struct stat by_fd, by_path;

	return fstat(fd, &by_fd) == 0 && stat(path, &by_path) == 0 && by_fd.st_dev == by_path.st_dev &&
	       by_fd.st_ino == by_path.st_ino;
}

/* Remove the file of a process that cannot finish exiting. Others may want to do the same: the first one has the file
 * that they have open removed, and no newer one. */
static void remove_stale(int fd, const char *path)
{
	while (flock(fd, LOCK_EX) != 0 && errno == EINTR)
		;
	if (has_name(fd, path))
		unlink(path);
}

static int judge_holder(int fd, const char *path, pid_t holder)
{
	switch (process_state_of(holder)) {
	case PROCESS_RUNS: return -EEXIST;
	case PROCESS_KILLED: return -EAGAIN;
	default: remove_stale(fd, path); return -ESTALE;
	}
}

/* -ESTALE: try again. */
static int take(const char *path, int *ret_fd, pid_t *ret_holder)
{
	int fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600);
	int error;

	if (fd < 0)
		return -errno;
	error = file_lock(fd, ret_holder);
	if (error == 0 && !has_name(fd, path)) {
		error = -ESTALE;
	} else if (error == -EEXIST) {
		error = judge_holder(fd, path, *ret_holder);
	}
	if (error != 0) {
		close(fd);
		return error;
	}
	(void)fchmod(fd, 0600); /* a former version had let others read it, and so lock it */
	pid_write(fd);
	*ret_fd = fd;
	return 0;
}

int lock_file_take(const char *path, int *ret_fd, pid_t *ret_holder)
{
	struct stat status;
	int error;

	/* This precedes open(2), which alone can change a device, such as a watchdog or a tape. */
	if (lstat(path, &status) == 0 && !S_ISREG(status.st_mode))
		return -EBADFD;
	do
		error = take(path, ret_fd, ret_holder);
	while (error == -ESTALE);
	return error;
}
