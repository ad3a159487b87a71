/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A library for LD_PRELOAD that makes ranges of block devices fail, on hosts without device-mapper.
 *
 * DISK_FAULTS has five numbers for each fault: its kind, the device, the first byte, the end, and the errno.
 *
 * FAILING_CALL has three words: which read or write fails, counted from 1; whether all later ones of that disk fail too; and the path
 * of a symbolic link, which is then made to point to that disk.
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

#define FAULTS_MAX 64

enum kind { KIND_NONE, KIND_READS, KIND_READS_UNTIL_WRITTEN, KIND_WRITES };

static bool was_written[FAULTS_MAX];

/* The tool searches for disks in child processes. */
static struct {
	_Atomic long calls;
	_Atomic ino_t dead_disk;
} *shared;

[[gnu::constructor]] static void share(void)
{
	shared = mmap(nullptr, sizeof(*shared), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
}

static int error_of(int fd, bool is_write, off_t offset, off_t size)
{
	char *text = getenv("DISK_FAULTS");
	struct stat status;

	if (text == NULL || fstat(fd, &status) != 0)
		return 0;
	for (unsigned i = 0; i < FAULTS_MAX && *text != '\0'; i++) {
		long kind = strtol(text, &text, 10);
		dev_t device = strtoul(text, &text, 10);
		off_t first = strtol(text, &text, 10), end = strtol(text, &text, 10);
		int error = (int)strtol(text, &text, 10);

		if (device != status.st_rdev || offset >= end || offset + size <= first || was_written[i])
			continue;
		if (is_write == (kind == KIND_WRITES))
			return error;
		was_written[i] = kind == KIND_READS_UNTIL_WRITTEN && offset <= first && offset + size >= end;
	}
	return 0;
}

static bool is_failing_call(int fd)
{
	char *text = getenv("FAILING_CALL"), descriptor[48], disk[256] = "";
	struct stat status;

	if (text == nullptr || fstat(fd, &status) != 0)
		return false;
	if (++shared->calls != strtol(text, &text, 10))
		return status.st_ino == shared->dead_disk;
	if (strtol(text, &text, 10) != 0)
		shared->dead_disk = status.st_ino;
	(void)snprintf(descriptor, sizeof(descriptor), "/proc/thread-self/fd/%d", fd);
	if (readlink(descriptor, disk, sizeof(disk) - 1) < 0 || symlink(disk, text + 1) != 0)
		abort();
	return true;
}

static ssize_t transfer(long call, int fd, const struct iovec *vector, int count, off_t offset, int flags)
{
	errno = is_failing_call(fd) ? EIO
				    : error_of(fd, call == SYS_pwritev2, offset, (off_t)vector->iov_len);
	return errno != 0 ? -1 : syscall(call, fd, vector, count, offset, 0L, flags);
}

ssize_t preadv2(int fd, const struct iovec *vector, int count, off_t offset, int flags)
{
	return transfer(SYS_preadv2, fd, vector, count, offset, flags);
}

ssize_t pwritev2(int fd, const struct iovec *vector, int count, off_t offset, int flags)
{
	return transfer(SYS_pwritev2, fd, vector, count, offset, flags);
}
