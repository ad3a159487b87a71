/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/port/system/recorder.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

/* --- writing --- */

/* All of the file is there before the first line: without room in memory a later write would end the daemon. */
static int file_map(int fd, char **ret_text)
{
	int error = posix_fallocate(fd, 0, RECORDER_BYTES);

	if (error != 0)
		return -error;
	*ret_text = mmap(NULL, RECORDER_BYTES, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_POPULATE, fd, 0);
	return *ret_text == MAP_FAILED ? -errno : 0;
}

int recorder_open(struct recorder *recorder, const char *path)
{
	int fd = open(path, O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600), error;
	char *text;

	if (fd < 0)
		return -errno;
	error = file_map(fd, &text);
	close(fd);
	if (error != 0)
		return error;
	recorder->text = text;
	recorder->end = strnlen(text, RECORDER_BYTES - 1);
	return 0;
}

void recorder_write(struct recorder *recorder, const char *line)
{
	size_t size = strlen(line) + 1;

	if (recorder->end + size >= RECORDER_BYTES) {
		memset(recorder->text + recorder->end, '\0', RECORDER_BYTES - recorder->end);
		recorder->end = 0;
	}
	/* The end first: what a killed daemon has not written is not a line. */
	recorder->text[recorder->end + size] = '\0';
	memcpy(recorder->text + recorder->end, line, size - 1);
	recorder->text[recorder->end + size - 1] = '\n';
	recorder->end += size;
}

void recorder_close(struct recorder *recorder)
{
	if (recorder->text != NULL)
		(void)munmap(recorder->text, RECORDER_BYTES);
	recorder->text = NULL;
}

/* --- reading --- */

/* The newest line has overwritten a part of the oldest one: leave out what is left of that. */
static void text_print(const char *text, size_t size, FILE *out)
{
	size_t end = strnlen(text, size);
	const char *older = memchr(text + end, '\n', size - end);

	if (older != NULL) {
		older++;
		(void)fwrite(older, 1, strnlen(older, size - (size_t)(older - text)), out);
	}
	(void)fwrite(text, 1, end, out);
}

int recorder_print(const char *path, FILE *out)
{
	FILE *file = fopen(path, "re");
	char *text;

	if (file == NULL)
		return -errno;
	text = malloc(RECORDER_BYTES);
	if (text != NULL)
		text_print(text, fread(text, 1, RECORDER_BYTES, file), out);
	free(text);
	(void)fclose(file);
	return text == NULL ? -ENOMEM : 0;
}
