/* SPDX-License-Identifier: GPL-2.0-or-later */
/* check-setup: whether each mirror is redundant now, and whether its disks and settings can keep it so. */
#include <stdlib.h>
#include <string.h>
#include <sys/sysmacros.h>

#include "daemon/ctl/client/external.h"
#include "daemon/ctl/client/members.h"
#include "daemon/ctl/client/name.h"
#include "daemon/ctl/disks/shared_device.h"
#include "daemon/ctl/setup/query.h"
#include "daemon/ctl/setup/setup.h"
#include "daemon/port/system/dm_status.h"
#include "daemon/port/system/sysfs.h"

#define TEXT_BYTES 2048

static void report_degraded(enum health severity, const char *name, const char *text, const char *help)
{
	report_add("degraded", severity, name, text, "the mirror may not survive another failure", help);
	report_mark_passing();
}

static void check_active(struct json_object *mirrors)
{
	for (size_t i = 0; i < array_count(mirrors); i++) {
		struct json_object *mirror = json_object_array_get_idx(mirrors, i);
		char text[TEXT_BYTES] = "", *advice;
		FILE *out = check_mirror_health(mirror) != HEALTH_OK ? fmemopen(text, sizeof(text) - 1, "w")
								     : NULL;

		if (out == NULL)
			continue;
		check_mirror_print(out, mirror);
		(void)fclose(out);
		advice = strstr(text, ". Next");
		if (advice != NULL)
			*advice = '\0';
		report_degraded(check_mirror_health(mirror), log_title(mirror), text, "mirrorlogctl status");
	}
}

static void check_pair(const struct labelled_disk *one, const struct labelled_disk *other)
{
	char shared[NAME_BYTES];

	if (one != NULL && other != NULL && one->major != 0 &&
	    shared_device_find(makedev(one->major, one->minor), makedev(other->major, other->minor), shared,
			       sizeof(shared)))
		report_add("shared-device", HEALTH_WARNING, one->label.name,
			   report_format("the legs %s and %s of %s both lie on %s", one->path, other->path,
					 one->label.name, shared),
			   "they fail together", "replace one by an independent disk: mirrorlogctl replace");
}

static bool any_table(const char *table)
{
	(void)table;
	return true;
}

static bool is_cache(dev_t disk)
{
	char state[32];

	return sysfs_read(disk, "bcache/cache_mode", state, sizeof(state)) ||
	       dm_table_contains(disk, "cache", any_table) ||
	       dm_table_contains(disk, "writecache", any_table);
}

static void check_cache(struct setup *setup, const struct labelled_disk *disk)
{
	if (!setup->is_alone && disk != NULL && disk->major != 0 &&
	    sysfs_stack_matches(makedev(disk->major, disk->minor), is_cache))
		report_add("local-cache", HEALTH_CRITICAL, disk->path,
			   report_format("%s of %s has a cache on this node", disk->path, disk->label.name),
			   "the nodes read different data",
			   "replace it by a disk without that cache: mirrorlogctl replace");
}

static void check_mirror(struct setup *setup, const struct found_mirror *mirror)
{
	const struct superblock *label = &mirror->current->label;
	const uint32_t *settings = label->upkeep.settings.values;

	if (!mirror->is_mapped && (mirror->missing | superblock_failed(label)) != 0)
		report_degraded(HEALTH_WARNING, label->name,
				report_format("a leg of %s is out, or missing on this node", mirror->word),
				"mirrorlogctl scan");
	for (unsigned leg = 0; leg < LEGS; leg++) {
		check_cache(setup, mirror->legs[leg]);
		for (unsigned other = leg + 1; other < LEGS; other++)
			check_pair(mirror->legs[leg], mirror->legs[other]);
	}
	if (settings[SETTING_SPARE_AFTER] != 0 &&
	    settings[SETTING_SPARE_AFTER] <= settings[SETTING_RE_ADD_AFTER])
		report_add("timeouts", HEALTH_WARNING, label->name,
			   report_format("--spare-after of %s is not above --re-add-after", mirror->word),
			   "a disk that fails briefly is replaced for good",
			   report_format("mirrorlogctl set %s --spare-after %u", mirror->word,
					 2 * settings[SETTING_RE_ADD_AFTER]));
}

/* LVM gives the table of a pvmove no features, and its log a UUID with this ending. */
static bool lacks_handle_errors(const char *table)
{
	return after_prefix(table, "userspace ") != NULL && strstr(table, " handle_errors") == NULL &&
	       (strstr(table, "-pvmove ") == NULL || strstr(table, "clustered-core ") == NULL);
}

static void check_table(void *context, dev_t device)
{
	(void)context;
	char name[NAME_BYTES];

	if (!sysfs_read(device, "dm/name", name, sizeof(name)))
		return;
	if (dm_table_contains(device, "mirror", lacks_handle_errors))
		report_add("external-table", HEALTH_WARNING, name,
			   report_format("the table of %s lacks handle_errors", name),
			   "the kernel acknowledges writes and flushes that have missed a leg, and raises no "
			   "device-mapper event",
			   "reload it with handle_errors; see mirrorlog-external(7)");
}

static dev_t external_leg_device(struct json_object *log, size_t leg)
{
	const char *text = json_object_get_string(json_object_array_get_idx(member(log, "leg_devices"), leg));
	char *end = NULL;
	unsigned number = (unsigned)strtoul(text != NULL ? text : "", &end, 10);

	return *end == ':' ? makedev(number, (unsigned)strtoul(end + 1, NULL, 10)) : 0;
}

/* A pvmove may well move data within one disk. */
static void check_external_legs(struct json_object *log)
{
	size_t count = member_flag(log, "pvmove") ? 0 : array_count(member(log, "leg_devices"));
	char shared[NAME_BYTES];

	for (size_t leg = 0; leg < count; leg++)
		for (size_t other = leg + 1; other < count; other++)
			if (shared_device_find(external_leg_device(log, leg), external_leg_device(log, other),
					       shared, sizeof(shared)))
				report_add("shared-device", HEALTH_WARNING, log_title(log),
					   report_format("the legs %zu and %zu of %s both lie on %s", leg,
							 other, log_title(log), shared),
					   "they fail together",
					   "replace one by an independent disk; see mirrorlog-external(7)");
}

void check_mirrors(struct setup *setup)
{
	struct json_object *logs = member(setup->status, "logs");

	check_active(member(setup->status, "mirrors"));
	check_active(logs);
	for (size_t i = 0; i < array_count(logs); i++)
		check_external_legs(json_object_array_get_idx(logs, i));
	FOR_FOUND_MIRRORS (mirror, &setup->found)
		check_mirror(setup, mirror);
	sysfs_visit_all(check_table, NULL);
}
