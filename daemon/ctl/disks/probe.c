/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/ctl/disks/probe.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "daemon/port/system/block_device.h"
#include "protocol/timeouts.h"

/* In the run directory. Each disk has FIND_READERS_MAX bytes in it, and each pending read locks one. */
#define LOCK_FILE    "search.lock"
#define LOCK_POLL_MS 50

/* The search ends by itself after FIND_WAIT_S. This also covers listing the devices of a large, busy host. */
#define SEARCH_TIMEOUT_S (6 * FIND_WAIT_S)

#define RESULT_FD 3

/* --- the helper --- */

/* Runs in the helper. Returns 0 and a result, or a negative errno. */
typedef int job_fn(const void *context, void **ret_bytes, size_t *ret_size);

struct result_header {
	int64_t error;
	uint64_t size;
};

static bool send_all(const void *bytes, size_t size)
{
	for (ssize_t part; size > 0; size -= (size_t)part) {
		part = write(RESULT_FD, bytes, size);
		if (part <= 0)
			return false;
		bytes = (const char *)bytes + part;
	}
	return true;
}

[[noreturn]] static void helper_main(int fd, job_fn *run_fn, const void *context)
{
	struct result_header header;
	void *bytes = NULL;
	size_t size = 0;

	(void)dup2(fd, RESULT_FD);
	(void)close_range(0, RESULT_FD - 1, 0);
	(void)close_range(RESULT_FD + 1, UINT_MAX, 0);
	header.error = run_fn(context, &bytes, &size);
	header.size = header.error == 0 ? size : 0;
	_exit(send_all(&header, sizeof(header)) && send_all(bytes, header.size) ? 0 : 1);
}

static int receive_all(int fd, void *bytes, size_t size, int timeout_s)
{
	while (size > 0) {
		int ready = poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, timeout_s * 1000);
		ssize_t part = ready > 0 ? read(fd, bytes, size) : -1;

		if (ready == 0)
			return -ETIMEDOUT;
		if (part < 0 && errno == EINTR)
			continue;
		if (part <= 0)
			return part == 0 ? -EPIPE : -errno;
		bytes = (char *)bytes + part;
		size -= (size_t)part;
	}
	return 0;
}

static int receive_result(int fd, int timeout_s, void **ret_bytes, size_t *ret_size)
{
	struct result_header header = {0};
	int error = receive_all(fd, &header, sizeof(header), timeout_s);

	if (error != 0 || header.error != 0)
		return error != 0 ? error : (int)header.error;
	*ret_size = header.size;
	*ret_bytes = malloc(header.size + 1);
	error = *ret_bytes == NULL ? -ENOMEM : receive_all(fd, *ret_bytes, header.size, timeout_s);
	return error;
}

/* `*ret_bytes` must be NULL. The caller frees it, also after an error. */
static int run_in_helper(job_fn *run_fn, const void *context, int timeout_s, void **ret_bytes,
			 size_t *ret_size)
{
	int ends[2], error;
	pid_t helper;

	if (pipe2(ends, O_CLOEXEC) != 0)
		return -errno;
	helper = fork();
	if (helper == 0)
		helper_main(ends[1], run_fn, context);
	error = helper < 0 ? -errno : 0;
	close(ends[1]);
	if (error == 0)
		error = receive_result(ends[0], timeout_s, ret_bytes, ret_size);
	close(ends[0]);
	if (helper > 0 && error == -ETIMEDOUT)
		(void)kill(helper, SIGKILL);
	return error;
}

/* --- the search --- */

static bool lock_is_busy(int fd, const struct labelled_disk *disk, unsigned which)
{
	const struct flock lock = {.l_type = F_WRLCK,
				   .l_whence = SEEK_SET,
				   .l_start = ((off_t)disk->major << 32 | disk->minor) * FIND_READERS_MAX +
					      which,
				   .l_len = 1};

	return fcntl(fd, F_OFD_SETLK, &lock) != 0 && (errno == EAGAIN || errno == EACCES);
}

