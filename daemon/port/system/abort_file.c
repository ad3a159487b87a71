/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/port/system/abort_file.h"

#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "daemon/port/system/clock.h"

#define FILE_BYTES  4096
#define LINE_PREFIX MIRRORLOGD_VERSION " "

static int open_file(const char *dir, int flags)
{
	char path[PATH_MAX];

	(void)snprintf(path, sizeof(path), "%s/" ABORT_FILE, dir);
	return open(path, flags | O_NOFOLLOW | O_CLOEXEC, 0600);
}

static bool is_refusal(const char *text)
{
	return strncmp(text, ABORT_REFUSAL, strlen(ABORT_REFUSAL)) == 0;
}

/* NULL if the line does not count. A time in the future is from an earlier boot. */
static const char *text_of(const char *line)
{
	time_t now_s = clock_s(CLOCK_BOOTTIME), at_s;
	char *end;

	if (strncmp(line, LINE_PREFIX, strlen(LINE_PREFIX)) != 0)
		return NULL;
	at_s = strtol(line + strlen(LINE_PREFIX), &end, 10);
	if (end[0] != ' ' || end[1] == '\0')
		return NULL;
	return is_refusal(end + 1) || (at_s <= now_s && at_s > now_s - ABORT_WINDOW_MIN * 60L) ? end + 1
											       : NULL;
}

/* Copies the lines that count to `ret_kept`, and returns their size. */
static size_t read_lines(int fd, struct abort_file *file, char ret_kept[FILE_BYTES + 1])
{
	char bytes[FILE_BYTES] = "", *rest;
	size_t size = 0;

	(void)!read(fd, bytes, sizeof(bytes) - 1);
	for (const char *line = strtok_r(bytes, "\n", &rest); line != NULL;
	     line = strtok_r(NULL, "\n", &rest)) {
		const char *text = text_of(line);

		if (text == NULL)
			continue;
		file->lines++;
		(void)snprintf(file->last_text, sizeof(file->last_text), "%s", text);
		size += (size_t)snprintf(ret_kept + size, FILE_BYTES + 1 - size, "%s\n", line);
	}
	return size;
}

bool abort_file_read(const char *dir, struct abort_file *ret_file)
{
	char kept[FILE_BYTES + 1];
	int fd = open_file(dir, O_RDONLY);

	*ret_file = (struct abort_file){.lines = 0};
	if (fd < 0)
		return false;
	(void)read_lines(fd, ret_file, kept);
	close(fd);
	return true;
}

bool abort_file_has_refusal(const struct abort_file *file)
{
	return is_refusal(file->last_text);
}

void abort_file_prepare(const char *dir)
{
	char kept[FILE_BYTES + 1];
	int fd = open_file(dir, O_RDWR | O_CREAT);
	off_t size;

	if (fd < 0)
		return;
	size = (off_t)read_lines(fd, &(struct abort_file){.lines = 0}, kept);
	/* A truncation releases the reserved space, even if the size stays. */
	if (size != lseek(fd, 0, SEEK_END) && pwrite(fd, kept, (size_t)size, 0) == size)
		(void)!ftruncate(fd, size);
	(void)fallocate(fd, FALLOC_FL_KEEP_SIZE, 0, FILE_BYTES);
	close(fd);
}

void abort_file_format(const char *text, char ret_line[ABORT_LINE_BYTES])
{
	(void)snprintf(ret_line, ABORT_LINE_BYTES, LINE_PREFIX "%ld %.*s\n", (long)clock_s(CLOCK_BOOTTIME),
		       ABORT_TEXT_BYTES - 1, text);
}

void abort_file_append(const char *dir, const char *text)
{
	char line[ABORT_LINE_BYTES];
	int fd = open_file(dir, O_WRONLY | O_CREAT | O_APPEND);

	if (fd < 0)
		return;
	abort_file_format(text, line);
	(void)!write(fd, line, strlen(line));
	close(fd);
}
