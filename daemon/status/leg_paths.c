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
	struct json_object
	    *known; /* for each "MAJOR:MINOR", an object with "path" and "wwid"; null if it was not found */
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

/* Returns a new object, or NULL if the device does not exist. */
static struct json_object *read_names(struct device_id device)
{
	struct json_object *path = read_path(device), *names;
	char wwid[WWID_BYTES];

	if (path == NULL)
		return NULL;
	sysfs_wwid(makedev(device.major, device.minor), wwid);
	names = json_object_new_object();
	json_object_object_add(names, "path", path);
	json_object_object_add(names, "wwid", json_object_new_string(wwid));
	return names;
}

static void keep_legs(struct json_object *kept, struct json_object *known,
		      const struct external_table_status *table)
{
	for (unsigned leg = 0; leg < table->leg_count; leg++) {
		struct json_object *names;
		char key[KEY_BYTES];

		make_key(table->legs[leg].device, key);
		json_object_object_add(kept, key,
				       json_object_object_get_ex(known, key, &names)
					   ? json_object_get(names)
					   : read_names(table->legs[leg].device));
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

/* Returns NULL if the device was never found. */
static struct json_object *known_names(const struct leg_paths *paths, struct device_id device)
{
	char key[KEY_BYTES];

	make_key(device, key);
	return json_object_object_get(paths->known, key);
}

/* A device can be renamed, so its path is read each time. */
static const char *find_path(void *context, struct device_id device)
{
	const struct leg_paths *paths = context;
	struct json_object *names = known_names(paths, device);
	struct json_object *path = names != NULL ? read_path(device) : NULL;
	char key[KEY_BYTES];

	if (path != NULL)
		json_object_object_add(names, "path", path);
	if (names == NULL) {
		make_key(device, key);
		names = read_names(device);
		json_object_object_add(paths->known, key, names);
	}
	return json_object_get_string(json_object_object_get(names, "path"));
}

/* The WWID is read only once, because a multipath map that has lost its paths no longer shows it. */
static const char *find_wwid(void *context, struct device_id device)
{
	(void)find_path(context, device);
	return json_object_get_string(json_object_object_get(known_names(context, device), "wwid"));
}

struct leg_namer leg_paths_namer(struct leg_paths *paths)
{
	return (struct leg_namer){.path_fn = find_path, .wwid_fn = find_wwid, .context = paths};
}
