/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "tests/fuzz/files.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/mman.h>
#include <unistd.h>

#include "common/memory.h"

#define INPUT_FILES_MAX 24
#define FILES_MAX	32

int __wrap_open64(const char *path, int flags, ...);
FILE *__wrap_fopen64(const char *path, const char *mode);
int __wrap_access(const char *path, int mode);

static struct file {
	char *name, *bytes;
	size_t size;
	int fd; /* -1 until it is opened */
} files[FILES_MAX];
static size_t count;

static struct file *add(const char *name, size_t name_length, const char *bytes, size_t size)
{
	FUZZ_CHECK(count < FILES_MAX);
	files[count] = (struct file){strndup(name, name_length), memcpy(memory_new(size + 1), bytes, size),
				     size, -1};
	return &files[count++];
}

static struct file *find(const char *name)
{
	for (size_t i = 0; i < count; i++)
		if (strcmp(files[i].name, name) == 0)
			return &files[i];
	return NULL;
}

void files_load(const uint8_t *data, size_t size)
{
	const char *at = memchr(data, '\f', size), *end = (const char *)data + size, *newline;

	while (count > 0) {
		free(files[--count].name);
		free(files[count].bytes);
		if (files[count].fd >= 0)
			close(files[count].fd);
	}
	while (count < INPUT_FILES_MAX && at != NULL && (newline = memchr(at, '\n', end - at)) != NULL) {
		const char *name = at + 1;

		at = memchr(newline, '\f', end - newline);
		(void)add(name, newline - name, newline + 1, (at != NULL ? at : end) - (newline + 1));
	}
}

char *files_text(const char *name)
{
	static char empty[1];
	const struct file *file = find(name);

	return file != NULL ? file->bytes : empty;
}

int __wrap_open64(const char *path, int flags, ...)
{
	struct file *file = find(basename(path));
	char link[32];

	if (file == NULL && (flags & O_CREAT) == 0) {
		errno = ENOENT;
		return -1;
	}
	if (file == NULL)
		file = add(basename(path), strlen(basename(path)), "", 0);
	if (file->fd < 0) {
		file->fd = memfd_create("fuzz", MFD_CLOEXEC);
		FUZZ_CHECK(write(file->fd, file->bytes, file->size) == (ssize_t)file->size);
	}
	(void)snprintf(link, sizeof(link), "/proc/self/fd/%d", file->fd);
	return openat(AT_FDCWD, link, flags & ~(O_NOFOLLOW | O_CREAT));
}

FILE *__wrap_fopen64(const char *path, const char *mode)
{
	int fd = __wrap_open64(path, *mode == 'r' ? O_RDONLY : O_WRONLY | O_CREAT | O_TRUNC);

	return fd < 0 ? NULL : fdopen(fd, mode);
}

int __wrap_access(const char *path, int mode)
{
	(void)mode;
	errno = ENOENT;
	return find(basename(path)) != NULL ? 0 : -1;
}
