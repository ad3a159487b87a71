/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/port/system/abort_file.h"

#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/uio.h>
#include <unistd.h>

#define FILE_BYTES 4096

static int open_file(const char *dir, int flags)
{
	char path[PATH_MAX];

	(void)snprintf(path, sizeof(path), "%s/" ABORT_FILE, dir);
	return open(path, flags | O_NOFOLLOW | O_CLOEXEC, 0600);
}

bool abort_file_read(const char *dir, struct abort_file *ret_file)
{
	char text[FILE_BYTES] = "", *rest;
	int fd = open_file(dir, O_RDONLY);

	*ret_file = (struct abort_file){.lines = 0};
	if (fd < 0)
		return false;
	(void)!read(fd, text, sizeof(text) - 1);
	close(fd);
	for (const char *line = strtok_r(text, "\n", &rest); line != NULL;
	     line = strtok_r(NULL, "\n", &rest)) {
		ret_file->lines++;
		(void)snprintf(ret_file->last_line, sizeof(ret_file->last_line), "%s", line);
	}
	return true;
}

bool abort_file_has_refusal(const struct abort_file *file)
{
	return strncmp(file->last_line, ABORT_REFUSAL, strlen(ABORT_REFUSAL)) == 0;
}

void abort_file_reserve(const char *dir)
{
	int fd = open_file(dir, O_WRONLY | O_CREAT);

	if (fd < 0)
		return;
	(void)fallocate(fd, FALLOC_FL_KEEP_SIZE, 0, FILE_BYTES);
	close(fd);
}

void abort_file_append(const char *dir, const char *line)
{
	char end = '\n';
	const struct iovec parts[] = {{(char *)line, strlen(line)}, {&end, 1}};
	int fd = open_file(dir, O_WRONLY | O_CREAT | O_APPEND);

	if (fd < 0)
		return;
	(void)!writev(fd, parts, 2);
	close(fd);
}
