/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/port/disk/holders.h"

#include <dirent.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/sysmacros.h>

#include "daemon/port/system/sysfs.h"

static bool attribute_starts_with(dev_t device, const char *name, const char *prefix)
{
	char text[32];

	return sysfs_read(device, name, text, sizeof(text)) && strncmp(text, prefix, strlen(prefix)) == 0;
}

/* The first result of `match_fn` for a direct holder that is not 0. */
static dev_t find_holder(dev_t device, dev_t (*match_fn)(dev_t holder, unsigned depth), unsigned depth)
{
	char path[NAME_MAX + 64], text[32];
	const struct dirent *entry;
	unsigned high, low;
	dev_t found = 0;
	DIR *dir;

	(void)snprintf(path, sizeof(path), "/sys/dev/block/%u:%u/holders", major(device), minor(device));
	dir = opendir(path);
	if (dir == NULL)
		return 0;
	while (found == 0 && (entry = readdir(dir)) != NULL) {
		(void)snprintf(path, sizeof(path), "holders/%s/dev", entry->d_name);
		if (entry->d_name[0] != '.' && sysfs_read(device, path, text, sizeof(text)) &&
		    sscanf(text, "%u:%u", &high, &low) == 2)
			found = match_fn(makedev(high, low), depth);
	}
	(void)closedir(dir);
	return found;
}

static dev_t match_multipath(dev_t holder, unsigned depth)
{
	(void)depth;
	return attribute_starts_with(holder, "dm/uuid", "mpath-") ? holder : 0;
}

dev_t holders_find_multipath(dev_t device)
{
	return find_holder(sysfs_whole_disk(device), match_multipath, 0);
}

static dev_t match_write_through(dev_t holder, unsigned depth)
{
	/* The size is 0 until the first table is resumed. */
	if (depth == STACK_DEPTH_MAX || attribute_starts_with(holder, "ro", "1") ||
	    attribute_starts_with(holder, "size", "0"))
		return 0;
	return attribute_starts_with(holder, "queue/write_cache", "write through")
		   ? holder
		   : find_holder(holder, match_write_through, depth + 1);
}

dev_t holders_find_write_through(dev_t device)
{
	return find_holder(device, match_write_through, 0);
}

bool has_write_cache(dev_t device)
{
	return attribute_starts_with(sysfs_whole_disk(device), "queue/write_cache", "write back");
}
