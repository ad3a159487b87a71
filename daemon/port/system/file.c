/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/port/system/file.h"

#include <errno.h>
#include <fcntl.h>
#include <stdarg.h>
#include <stdio.h>
#include <unistd.h>

ssize_t file_read(const char *path, void *ret_bytes, size_t size)
{
	int fd = open(path, O_RDONLY | O_NOFOLLOW | O_CLOEXEC);
	ssize_t count = fd < 0 ? -1 : read(fd, ret_bytes, size);

	if (count < 0)
		count = -errno;
	if (fd >= 0)
		close(fd);
	return count;
}

bool file_read_line(const char *path, char *ret_text, size_t size)
{
	ssize_t count = file_read(path, ret_text, size - 1);

	if (count > 0 && ret_text[count - 1] == '\n')
		count--;
	ret_text[count < 0 ? 0 : count] = '\0';
	return ret_text[0] != '\0';
}

int file_write(const char *path, int flags, const void *bytes, size_t size)
{
	int fd = open(path, O_WRONLY | O_NOFOLLOW | O_CLOEXEC | flags, 0600);
	ssize_t count = fd < 0 ? -1 : write(fd, bytes, size);
	int error = count < 0 ? -errno : 0;

	if (fd >= 0)
		close(fd);
	return (size_t)count < size ? -ENOSPC : error;
}

int file_print(const char *path, int flags, const char *format, ...)
{
	char text[64];
	va_list arguments;
	size_t length;

	va_start(arguments, format);
	length = (size_t)vsnprintf(text, sizeof(text), format, arguments);
	va_end(arguments);
	return length < sizeof(text) ? file_write(path, flags, text, length) : -EOVERFLOW;
}
