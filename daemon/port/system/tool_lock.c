/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/port/system/tool_lock.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <unistd.h>

#include "common/bytes.h"

static int held_fd = -1;

/* Returns a descriptor or a negative errno. */
static int open_file(const char *run_dir, int flags)
{
	char path[PATH_MAX];
	int fd;

	if (snprintf(path, sizeof(path), "%s/tools.lock", run_dir) >= (int)sizeof(path))
		return -ENAMETOOLONG;
	fd = open(path, flags | O_RDWR | O_CLOEXEC | O_NOFOLLOW, 0600);
	return fd < 0 ? -errno : fd;
}

/* The offset is part of the interface between releases. Mirrors that share one merely wait for each other. */
static struct flock lock_of(const struct uuid *mirror)
{
	return (struct flock){.l_type = F_WRLCK,
			      .l_whence = SEEK_SET,
			      .l_start = (off_t)(bytes_get_u64(mirror->bytes) >> 2),
			      .l_len = 1};
}

int tool_lock_take(const char *run_dir, const struct uuid *mirror)
{
	struct flock lock = lock_of(mirror);
	int fd = open_file(run_dir, O_CREAT), error;

	if (fd < 0)
		return fd;
	if (fcntl(fd, F_OFD_SETLK, &lock) == 0) {
		held_fd = fd;
		return 0;
	}
	error = -errno;
	close(fd);
	return error;
}

void tool_lock_drop(void)
{
	if (held_fd >= 0)
		close(held_fd);
	held_fd = -1;
}

bool tool_lock_is_held(const char *run_dir, const struct uuid *mirror)
{
	struct flock lock = lock_of(mirror);
	int fd = open_file(run_dir, 0);
	bool held;

	if (fd < 0)
		return fd != -ENOENT;
	held = fcntl(fd, F_OFD_GETLK, &lock) != 0 || lock.l_type != F_UNLCK;
	close(fd);
	return held;
}
