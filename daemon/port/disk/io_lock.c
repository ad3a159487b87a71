/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/port/disk/io_lock.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

#define NAME_BYTES 80

#define DISK_FORMAT   "io.%" PRIu32 ":%" PRIu32 "."
#define DAEMON_FORMAT DISK_FORMAT "%016" PRIx64 "."

static int lock_path(const struct io_lock *lock, char ret_path[PATH_MAX])
{
	int length = snprintf(ret_path, PATH_MAX, "%s/" DAEMON_FORMAT "%" PRIu32, lock->run_dir, lock->major,
			      lock->minor, lock->daemon, lock->number);

	return length < PATH_MAX ? 0 : -ENAMETOOLONG;
}

int io_lock_take(const struct io_lock *lock)
{
	char path[PATH_MAX];
	int error = lock_path(lock, path);
	int fd;

	if (error != 0)
		return error;
	fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600);
	if (fd < 0)
		return -errno;
	if (flock(fd, LOCK_EX | LOCK_NB) != 0) {
		error = -errno;
		close(fd);
		return error;
	}
	return fd;
}

void io_lock_give(const struct io_lock *lock, int fd)
{
	char path[PATH_MAX];

	if (lock_path(lock, path) == 0)
		unlink(path);
	close(fd);
}

/* True also when that cannot be found out. */
static bool is_held(int dir_fd, const char *name)
{
	int fd = openat(dir_fd, name, O_RDWR | O_CLOEXEC | O_NOFOLLOW);
	bool held;

	if (fd < 0)
		return errno != ENOENT;
	held = flock(fd, LOCK_EX | LOCK_NB) != 0;
	if (!held)
		unlinkat(dir_fd, name, 0);
	close(fd);
	return held;
}

bool io_lock_is_foreign(const struct io_lock *lock)
{
	char disk[NAME_BYTES], own[NAME_BYTES];
	const struct dirent *entry;
	bool held = false;
	DIR *dir = opendir(lock->run_dir);

	if (dir == NULL)
		return errno != ENOENT;
	snprintf(disk, sizeof(disk), DISK_FORMAT, lock->major, lock->minor);
	snprintf(own, sizeof(own), DAEMON_FORMAT, lock->major, lock->minor, lock->daemon);
	while ((entry = readdir(dir)) != NULL)
		if (strncmp(entry->d_name, disk, strlen(disk)) == 0 &&
		    strncmp(entry->d_name, own, strlen(own)) != 0)
			held |= is_held(dirfd(dir), entry->d_name);
	closedir(dir);
	return held;
}
