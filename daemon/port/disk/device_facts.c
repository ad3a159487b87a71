/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/port/disk/device_facts.h"

#include <assert.h>
#include <ctype.h>
#include <inttypes.h>
#include <linux/dm-ioctl.h>
#include <stdio.h>
#include <string.h>
#include <sys/sysmacros.h>

#include "common/printable.h"
#include "daemon/port/system/block_device.h"
#include "daemon/port/system/dm_status.h"
#include "daemon/port/system/multipath_map.h"
#include "daemon/port/system/sysfs.h"

/* The device-mapper UUID of an LVM volume is the prefix, the IDs of its group and of itself, and possibly "-LAYER". */
#define LVM_PREFIX    "LVM-"
#define LVM_ID_LENGTH ((size_t)32)

/* Each NAA or EUI identifier begins with the hexadecimal digits of its vendor, and a UUID with more than these. */
#define VENDOR_DIGITS 6

/* Set in a `disk` that is the hash of a WWID, and clear in one that is a device number. */
#define DISK_BY_WWID (UINT64_C(1) << 63)

static bool has_prefix(const char *text, const char *prefix)
{
	return strncmp(text, prefix, strlen(prefix)) == 0;
}

/* --- WWIDs --- */

/* True for the types of WWID that are meant to be unique. The kernel prefers the UUID of an NVMe namespace to its EUI. */
static bool is_unique(const char *wwid)
{
	return (has_prefix(wwid, "naa.") || has_prefix(wwid, "eui.") || has_prefix(wwid, "uuid.")) &&
	       strspn(strchr(wwid, '.') + 1, "0123456789abcdefABCDEF") >= VENDOR_DIGITS;
}

/*
 * Translate the UUID of a multipath map, or of a partition that kpartx has made of one, to the spelling of sysfs_wwid(). For a
 * SCSI disk, multipath has the designator's type in place of the prefix: 3 for "naa." and 2 for "eui.". Returns false for any
 * other UUID, and for a WWID of another type.
 */
static bool wwid_from_uuid(const char *uuid, char ret_wwid[WWID_BYTES])
{
	char partition[16] = "";
	const char *id, *prefix;
	int length = 0;

	(void)sscanf(uuid, "part%15[0-9]-%n", partition, &length);
	if (!multipath_is_map_uuid(uuid + length))
		return false;
	id = strchr(uuid + length, '-') + 1;
	prefix = id[0] == '3' ? "naa." : id[0] == '2' ? "eui." : "";
	(void)snprintf(ret_wwid, WWID_BYTES, "%s%s%s%s", prefix, prefix[0] == '\0' ? id : id + 1,
		       length > 0 ? "-part" : "", partition);
	return is_unique(ret_wwid);
}

/* The WWID of any type, or an empty string. The UUID comes first, because a map that has lost all paths still has it. */
static void read_wwid(dev_t device, const char *uuid, char ret_wwid[WWID_BYTES])
{
	if (!wwid_from_uuid(uuid, ret_wwid))
		sysfs_wwid(device, ret_wwid);
	if (is_unique(ret_wwid))
		for (char *at = ret_wwid; *at != '\0'; at++)
			*at = (char)tolower((unsigned char)*at);
}

/* --- LVM volumes --- */

static bool is_volume(const char *uuid)
{
	return has_prefix(uuid, LVM_PREFIX) && strcspn(uuid + strlen(LVM_PREFIX), "-") == 2 * LVM_ID_LENGTH;
}

struct uuid_search {
	char uuid[DM_UUID_LEN];
	bool is_found;
};

static void match_uuid(void *context, dev_t device)
{
	struct uuid_search *search = context;
	char uuid[DM_UUID_LEN];

	if (sysfs_read(device, "dm/uuid", uuid, sizeof(uuid)) && strcmp(uuid, search->uuid) == 0)
		search->is_found = true;
}

/*
 * The layers of a volume share its ID, so the suffix is part of the name. But newer versions of LVM also append "-real" to a
 * mirror's images and log for as long as they are hidden. That suffix therefore counts only if the volume lies on top of it.
 */
static device_identity_t volume_identity(dev_t device, const char *uuid, uint64_t offset_sectors)
{
	const size_t name_at = strlen(LVM_PREFIX) + LVM_ID_LENGTH, suffix_at = name_at + LVM_ID_LENGTH;
	struct uuid_search plain = {.is_found = false};

	if (strcmp(uuid + suffix_at, "-real") != 0)
		return device_identity(IDENTITY_VOLUME, uuid + name_at, offset_sectors);
	memcpy(plain.uuid, uuid, suffix_at);
	sysfs_visit(device, "holders", match_uuid, &plain);
	return device_identity(IDENTITY_VOLUME, (plain.is_found ? uuid : plain.uuid) + name_at,
			       offset_sectors);
}

