/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/tables/multipath.h"

#include <stdio.h>
#include <string.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "daemon/port/system/multipath_map.h"
#include "daemon/tables/device.h"

#define RESTORE_TRIES 10

/* The kernel refuses messages while multipathd has the map suspended. */
static int restore_queueing(const char *name)
{
	int error = device_message(name, "queue_if_no_path", NULL);

	for (unsigned tries = 1; error != 0 && tries < RESTORE_TRIES; tries++) {
		(void)sleep(1);
		error = device_message(name, "queue_if_no_path", NULL);
	}
	return error;
}

static bool has_no_path(const struct device *map)
{
	return multipath_map_has_no_path(makedev(map->number.major, map->number.minor));
}

int multipath_fail_queued(const char *name, const char *other)
{
	struct device map;
	int error = device_read(name, NULL, &map);

	if (strcmp(map.line.type, "multipath") != 0 || !multipath_table_queues(map.line.parameters))
		return error;
	if (!has_no_path(&map))
		return 0;
	if (other != NULL) {
		error = device_read(other, NULL, &map);
		if (error != 0 || has_no_path(&map))
			return error;
	}
	error = device_message(name, "fail_if_no_path", NULL);
	if (error != 0)
		return error;
	(void)sleep(1);
	error = restore_queueing(name);
	if (error == 0)
		puts("failed");
	return error;
}
