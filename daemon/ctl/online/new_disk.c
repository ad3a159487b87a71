/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/ctl/online/new_disk.h"

#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#include "daemon/ctl/disks/other_nodes.h"
#include "daemon/ctl/disks/reuse.h"
#include "daemon/ctl/disks/shared_device.h"
#include "daemon/ctl/online/last_copy.h"
#include "daemon/ctl/online/set.h"

/* Two legs on one disk would be lost together. A label tells it where two paths lead to the disk. */
static bool is_another_disk(const struct arguments *arguments, const struct found_disks *found,
			    const struct disk *disk, const struct leg *leg)
{
	const struct labelled_disk *labelled = inventory_disk(found, disk->path);
	struct disk other;
	bool another = disk_look(&other, leg->in_use->path, arguments->disks_dir != NULL) &&
		       !disks_are_one(disk, &other);

	disk_close(&other);
	another = another && !leg_has_uuid(labelled, &leg->disk);
	if (!another)
		(void)complain("%s and the %s leg, %s, are one disk", disk->path, leg_state_name(leg->state),
			       leg->in_use->path);
	else
		shared_device_warn(disk->path, leg->in_use->path);
	return another;
}

/* The disk of a failed leg may be rebuilt as that leg, or become a spare. Any other use is more likely a mistake. */
static bool is_no_other_leg(const struct arguments *arguments, const struct found_disks *found,
			    const struct placement *placement, const struct disk *disk)
{
	const struct legs *legs = placement->legs;
	const char *name = arguments->words[0];

	for (const struct leg *leg = legs->items; leg < legs->items + legs->count; leg++) {
		if (leg->number == placement->leg)
			continue;
		if (leg->in_use != NULL && !is_another_disk(arguments, found, disk, leg))
			return false;
		if (placement->leg == NO_LEG || !leg_has_uuid(inventory_disk(found, disk->path), &leg->disk))
			continue;
		if (leg->state == LEG_OUT)
			(void)complain("%s is the disk of leg %u. Next: mirrorlogctl re-add %s %s, or first: "
				       "mirrorlogctl remove %s %s",
				       disk->path, leg->number, name, leg->word.text, name, leg->word.text);
		else
			(void)complain("%s is the disk of leg %u, or a copy of it", disk->path, leg->number);
		return false;
	}
	return true;
}

bool new_disk_is_unused(const struct labelled_disk *disk, const struct superblock *mirror)
{
	return is_leg(disk) && uuid_equal(&disk->label.mirror, &mirror->mirror) &&
	       superblock_is_of_new_disk(&disk->label) && !superblock_has_disk(mirror, leg_uuid(disk)) &&
	       !(mirror->proposal.wanted && uuid_equal(leg_uuid(disk), &mirror->proposal.disk));
}

/* A spare gets another superblock when it is used, so any index will do for it. LEGS if the legs have changed since the search. */
static unsigned index_for(const struct placement *placement)
{
	const struct superblock *mirror = &placement->good->label;

	if (placement->leg == NO_LEG)
		return leg_set_first(mirror->listed & ~leg_bit(mirror->self));
	if (leg_set_count(mirror->listed) != placement->legs->count ||
	    superblock_leg_of(mirror, placement->leg) == mirror->self)
		return LEGS;
	return superblock_leg_of(mirror, placement->leg);
}

/* The last step before any write. It says what was lost, because the leg change can still fail. */
static bool clear(const struct arguments *arguments, struct disk *disk, const struct superblock *label,
		  bool is_unused)
{
	if (!is_unused && !other_nodes_agree(disk, other_nodes_ask(arguments, disk, &label->mirror)))
		return false;
	if (!is_unused && disk->content[0] != '\0')
		printf("wiping %s, which holds %s\n", shown_path(disk->path).text, disk->content);
	return disk_wipe(disk);
}

bool new_disk_prepare(const struct arguments *arguments, const struct found_disks *found,
		      const struct placement *placement, const char *path, struct uuid *ret_uuid)
{
	const struct labelled_disk *before = inventory_disk(found, path), *good = placement->good;
	bool retry = new_disk_is_unused(before, &good->label), prepared;
	const struct legs *legs = placement->legs;
	const struct uuid uuid = random_uuid();
	unsigned index = index_for(placement);
	struct superblock label;
	struct disk disk;

	if (index == LEGS) {
		(void)complain("the legs of %s have just changed. Check the numbers, and repeat the command",
			       arguments->words[0]);
		return false;
	}
	for (const struct leg *leg = legs->items; leg < legs->items + legs->count; leg++) {
		bool becomes_spare = placement->leg == NO_LEG && leg->state == LEG_OUT &&
				     leg_has_uuid(before, &leg->disk);

		if ((leg->number == placement->leg || becomes_spare) &&
		    !last_copy_lets_go(arguments, found, legs, leg))
			return false;
	}
	label = superblock_for_new_disk(&good->label, index, &uuid, (uint64_t)time(NULL));
	prepared = disk_look(&disk, path, arguments->disks_dir != NULL) &&
		   is_no_other_leg(arguments, found, placement, &disk) &&
		   (retry || reuse_is_no_spare(found, path)) && disk_claim(&disk) &&
		   (!retry || metadata_is_unchanged(&disk, before)) &&
		   disk_may_go(&disk, arguments->wipe || (retry && !disk.reused)) &&
		   reuse_is_free(found, disk.path) &&
		   reuse_is_no_leg(found, disk.path, inventory_mirror_of(found, good)) &&
		   disk_fits(disk.path, &disk.traits, &good->label, FIT_NEW, good->traits.sector_bytes) &&
		   legs_fencing_covers(placement->legs, placement->leg, disk.path) &&
		   clear(arguments, &disk, &label, retry && !disk.reused);
	disk.has_signature = true;
	label.upkeep.is_spare = placement->leg == NO_LEG || (retry && is_spare(before));
	/* The old superblock of an unused disk is overwritten in place, so that a spare has one at all times. */
	prepared = prepared && (retry || metadata_clear_label(&disk)) &&
		   metadata_clear_slots(&disk, &label) && metadata_reset_label(&disk, &label, NULL);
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
		if (status != STATUS_GOOD && !is_spare(inventory_disk(found, path)) && disk_claim(&disk) &&
		    has_superblock_of(&disk, uuid))
			(void)metadata_clear_label(&disk);
	}
	disk_close(&disk);
	return status;
}

enum exit_status new_disk_build(const struct arguments *arguments, const struct labelled_disk *before,
				const struct placement *placement, const struct uuid *uuid)
{
	enum exit_status status = leg_build(arguments, placement->legs, placement->leg, uuid,
					    placement->replaces);

	if (status == STATUS_GOOD && is_spare(before))
		set_count_spare(arguments, before->label.name, false);
	return status;
}