static void set_name(struct external_device *facts, const char *name)
{
	(void)printable(name, facts->name, sizeof(facts->name));
}

static void read_identity(dev_t device, const char *uuid, uint64_t offset_sectors,
			  struct external_device *facts)
{
	char wwid[WWID_BYTES];

	if (is_volume(uuid)) {
		facts->identity = volume_identity(device, uuid, offset_sectors);
		set_name(facts, uuid);
		return;
	}
	read_wwid(device, uuid, wwid);
	if (!is_unique(wwid))
		return;
	facts->identity = device_identity(IDENTITY_WWID, wwid, offset_sectors);
	set_name(facts, wwid);
}

/* --- the position on a disk --- */

/* If the device is a partition or a plain linear mapping, replace it with the device below, and add its start there. */
static bool step_down(dev_t *device, uint64_t *sector)
{
	char uuid[DM_UUID_LEN], line[64];
	dev_t whole = sysfs_whole_disk(*device);
	unsigned major, minor;
	uint64_t start;

	if (whole != *device) {
		if (!sysfs_read_number(*device, "start", &start))
			return false;
		*device = whole;
		*sector += start;
		return true;
	}
	/* LVM moves and reuses extents while a volume is open, so the position of a volume would not stay true. */
	(void)sysfs_read(*device, "dm/uuid", uuid, sizeof(uuid));
	if (is_volume(uuid) || multipath_is_map_uuid(uuid) ||
	    !sysfs_read(*device, "dm/name", line, sizeof(line)) ||
	    !dm_read_sole_target(*device, "linear", line, sizeof(line)) ||
	    sscanf(line, "%u:%u %" SCNu64, &major, &minor, &start) != 3)
		return false;
	*device = makedev(major, minor);
	*sector += start;
	return true;
}

static uint64_t disk_by_number(dev_t device)
{
	return ((uint64_t)major(device) << 32 | minor(device)) + 1;
}

static void find_disk(dev_t device, struct external_device *facts)
{
	char uuid[DM_UUID_LEN], wwid[WWID_BYTES];
	unsigned depth = 0;

	while (depth < STACK_DEPTH_MAX && step_down(&device, &facts->start_sector))
		depth++;
	(void)sysfs_read(device, "dm/uuid", uuid, sizeof(uuid));
	read_wwid(device, uuid, wwid);
	facts->disk_number = disk_by_number(device);
	facts->disk = wwid[0] == '\0' ? facts->disk_number
				      : device_identity(IDENTITY_WWID, wwid, 0) | DISK_BY_WWID;
	if (facts->name[0] == '\0')
		set_name(facts, wwid);
}

struct external_device device_facts(const struct port_config *config, struct target_leg place, int fd,
				    const char *log_uuid)
{
	const dev_t device = makedev(place.device.major, place.device.minor);
	struct external_device facts = {.start_sector = place.offset_sectors};
	char uuid[DM_UUID_LEN];
	uint64_t size_bytes;
	uint32_t block_bytes;

	if (fd < 0 && (config->disks_dir != NULL || !sysfs_read(device, "dev", uuid, sizeof(uuid))))
		return (struct external_device){0};
	if (fd >= 0 && block_device_geometry(fd, &size_bytes, &block_bytes) == 0) {
		facts.size_sectors = size_bytes / 512;
		facts.is_read_only = block_device_is_read_only(fd);
	}
	if (config->disks_dir != NULL) {
		facts.disk = facts.disk_number = disk_by_number(device);
		return facts;
	}
	(void)sysfs_read(device, "dm/uuid", uuid, sizeof(uuid));
	read_identity(device, uuid, place.offset_sectors, &facts);
	facts.is_volume_of_log = log_uuid != NULL && has_prefix(uuid, LVM_PREFIX) &&
				 strcmp(uuid, log_uuid) == 0;
	find_disk(device, &facts);
	return facts;
}

void device_facts_drop_duplicates(struct external_device *devices, unsigned count)
{
	bool is_duplicate[TARGET_LEGS_MAX + 1] = {false};

	assert(count <= TARGET_LEGS_MAX + 1);
	for (unsigned i = 0; i < count; i++)
		for (unsigned other = 0; other < count; other++)
			is_duplicate[i] |= devices[i].identity == devices[other].identity &&
					   devices[i].disk != devices[other].disk;
	for (unsigned i = 0; i < count; i++)
		if (is_duplicate[i])
			devices[i].identity = 0;
}