/*
 * Runs in the thread that reads the disk. The thread gets its own descriptor table, so the lock lasts exactly as long as the
 * thread, whatever other disks do. One that still waits here ends with the helper. Without a lock file, the disk is read anyway.
 */
static void wait_for_turn(const void *lock_path, const struct labelled_disk *disk)
{
	int fd;

	if (unshare(CLONE_FILES) != 0)
		return;
	close(RESULT_FD);
	fd = open(lock_path, O_WRONLY | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
	for (unsigned tries = 0; fd >= 0 && lock_is_busy(fd, disk, tries % FIND_READERS_MAX); tries++)
		if (tries % FIND_READERS_MAX == FIND_READERS_MAX - 1)
			(void)poll(NULL, 0, LOCK_POLL_MS);
}

static int search(const void *context, void **ret_bytes, size_t *ret_size)
{
	static char lock_path[PATH_MAX]; /* readers can outlast this function */
	const struct arguments *arguments = context;
	const struct find_request request = {.disks_dir = arguments->disks_dir,
					     .with_md_members = arguments->adopted != NULL,
					     .before_read_fn = wait_for_turn,
					     .context = lock_path};
	struct labelled_disk *disks = NULL;
	size_t count = 0;
	int error;

	(void)mkdir(arguments->run_dir, 0700);
	(void)snprintf(lock_path, sizeof(lock_path), "%s/" LOCK_FILE, arguments->run_dir);
	error = find_labels(&request, &disks, &count);
	*ret_bytes = disks;
	*ret_size = count * sizeof(*disks);
	/* A helper that stays behind must not keep a file system busy. */
	return chdir("/") == 0 ? error : -errno;
}

int probe_labels(const struct arguments *arguments, struct labelled_disk **ret_disks, size_t *ret_count)
{
	void *bytes = NULL;
	size_t size = 0;
	int error = run_in_helper(search, arguments, SEARCH_TIMEOUT_S, &bytes, &size);

	if (error != 0) {
		free(bytes);
		return error;
	}
	*ret_disks = bytes;
	*ret_count = size / sizeof(**ret_disks);
	return 0;
}

/* --- one disk --- */

struct read_request {
	const struct labelled_disk *disk;
	size_t size;
};

static int read_start(const void *context, void **ret_bytes, size_t *ret_size)
{
	const struct read_request *request = context;
	int fd, error = find_open(request->disk, O_RDONLY, NULL, &fd);

	if (error != 0)
		return error;
	*ret_size = request->size;
	*ret_bytes = block_device_buffer(request->size);
	error = *ret_bytes == NULL ? -ENOMEM
				   : block_device_read_metadata(fd, *ret_bytes, request->size, 0, NULL);
	close(fd);
	return error;
}

int probe_read(const struct labelled_disk *disk, uint8_t *ret_bytes, size_t size)
{
	void *bytes = NULL;
	int error = run_in_helper(read_start, &(struct read_request){disk, size}, FIND_WAIT_S, &bytes,
				  &(size_t){0});

	if (error == 0 && bytes != NULL)
		memcpy(ret_bytes, bytes, size);
	free(bytes);
	return error;
}

struct contents_request {
	const struct labelled_disk *disk;
	enum content_kind kind;
};

static int describe(const void *context, void **ret_bytes, size_t *ret_size)
{
	static char content[DISK_TEXT_BYTES];
	const struct contents_request *request = context;

	*ret_bytes = content;
	*ret_size = sizeof(content);
	return disk_describe_mirror(request->disk->path, &request->disk->label, request->kind, content);
}

int probe_contents(const struct labelled_disk *disk, enum content_kind kind,
		   char ret_content[DISK_TEXT_BYTES])
{
	void *bytes = NULL;
	int error = run_in_helper(describe, &(struct contents_request){disk, kind}, FIND_WAIT_S, &bytes,
				  &(size_t){0});

	(void)snprintf(ret_content, DISK_TEXT_BYTES, "%s", error == 0 && bytes != NULL ? (char *)bytes : "");
	free(bytes);
	return error;
}
