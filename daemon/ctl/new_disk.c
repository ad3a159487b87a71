/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/ctl/new_disk.h"

#include <stdlib.h>
#include <sys/sysmacros.h>

#include "common/shell_word.h"
#include "daemon/ctl/scsi_fencing.h"
#include "daemon/ctl/set.h"
#include "daemon/port/disk/holders.h"

/* Two legs on one disk would be lost together. A label tells it where two paths lead to the disk. */
static bool is_another_disk(const struct arguments *arguments, const struct found_disks *found,
			    const struct disk *disk, const struct labelled_disk *good)
{
	const struct labelled_disk *labelled = metadata_disk(found, disk->path);
	struct disk other;
	bool another = disk_look(&other, good->path, arguments->disks_dir != NULL) &&
		       !disks_are_one(disk, &other);

	disk_close(&other);
	if (labelled != NULL && is_leg(labelled))
		another = another && !uuid_equal(leg_uuid(labelled), leg_uuid(good));
	if (!another)
		(void)complain("%s and the good leg, %s, are one disk", disk->path, good->path);
	return another;
}

/* Devices on top of the mirror count on the write cache that they found. */
static bool would_be_flushed(const struct disk *disk, const struct labelled_disk *good, const char *name)
{
	/* If the good leg has a cache too, this disk makes nothing worse, and the daemon warns. */
	if (!has_write_cache(makedev(good->major, good->minor)) &&
	    leg_would_miss_flushes(disk->number, name)) {
		(void)complain(
		    "%s has a write cache, and the devices on top of %s would never flush it. Turn it "
		    "off, as with: sdparm --clear WCE --save %s",
		    disk->path, name, shell_word(disk->path, "DISK").text);
		return false;
	}
	return true;
}

bool new_disk_is_unused(const struct labelled_disk *disk, const struct superblock *mirror)
{
	return disk != NULL && is_leg(disk) && uuid_equal(&disk->label.mirror, &mirror->mirror) &&
	       disk->label.generation == 1 && disk->label.legs[disk->label.self].state == LEG_BUILDING &&
	       !uuid_equal(leg_uuid(disk), &mirror->legs[disk->label.self].disk) &&
	       !(mirror->proposal.wanted && uuid_equal(leg_uuid(disk), &mirror->proposal.disk));
}

bool new_disk_prepare(const struct arguments *arguments, const struct found_disks *found,
		      const struct labelled_disk *good, const char *path, bool as_spare,
		      struct uuid *ret_uuid)
{
	const struct labelled_disk *before = metadata_disk(found, path);
	bool retry = new_disk_is_unused(before, &good->label);
	const struct uuid uuid = random_uuid();
	struct superblock label = leg_joining_label(&good->label, 1, 1 - good->label.self, &uuid);
	struct disk disk;
	bool prepared = disk_look(&disk, path, arguments->disks_dir != NULL) &&
			is_another_disk(arguments, found, &disk, good) &&
			(retry || metadata_disk_is_no_spare(found, path)) && disk_claim(&disk) &&
			(!retry || metadata_is_unchanged(&disk, before)) &&
			disk_may_go(&disk, arguments->wipe || (retry && !disk.reused)) &&
			metadata_disk_is_free(found, disk.path) &&
			disk_fits(disk.path, &disk.traits, &good->label, FIT_NEW,
				  good->traits.sector_bytes) &&
			would_be_flushed(&disk, good, good->label.name) &&
			scsi_fencing_covers(disk.path, good->path) && disk_wipe(&disk);

	/* mirrorlogctl of release 0.2 takes the signature for foreign data, so its mirrors stay without one. */
	disk.has_signature = good->has_signature;
	label.upkeep.is_spare = as_spare || (retry && is_spare(before));
	/* The old superblock of an unused disk is overwritten in place, so that a spare has one at all times. */
	prepared = prepared && (retry || metadata_clear_label(&disk)) &&
		   metadata_clear_areas(&disk, &label) && metadata_reset_label(&disk, &label, NULL);
	if (prepared && fit_tail_is_clear(&label, good->traits.size_bytes) &&
	    !fit_tail_is_clear(&label, disk.traits.size_bytes))
		(void)complain("warning: %s: " FIT_TAIL_WARNING, path);
	if (prepared)
		disk_warn_of_queueing(&disk);
	disk_close(&disk);
	*ret_uuid = uuid;
	return prepared;
}

static bool has_superblock_of(const struct disk *disk, const struct uuid *uuid)
{
	uint8_t *bytes = disk_buffer(SUPERBLOCK_AREA_BYTES);
	struct superblock label;
	bool has = disk_read(disk, bytes, SUPERBLOCK_AREA_BYTES, 0) &&
		   superblock_decode(bytes, &label) == SUPERBLOCK_GOOD &&
		   uuid_equal(&label.legs[label.self].disk, uuid);

	free(bytes);
	return has;
}

enum exit_status new_disk_check(const struct arguments *arguments, const struct found_disks *found,
				const char *path, const struct uuid *uuid)
{
	enum exit_status status = STATUS_FAILED;
	struct disk disk;

	if (disk_look(&disk, path, arguments->disks_dir != NULL)) {
		status = leg_check_visibility(arguments, (struct disk_name){disk.path, disk.wwid}, uuid);
		if (status != STATUS_GOOD && !is_spare(metadata_disk(found, path)) && disk_claim(&disk) &&
		    has_superblock_of(&disk, uuid))
			(void)metadata_clear_label(&disk);
	}
	disk_close(&disk);
	return status;
}

enum exit_status new_disk_build(const struct arguments *arguments, const struct labelled_disk *before,
				unsigned leg, const struct uuid *uuid)
{
	enum exit_status status = leg_build(arguments, leg, uuid);

	if (status == STATUS_GOOD && is_spare(before))
		set_count_spare(arguments, before->label.name, false);
	return status;
}
