/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/port/system/multipath_map.h"

#include <stdio.h>
#include <string.h>

#include "daemon/port/system/dm_status.h"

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

bool multipath_map_has_no_path(dev_t device)
{
	return dm_status_matches(device, "multipath", DM_LINE_STATUS, multipath_status_has_no_path);
}

bool multipath_table_queues(const char *table)
{
	return strstr(table, " queue_if_no_path") != NULL;
}

bool multipath_map_queues(dev_t device)
{
	return dm_status_matches(device, "multipath", DM_LINE_TABLE, multipath_table_queues);
}
