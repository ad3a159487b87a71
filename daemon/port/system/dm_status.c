/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/port/system/dm_status.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/dm-ioctl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#define ANSWER_BYTES_MIN (UINT32_C(16) << 10)
#define ANSWER_BYTES_MAX (UINT32_C(64) << 20)

#ifndef DM_IMA_MEASUREMENT_FLAG
#define DM_IMA_MEASUREMENT_FLAG (1 << 19)
#endif
/* An earlier version of the interface may ignore that flag, and return the status. */
#define MEASUREMENT_VERSION_MINOR 46

static int call_mapper(unsigned long command, struct dm_ioctl *request)
{
	int fd = open("/dev/" DM_DIR "/" DM_CONTROL_NODE, O_RDWR | O_CLOEXEC), error;

	if (fd < 0)
		return -errno;
	request->version[0] = DM_VERSION_MAJOR;
	error = ioctl(fd, command, request) == 0 ? 0 : -errno;
	(void)close(fd);
	return error;
}

/* One line for each target of the live table. The caller frees the answer. Returns NULL after an error, and sets errno. */
static struct dm_ioctl *read_lines(dev_t device, uint32_t flags)
{
	int error = 0;

	for (uint32_t size_bytes = ANSWER_BYTES_MIN; error == 0 && size_bytes <= ANSWER_BYTES_MAX;
	     size_bytes *= 4) {
		struct dm_ioctl *request = calloc(1, size_bytes);

		if (request == NULL)
			return NULL;
		*request = (struct dm_ioctl){.data_size = size_bytes - 1,
					     .data_start = sizeof(*request),
					     .flags = DM_NOFLUSH_FLAG | flags,
					     .dev = device};
		error = call_mapper(DM_TABLE_STATUS, request);
		if (error == 0 && (request->flags & DM_BUFFER_FULL_FLAG) == 0)
			return request;
		free(request);
	}
	errno = error != 0 ? -error : EOVERFLOW;
	return NULL;
}

/* Replace `target` with the one after it, or a zeroed one with the first, and return its line. */
static const char *next_line(const struct dm_ioctl *answer, struct dm_target_spec *target)
{
	/* In an answer, `next` counts from the first target. */
	const char *at = (const char *)answer + answer->data_start + target->next;

	memcpy(target, at, sizeof(*target));
	return at + sizeof(*target);
}

static bool contains(const struct dm_ioctl *answer, const char *type, bool (*match_fn)(const char *text))
{
	struct dm_target_spec target = {.next = 0};

	for (unsigned i = 0; i < answer->target_count; i++) {
		const char *text = next_line(answer, &target);

		if (strcmp(target.target_type, type) == 0 && match_fn(text))
			return true;
	}
	return false;
}

bool dm_status_matches(dev_t device, const char *type, enum dm_line line, bool (*match_fn)(const char *text))
{
	struct dm_ioctl *answer = read_lines(device, line == DM_LINE_TABLE ? DM_STATUS_TABLE_FLAG : 0);
	bool matches = answer != NULL && answer->target_count == 1 && contains(answer, type, match_fn);

	free(answer);
	return matches;
}

bool dm_table_contains(dev_t device, const char *type, bool (*match_fn)(const char *text))
{
	struct dm_ioctl *answer = read_lines(device, DM_STATUS_TABLE_FLAG);
	bool matches = answer != NULL && contains(answer, type, match_fn);

	free(answer);
	return matches;
}

int dm_measurement_matches(dev_t device, uint64_t start_sector, bool (*match_fn)(const char *text))
{
	struct dm_ioctl mapper = {.data_size = sizeof(mapper)}, *answer;
	struct dm_target_spec target = {.next = 0};
	int error = call_mapper(DM_VERSION, &mapper);
	bool matches = false;

	if (error != 0)
		return error;
	if (mapper.version[1] < MEASUREMENT_VERSION_MINOR)
		return -EOPNOTSUPP;
	answer = read_lines(device, DM_IMA_MEASUREMENT_FLAG);
	if (answer == NULL)
		return -errno;
	for (unsigned i = 0; !matches && i < answer->target_count; i++) {
		const char *text = next_line(answer, &target);

		matches = target.sector_start == start_sector && match_fn(text);
	}
	free(answer);
	return matches;
}
