/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/port/system/device.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#include "daemon/port/system/block_device.h"
#include "daemon/port/system/dm_status.h"
#include "daemon/port/system/leg_letters.h"
#include "daemon/port/system/sysfs.h"

static int open_file(const char *dir, struct device_id device, int flags)
{
	char path[PATH_MAX];
	int fd;

	(void)snprintf(path, sizeof(path), "%s/%u:%u", dir, device.major, device.minor);
	fd = open(path, flags | O_CLOEXEC);
	if (fd < 0 && errno == EINVAL) /* the file system does not support O_DIRECT */
		fd = open(path, (flags & ~O_DIRECT) | O_CLOEXEC);
	return fd < 0 ? -errno : fd;
}

int device_open(const struct port_config *config, struct device_id device, int flags)
{
	int fd, error;

	if (config->disks_dir != NULL)
		return open_file(config->disks_dir, device, flags);
	error = block_device_open(device.major, device.minor, flags, config->run_dir, &fd);
	return error != 0 ? error : fd;
}

int device_resolve(const char *path, struct device_id *ret_device)
{
	struct stat status;

	if (stat(path, &status) != 0)
		return -errno;
	if (!S_ISBLK(status.st_mode))
		return -ENOTBLK;
	*ret_device = (struct device_id){major(status.st_rdev), minor(status.st_rdev)};
	return 0;
}

int device_read_letters(const struct port_config *config, const struct target_layout *target,
			struct leg_letters *ret_letters)
{
	char line[MIRROR_LINE_BYTES];
	int error;

	*ret_letters = (struct leg_letters){""};
	if (config->no_measurement)
		return -EOPNOTSUPP;
	if (config->disks_dir != NULL) {
		memset(ret_letters->text, 'A', target->leg_count);
		return 0;
	}
	error = dm_read_target(makedev(target->device.major, target->device.minor), target->start_sector,
			       "mirror", DM_LINE_MEASUREMENT, line, sizeof(line));
	return error != 0 ? error : leg_letters_parse(line, target, ret_letters);
}

/* --- preloaded tables --- */

struct preload {
	const struct target_layout *target;
	dev_t owner;	 /* the device whose inactive table is being searched */
	leg_mask_t leg;	 /* the leg that is being looked for */
	leg_mask_t used; /* the result */
};

static dev_t number_of(struct device_id device)
{
	return makedev(device.major, device.minor);
}

static void note_use(void *context, dev_t device)
{
	struct preload *preload = context;

	if (dm_inactive_table_reads(preload->owner, device))
		preload->used |= preload->leg;
}

/* When a mirror of LVM becomes linear, its next table bypasses the leg's volume, and lies on the disks below. */
static void search_table(void *context, dev_t owner)
{
	struct preload *preload = context;

	if (dm_inactive_table_reads(owner, number_of(preload->target->device)))
		return;
	preload->owner = owner;
	for (unsigned position = 0; position < preload->target->leg_count; position++) {
		const dev_t leg = number_of(preload->target->legs[position].device);

		preload->leg = leg_mask_of(position);
		note_use(preload, leg);
		sysfs_visit(leg, "slaves", note_use, preload);
	}
}

leg_mask_t device_preloaded_legs(const struct port_config *config, const struct target_layout *target)
{
	struct preload preload = {.target = target};

	if (config->disks_dir != NULL)
		return 0;
	search_table(&preload, number_of(target->device));
	sysfs_visit(number_of(target->device), "holders", search_table, &preload);
	return preload.used;
}

/* --- sysfs --- */

/* True if the attribute begins with a number other than 0. */
static bool attribute_is_set(dev_t device, const char *attribute)
{
	char text[64];

	return sysfs_read(device, attribute, text, sizeof(text)) && strtoull(text, NULL, 10) != 0;
}

static bool is_suspended(dev_t device)
{
	return attribute_is_set(device, "dm/suspended");
}

bool device_is_suspended(const struct port_config *config, struct device_id device)
{
	return config->disks_dir == NULL && is_suspended(makedev(device.major, device.minor));
}

bool device_stack_is_suspended(const struct port_config *config, struct device_id device)
{
	return config->disks_dir == NULL &&
	       sysfs_stack_matches(makedev(device.major, device.minor), is_suspended);
}

/* The file `inflight` has "READS WRITES". */
bool device_has_reads_in_flight(const struct port_config *config, struct device_id device)
{
	return config->disks_dir == NULL && attribute_is_set(makedev(device.major, device.minor), "inflight");
}

bool device_has_writes_in_flight(const struct port_config *config, struct device_id device)
{
	char counts[64];
	unsigned writes;

	return config->disks_dir == NULL &&
	       sysfs_read(makedev(device.major, device.minor), "inflight", counts, sizeof(counts)) &&
	       sscanf(counts, "%*u %u", &writes) == 1 && writes != 0;
}

void device_update_name(const struct port_config *config, struct device_id device,
			char name[TARGET_NAME_BYTES])
{
	char present[TARGET_NAME_BYTES];

	if (config->disks_dir == NULL &&
	    sysfs_read(makedev(device.major, device.minor), "dm/name", present, sizeof(present)))
		(void)snprintf(name, TARGET_NAME_BYTES, "%s", present);
}
