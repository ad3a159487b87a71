/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/ctl/client/device.h"

#include <fcntl.h>
#include <glob.h>
#include <limits.h>
#include <linux/dm-ioctl.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/shell_word.h"
#include "daemon/ctl/client/members.h"
#include "daemon/ctl/client/name.h"
#include "daemon/port/system/sysfs.h"

/* udev opens a device for a moment after each change. */
constexpr unsigned OPEN_TRIES = 10;
constexpr int OPEN_PAUSE_MS = 100;

dev_t mirror_device(struct json_object *mirror)
{
	char path[PATH_MAX], wanted[NAME_BYTES], uuid[NAME_BYTES];
	struct stat info;

	(void)snprintf(path, sizeof(path), "/dev/mapper/%s", member_text(mirror, "name"));
	(void)snprintf(wanted, sizeof(wanted), DEVICE_UUID_PREFIX "%s", member_text(mirror, "uuid"));
	return stat(path, &info) == 0 && S_ISBLK(info.st_mode) &&
		       sysfs_read(info.st_rdev, "dm/uuid", uuid, sizeof(uuid)) && strcmp(uuid, wanted) == 0
		   ? info.st_rdev
		   : 0;
}

uint64_t device_size_bytes(dev_t device)
{
	uint64_t sectors;

	return sysfs_read_number(device, "size", &sectors) ? sectors * SECTOR_BYTES : 0;
}

bool device_may_be_open(dev_t device)
{
	int control = open("/dev/mapper/control", O_RDWR | O_CLOEXEC);
	bool is_open = true;

	for (unsigned tries = 0; control >= 0 && is_open && tries < OPEN_TRIES; tries++) {
		struct dm_ioctl request = {.version = {DM_VERSION_MAJOR},
					   .data_size = sizeof(request),
					   .dev = device};

		(void)poll(NULL, 0, tries == 0 ? 0 : OPEN_PAUSE_MS);
		is_open = ioctl(control, DM_DEV_STATUS, &request) != 0 || request.open_count != 0;
	}
	if (control >= 0)
		close(control);
	return is_open;
}

/* A standby has no NAME, but it has NAME:logged, whose UUID has the mirror's twice without hyphens. */
bool mirror_has_devices(const char *name)
{
	char top[NAME_BYTES], logged[2 * NAME_BYTES], text[UUID_TEXT_BYTES], digits[UUID_TEXT_BYTES] = "";
	struct uuid uuid;

	if (!uuid_from_text(name, &uuid)) {
		(void)snprintf(logged, sizeof(logged), "%s:logged", name);
		return sysfs_any_reads("/sys/block/dm-*/dm/name", name) ||
		       sysfs_any_reads("/sys/block/dm-*/dm/name", logged);
	}
	uuid_format(&uuid, text);
	for (size_t from = 0, to = 0; text[from] != '\0'; from++)
		if (text[from] != '-')
			digits[to++] = text[from];
	(void)snprintf(top, sizeof(top), DEVICE_UUID_PREFIX "%s", text);
	(void)snprintf(logged, sizeof(logged), "LVM-%s%s-logged", digits, digits);
	return sysfs_any_reads("/sys/block/dm-*/dm/uuid", top) ||
	       sysfs_any_reads("/sys/block/dm-*/dm/uuid", logged);
}

/* --- who uses it --- */

/* `path` is below /proc/PID. Returns the PID. */
static long read_process(const char *path, char ret_name[NAME_BYTES])
{
	long pid = strtol(path + strlen("/proc/"), NULL, 10);
	char file[PATH_MAX];

	(void)snprintf(file, sizeof(file), "/proc/%ld/comm", pid);
	(void)sysfs_read_path(file, ret_name, NAME_BYTES);
	return pid;
}

static bool describe_mount(const char *mountinfo, dev_t device, char ret_text[DEVICE_USER_BYTES])
{
	char where[PATH_MAX], name[NAME_BYTES];
	long pid;

	if (!sysfs_find_mount(mountinfo, device, where))
		return false;
	pid = read_process(mountinfo, name);
	(void)snprintf(ret_text, DEVICE_USER_BYTES,
		       "is mounted on %.256s in the mount namespace of process %ld (%s), which may be a "
		       "container. Stop that "
		       "process, or: nsenter --target %ld --mount umount %.256s",
		       where, pid, name, pid, shell_word(where, "DIRECTORY").text);
	return true;
}

/* Only links to /dev are followed, because stat(2) can hang on another file system. */
static bool describe_descriptor(const char *link, dev_t device, char ret_text[DEVICE_USER_BYTES])
{
	char start[sizeof("/dev/")] = "", name[NAME_BYTES];
	struct stat info;
	long pid;

	if (readlink(link, start, sizeof(start) - 1) < 0 || strcmp(start, "/dev/") != 0 ||
	    stat(link, &info) != 0 || !S_ISBLK(info.st_mode) || info.st_rdev != device)
		return false;
	pid = read_process(link, name);
	(void)snprintf(ret_text, DEVICE_USER_BYTES, "is open in process %ld (%s)", pid, name);
	return true;
}

static bool describe_first(const char *pattern, typeof(describe_mount) *describe, dev_t device,
			   char ret_text[DEVICE_USER_BYTES])
{
	bool is_found = false;
	glob_t paths;

	if (glob(pattern, GLOB_NOSORT, NULL, &paths) != 0)
		return false;
	for (size_t i = 0; i < paths.gl_pathc && !is_found; i++)
		is_found = describe(paths.gl_pathv[i], device, ret_text);
	globfree(&paths);
	return is_found;
}

const char *device_describe_user(dev_t device, char ret_text[DEVICE_USER_BYTES])
{
	if (sysfs_user(device, ret_text, DEVICE_USER_BYTES) ||
	    describe_first("/proc/[0-9]*/mountinfo", describe_mount, device, ret_text) ||
	    describe_first("/proc/[0-9]*/fd/*", describe_descriptor, device, ret_text))
		return ret_text;
	return "has a user that no process shows, such as a loop device, a lazy unmount, or a mount in "
	       "another mount namespace";
}
