/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/port/system/multipath_map.h"

#include <fcntl.h>
#include <linux/dm-ioctl.h>
#include <stdio.h>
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

bool multipath_is_map_uuid(const char *uuid)
{
	return strncmp(uuid, "mpath-", strlen("mpath-")) == 0;
}

/* Each path is "MAJOR:MINOR A" or "MAJOR:MINOR F". */
bool multipath_status_has_no_path(const char *status)
{
	char state;

	for (const char *colon = strchr(status, ':'); colon != NULL; colon = strchr(colon + 1, ':'))
		if (sscanf(colon, ":%*u %c", &state) == 1 && state == 'A')
			return false;
	return true;
}

static bool read_status(dev_t device, struct status_request *request)
{
	int fd = open("/dev/" DM_DIR "/" DM_CONTROL_NODE, O_RDWR | O_CLOEXEC), result;

	if (fd < 0)
		return false;
	request->header = (struct dm_ioctl){.version = {DM_VERSION_MAJOR, 0, 0},
					    .data_size = sizeof(*request) - 1,
					    .data_start = sizeof(request->header),
					    .flags = DM_NOFLUSH_FLAG,
					    .dev = device};
	result = ioctl(fd, DM_TABLE_STATUS, request);
	(void)close(fd);
	return result == 0 && (request->header.flags & DM_BUFFER_FULL_FLAG) == 0 &&
	       request->header.target_count == 1 && request->header.data_start == sizeof(request->header);
}

bool multipath_map_has_no_path(dev_t device)
{
	struct status_request *request = calloc(1, sizeof(*request));
	bool has_none = request != NULL && read_status(device, request) &&
			strcmp(request->target.target_type, "multipath") == 0 &&
			multipath_status_has_no_path(request->status);

	free(request);
	return has_none;
}
