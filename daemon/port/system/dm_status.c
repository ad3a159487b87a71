/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/port/system/dm_status.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/dm-ioctl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#define ANSWER_BYTES_MIN (UINT32_C(16) << 10)
#define ANSWER_BYTES_MAX (UINT32_C(64) << 20)

#ifndef DM_IMA_MEASUREMENT_FLAG
#define DM_IMA_MEASUREMENT_FLAG (1 << 19)
#endif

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

int dm_interface_version(void)
{
	struct dm_ioctl mapper = {.data_size = sizeof(mapper)};
	int error = call_mapper(DM_VERSION, &mapper);

	return error != 0 ? error : (int)mapper.version[1];
}

/* An earlier interface may ignore the flag for a measurement, and return the status. */
static int check_measurement(void)
{
	int version = dm_interface_version();

	if (version < 0)
		return version;
	return version < DM_INTERFACE_OF_5_18 ? -EOPNOTSUPP : 0;
}

/* One line for each target. The caller frees the answer. Returns NULL after an error, and sets errno. */
static struct dm_ioctl *read_lines(dev_t device, enum dm_line line)
{
	static const uint32_t flags[] = {[DM_LINE_STATUS] = 0,
					 [DM_LINE_TABLE] = DM_STATUS_TABLE_FLAG,
					 [DM_LINE_MEASUREMENT] = DM_IMA_MEASUREMENT_FLAG,
					 [DM_LINE_INACTIVE_TABLE] = DM_STATUS_TABLE_FLAG |
								    DM_QUERY_INACTIVE_TABLE_FLAG};
	int error = line == DM_LINE_MEASUREMENT ? check_measurement() : 0;

	for (uint32_t size_bytes = ANSWER_BYTES_MIN; error == 0 && size_bytes <= ANSWER_BYTES_MAX;
	     size_bytes *= 4) {
		struct dm_ioctl *request = calloc(1, size_bytes);

		if (request == NULL)
			return NULL;
		*request = (struct dm_ioctl){.data_size = size_bytes - 1,
					     .data_start = sizeof(*request),
					     .flags = DM_NOFLUSH_FLAG | flags[line],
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
	struct dm_ioctl *answer = read_lines(device, line);
	bool matches = answer != NULL && answer->target_count == 1 && contains(answer, type, match_fn);

	free(answer);
	return matches;
}

bool dm_table_contains(dev_t device, const char *type, bool (*match_fn)(const char *text))
{
	struct dm_ioctl *answer = read_lines(device, DM_LINE_TABLE);
	bool matches = answer != NULL && contains(answer, type, match_fn);

	free(answer);
	return matches;
}

bool dm_table_has_only(dev_t device, const char *const *types)
{
	struct dm_ioctl *answer = read_lines(device, DM_LINE_TABLE);
	struct dm_target_spec target = {.next = 0};
	bool are_listed = answer != NULL && answer->target_count > 0;

	for (unsigned i = 0; are_listed && i < answer->target_count; i++) {
		const char *const *type = types;

		(void)next_line(answer, &target);
		while (*type != NULL && strcmp(*type, target.target_type) != 0)
			type++;
		are_listed = *type != NULL;
	}
	free(answer);
	return are_listed;
}

static bool copy_line(const struct dm_ioctl *answer, uint64_t start_sector, const char *type, char *ret_text,
		      size_t size)
{
	struct dm_target_spec target = {.next = 0};

	for (unsigned i = 0; i < answer->target_count; i++) {
		const char *text = next_line(answer, &target);

		if (target.sector_start == start_sector && strcmp(target.target_type, type) == 0) {
			(void)snprintf(ret_text, size, "%s", text);
			return true;
		}
	}
	return false;
}

bool dm_read_sole_target(dev_t device, const char *type, char *ret_text, size_t size)
{
	struct dm_ioctl *answer = read_lines(device, DM_LINE_TABLE);
	bool is_found = answer != NULL && answer->target_count == 1 &&
			copy_line(answer, 0, type, ret_text, size);

	free(answer);
	return is_found;
}

int dm_read_target(dev_t device, uint64_t start_sector, const char *type, enum dm_line line, char *ret_text,
		   size_t size)
{
	struct dm_ioctl *answer = read_lines(device, line);
	int error;

	if (answer == NULL)
		return -errno;
	error = copy_line(answer, start_sector, type, ret_text, size) ? 0 : -ESTALE;
	free(answer);
	return error;
}

/* Of the devices in a mirror's line, the first leg is the first that is followed by an offset and another device. */
static bool line_reads(const char *text, bool is_mirror, dev_t lower)
{
	for (const char *word = text; word != NULL; word = strchr(word + 1, ' ')) {
		unsigned numbers[4];
		int count = sscanf(word, "%u:%u %*u %u:%u", &numbers[0], &numbers[1], &numbers[2],
				   &numbers[3]);
		bool is_lower = count >= 2 && makedev(numbers[0], numbers[1]) == lower;

		if (is_mirror ? count == 4 : is_lower)
			return is_lower;
	}
	return false;
}

bool dm_inactive_table_reads(dev_t device, dev_t lower)
{
	struct dm_ioctl *answer = read_lines(device, DM_LINE_INACTIVE_TABLE);
	struct dm_target_spec target = {.next = 0};
	bool reads = false;

	for (unsigned i = 0; answer != NULL && i < answer->target_count && !reads; i++) {
		const char *text = next_line(answer, &target);

		reads = *text != '\0' && line_reads(text, strcmp(target.target_type, "mirror") == 0, lower);
	}
	free(answer);
	return reads;
}
