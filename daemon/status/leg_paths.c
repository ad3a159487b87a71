/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/status/leg_paths.h"

#include <json-c/json.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "common/memory.h"
#include "daemon/port/system/sysfs.h"

#define KEY_BYTES 24

struct leg_paths {
	struct json_object *known; /* the path for each "MAJOR:MINOR"; null if it was not found */
};

struct leg_paths *leg_paths_new(void)
{
	struct leg_paths *paths = memory_new(sizeof(*paths));

	paths->known = json_object_new_object();
	return paths;
}

void leg_paths_free(struct leg_paths *paths)
{
	json_object_put(paths->known);
	free(paths);
}

static void make_key(struct device_id device, char ret_key[KEY_BYTES])
{
	(void)snprintf(ret_key, KEY_BYTES, "%u:%u", device.major, device.minor);
}

/* Returns a new string, or NULL if the device does not exist. */
static struct json_object *read_path(struct device_id device)
{
	char name[TARGET_NAME_BYTES + 1], link[64], target[PATH_MAX], path[LEG_PATH_BYTES];
	ssize_t length;

	if (sysfs_read(makedev(device.major, device.minor), "dm/name", name, sizeof(name))) {
		(void)snprintf(path, sizeof(path), "/dev/mapper/%s", name);
		return json_object_new_string(path);
	}
	(void)snprintf(link, sizeof(link), "/sys/dev/block/%u:%u", device.major, device.minor);
	length = readlink(link, target, sizeof(target) - 1);
	if (length <= 0)
		return NULL;
	target[length] = '\0';
	(void)snprintf(path, sizeof(path), "/dev/%.*s", TARGET_NAME_BYTES, basename(target));
	return json_object_new_string(path);
}

static void keep_legs(struct json_object *kept, struct json_object *known,
		      const struct external_table_status *table)
{
	for (unsigned leg = 0; leg < table->leg_count; leg++) {
		struct json_object *path;
		char key[KEY_BYTES];

		make_key(table->legs[leg].device, key);
		json_object_object_add(kept, key,
				       json_object_object_get_ex(known, key, &path)
					   ? json_object_get(path)
					   : read_path(table->legs[leg].device));
	}
}

void leg_paths_follow(struct leg_paths *paths, const struct external_status *status)
{
	struct json_object *kept = json_object_new_object();

	for (size_t i = 0; i < status->log_count; i++)
		for (size_t j = 0; j < status->logs[i].table_count; j++)
			keep_legs(kept, paths->known, &status->logs[i].tables[j]);
	json_object_put(paths->known);
	paths->known = kept;
}

static const char *find_path(void *context, struct device_id device)
{
	const struct leg_paths *paths = context;
	struct json_object *path = read_path(device);
	char key[KEY_BYTES];

	make_key(device, key);
	if (path != NULL)
		json_object_object_add(paths->known, key, path);
	return json_object_get_string(json_object_object_get(paths->known, key));
}

struct leg_namer leg_paths_namer(struct leg_paths *paths)
{
	return (struct leg_namer){find_path, paths};
}
