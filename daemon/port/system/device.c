/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/port/system/device.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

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

/* --- sysfs --- */

/* Returns the device's directory, or -1. */
static int sysfs_open(const struct port_config *config, struct device_id device)
{
	char path[64];

	if (config->disks_dir != NULL)
		return -1;
	(void)snprintf(path, sizeof(path), "/sys/dev/block/%u:%u", device.major, device.minor);
	return open(path, O_PATH | O_DIRECTORY | O_CLOEXEC);
}

/* True if the attribute begins with a number other than 0. */
static bool attribute_is_set(int dir_fd, const char *attribute)
{
	int fd = openat(dir_fd, attribute, O_RDONLY | O_CLOEXEC);
	char text[64] = "";
	ssize_t size;

	if (fd < 0)
		return false;
	size = read(fd, text, sizeof(text) - 1);
	close(fd);
	return size > 0 && strtoull(text, NULL, 10) != 0;
}

static bool device_attribute_is_set(const struct port_config *config, struct device_id device,
				    const char *attribute)
{
	int dir_fd = sysfs_open(config, device);
	bool set;

	if (dir_fd < 0)
		return false;
	set = attribute_is_set(dir_fd, attribute);
	close(dir_fd);
	return set;
}

bool device_is_suspended(const struct port_config *config, struct device_id device)
{
	return device_attribute_is_set(config, device, "dm/suspended");
}

bool device_has_reads_in_flight(const struct port_config *config, struct device_id device)
{
	return device_attribute_is_set(config, device, "inflight"); /* "READS WRITES" */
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

/* Takes over `dir_fd`, which may be -1. */
static bool stack_is_suspended(int dir_fd, unsigned depth)
{
	const struct dirent *entry;
	bool suspended;
	int slaves_fd;
	DIR *slaves;

	if (dir_fd < 0)
		return false;
	suspended = attribute_is_set(dir_fd, "dm/suspended");
	slaves_fd = openat(dir_fd, "slaves", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	close(dir_fd);
	if (slaves_fd < 0)
		return suspended;
	slaves = fdopendir(slaves_fd);
	if (slaves == NULL)
		abort(); /* out of memory, as in port_alloc() */
	while (!suspended && depth < STACK_DEPTH_MAX && (entry = readdir(slaves)) != NULL)
		if (entry->d_name[0] != '.')
			suspended = stack_is_suspended(openat(slaves_fd, entry->d_name,
							      O_PATH | O_DIRECTORY | O_CLOEXEC),
						       depth + 1);
	closedir(slaves);
	return suspended;
}

bool device_stack_is_suspended(const struct port_config *config, struct device_id device)
{
	return stack_is_suspended(sysfs_open(config, device), 0);
}
