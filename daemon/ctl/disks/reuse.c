/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/ctl/disks/reuse.h"

#include <sys/stat.h>
#include <sys/sysmacros.h>

#include "common/shell_word.h"
#include "daemon/ctl/disks/slots.h"
#include "daemon/port/system/sysfs.h"

/* Only another leg records that a disk has failed. Without it, the slots on this disk may be outdated. */
static bool may_be_outdated(const struct found_mirror *mirror, const struct labelled_disk *disk)
{
	for (unsigned leg = 0; leg < LEGS; leg++)
		if (leg != disk->label.self && mirror->legs[leg] != NULL)
			return false;
	return true;
}

static void complain_of_use(const struct found_mirror *owner, const struct labelled_disk *disk,
			    const char *nodes)
{
	const char *mirror = owner->word;
	char name[DISK_NAME_BYTES];

	if (may_be_outdated(owner, disk))
		(void)complain(
		    "%s records that %s is active on node%s. Its other %s missing, so this may be "
		    "outdated. Next, there: mirrorlogctl status. If %s is listed: mirrorlogctl deactivate "
		    "%s. "
		    "If no node has it and nobody needs its data, here: dd if=/dev/zero of=%s bs=1M count=1 "
		    "conv=fsync",
		    disk_name_text(name_of_disk(disk), name), mirror, nodes,
		    leg_set_count(disk->label.listed) > LEGS_MIN ? "legs are" : "leg is", mirror, mirror,
		    shell_word(disk->path, "DISK").text);
	else
		(void)complain("%s is active on node%s. Next, there: mirrorlogctl deactivate %s. If such a "
			       "node is dead, first activate %s on another",
			       mirror, nodes, mirror, mirror);
}

/* True for a disk and its own partition, and for a device on top of the disk. */
static bool shares_sectors(const struct labelled_disk *disk, const char *path)
{
	dev_t number = makedev(disk->major, disk->minor);
	struct stat info;

	if (stat(path, &info) != 0 || !S_ISBLK(info.st_mode))
		return false;
	return sysfs_whole_disk(number) == info.st_rdev || sysfs_whole_disk(info.st_rdev) == number ||
	       sysfs_holder(number) == info.st_rdev;
}

static bool is_unused(const struct found_mirror *mirror, const struct labelled_disk *disk)
{
	struct slot_users users;

	if (!slots_find_users(mirror, disk, &users))
		return false;
	if (users.text[0] != '\0')
		complain_of_use(mirror, disk, users.text);
	return users.text[0] == '\0';
}

/* The slots of a mirror in a newer format cannot show whether it is in use. */
bool reuse_is_free(const struct found_disks *found, const char *path)
{
	const struct labelled_disk *same = inventory_disk(found, path);
	char uuid[UUID_TEXT_BYTES];

	FOR_DISKS (disk, found->others) {
		uuid_format(&disk->label.mirror, uuid);
		if (disk->verdict == SUPERBLOCK_NEWER && (disk == same || shares_sectors(disk, path)) &&
		    !inventory_is_supported(found, uuid))
			return false;
	}
	FOR_FOUND_MIRRORS (mirror, found)
		FOR_DISKS (disk, mirror->disks)
			if ((disk == same || shares_sectors(disk, path)) &&
			    !(inventory_is_supported(found, mirror->uuid) && is_unused(mirror, disk)))
				return false;
	return true;
}

bool reuse_is_no_leg(const struct found_disks *found, const char *path, const struct found_mirror *except)
{
	const struct labelled_disk *same = inventory_disk(found, path);

	FOR_FOUND_MIRRORS (mirror, found)
		FOR_DISKS (disk, mirror->disks) {
			if (mirror == except || (disk != same && !shares_sectors(disk, path)) ||
			    inventory_role(mirror, disk) == ROLE_FORMER)
				continue;
			if (inventory_role(mirror, disk) == ROLE_MEMBER)
				(void)complain("%s is a leg of the mirror %s. If that mirror is no longer "
					       "needed, first: mirrorlogctl destroy %s",
					       disk->path, mirror->word, mirror->word);
			else
				(void)complain("%s belongs to the mirror %s. If that disk is no longer "
					       "needed there, first: mirrorlogctl erase %s %s",
					       disk->path, mirror->word, mirror->word,
					       shell_word(disk->path, "DISK").text);
			return false;
		}
	return true;
}

bool reuse_is_no_spare(const struct found_disks *found, const char *path)
{
	const struct labelled_disk *disk = inventory_disk(found, path);
	const struct found_mirror *mirror = inventory_mirror_of(found, disk);

	if (mirror == NULL || inventory_role(mirror, disk) != ROLE_SPARE)
		return true;
	(void)complain("%s is a spare of %s. First: mirrorlogctl spare remove %s %s", path, disk->label.name,
		       mirror->word, shell_word(path, "DISK").text);
	return false;
}
