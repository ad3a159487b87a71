/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/tables/multipath.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "daemon/tables/device.h"

/* In the status, each path is "MAJOR:MINOR A" or "MAJOR:MINOR F". */
static bool has_working_path(const char *status)
{
	char state;

	for (const char *colon = strchr(status, ':'); colon != NULL; colon = strchr(colon + 1, ':'))
		if (sscanf(colon, ":%*u %c", &state) == 1 && state == 'A')
			return true;
	return false;
}

int multipath_fail_queued(const char *name)
{
	struct table_line status;
	struct device map;
	int error = device_read(name, NULL, &map);

	if (error != 0 || strcmp(map.line.type, "multipath") != 0 ||
	    strstr(map.line.parameters, " queue_if_no_path") == NULL)
		return error;
	error = device_read_status(name, &status);
	if (error != 0 || has_working_path(status.parameters))
		return error;
	error = device_message(name, "fail_if_no_path");
	if (error != 0)
		return error;
	(void)sleep(1);
	error = device_message(name, "queue_if_no_path");
	if (error == 0)
		puts("failed");
	return error;
}
