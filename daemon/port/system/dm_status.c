/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/port/system/dm_status.h"

#include <fcntl.h>
#include <linux/dm-ioctl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#define STATUS_BYTES ((size_t)64 * 1024) /* for more than a thousand paths */

struct status_request {
	struct dm_ioctl header;
	struct dm_target_spec target;
	char status[STATUS_BYTES];
};

static bool read_status(dev_t device, enum dm_line line, struct status_request *request)
{
	int fd = open("/dev/" DM_DIR "/" DM_CONTROL_NODE, O_RDWR | O_CLOEXEC), result;

	if (fd < 0)
		return false;
	request->header = (struct dm_ioctl){.version = {DM_VERSION_MAJOR, 0, 0},
					    .data_size = sizeof(*request) - 1,
					    .data_start = sizeof(request->header),
					    .flags = DM_NOFLUSH_FLAG |
						     (line == DM_LINE_TABLE ? DM_STATUS_TABLE_FLAG : 0),
					    .dev = device};
	result = ioctl(fd, DM_TABLE_STATUS, request);
	(void)close(fd);
	return result == 0 && (request->header.flags & DM_BUFFER_FULL_FLAG) == 0 &&
	       request->header.data_start == sizeof(request->header);
}

bool dm_status_matches(dev_t device, const char *type, enum dm_line line, bool (*match_fn)(const char *text))
{
	struct status_request *request = calloc(1, sizeof(*request));
	bool matches = request != NULL && read_status(device, line, request) &&
		       request->header.target_count == 1 && strcmp(request->target.target_type, type) == 0 &&
		       match_fn(request->status);

	free(request);
	return matches;
}

bool dm_table_contains(dev_t device, const char *type, bool (*match_fn)(const char *text))
{
	struct status_request *request = calloc(1, sizeof(*request));
	bool has_table = request != NULL && read_status(device, DM_LINE_TABLE, request), matches = false;
	struct dm_target_spec target = {.next = 0};

	for (unsigned i = 0; has_table && !matches && i < request->header.target_count; i++) {
		/* In an answer, `next` counts from the first target. */
		const char *at = (const char *)request + request->header.data_start + target.next;

		memcpy(&target, at, sizeof(target));
		matches = strcmp(target.target_type, type) == 0 && match_fn(at + sizeof(target));
	}
	free(request);
	return matches;
}
