/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/port/system/state_file.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

static int sync_directory(int dir_fd, const char *name)
{
	int fd = openat(dir_fd, name, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	int error = fd < 0 || fsync(fd) != 0 ? -errno : 0;

	if (fd >= 0)
		close(fd);
	return error;
}

/* In place, so that a full file system does not matter. A file gets content only when its path is durable. */
static int overwrite(int dir_fd, int fd, const void *bytes, size_t size)
{
	int error = 0;
	ssize_t written;

	if (lseek(fd, 0, SEEK_END) == 0) {
		error = sync_directory(dir_fd, "..");
		if (error == 0)
			error = sync_directory(dir_fd, ".");
	}
	if (error != 0)
		return error;
	written = pwrite(fd, bytes, size, 0);
	if (written != (ssize_t)size)
		return written < 0 ? -errno : -ENOSPC;
	return fdatasync(fd) == 0 ? 0 : -errno;
}

int state_file_write(const char *dir, const char *name, const void *bytes, size_t size)
{
	int dir_fd = mkdir(dir, 0700) == 0 || errno == EEXIST ? open(dir, O_PATH | O_DIRECTORY | O_CLOEXEC)
							      : -1;
	int fd = dir_fd < 0 ? -1 : openat(dir_fd, name, O_WRONLY | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600);
	int error = fd < 0 ? -errno : overwrite(dir_fd, fd, bytes, size);

	if (fd >= 0)
		close(fd);
	if (dir_fd >= 0)
		close(dir_fd);
	return error;
}

int state_file_replace(const char *dir, const char *name, const void *bytes, size_t size)
{
	char temporary[NAME_MAX];
	int dir_fd, error;

	(void)snprintf(temporary, sizeof(temporary), "%s.new", name);
	error = state_file_erase(dir, temporary);
	if (error == 0)
		error = state_file_write(dir, temporary, bytes, size);
	if (error != 0) {
		/* An incomplete file would occupy the last free space, which the node's records may need. */
		(void)state_file_erase(dir, temporary);
		return error;
	}
	dir_fd = open(dir, O_PATH | O_DIRECTORY | O_CLOEXEC);
	if (dir_fd < 0)
		return -errno;
	error = renameat(dir_fd, temporary, dir_fd, name) == 0 ? sync_directory(dir_fd, ".") : -errno;
	close(dir_fd);
	return error;
}

int state_file_erase(const char *dir, const char *name)
{
	int dir_fd = open(dir, O_PATH | O_DIRECTORY | O_CLOEXEC), error = 0;

	if (dir_fd >= 0 && unlinkat(dir_fd, name, 0) == 0)
		error = sync_directory(dir_fd, ".");
	else if (errno != ENOENT)
		error = -errno;
	if (dir_fd >= 0)
		close(dir_fd);
	return error;
}
