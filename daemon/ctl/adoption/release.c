/* SPDX-License-Identifier: GPL-2.0-or-later */
/* mirrorlogctl release: a leg becomes a plain disk with the mirror's data. The other disks are not changed. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "daemon/ctl/adoption/adopt.h"
#include "daemon/ctl/adoption/claim.h"
#include "daemon/ctl/disks/disk_faults.h"
#include "daemon/ctl/disks/guard.h"
#include "daemon/ctl/adoption/relocation.h"
#include "daemon/ctl/adoption/restoration.h"
#include "daemon/ctl/disks/slots.h"
#include "protocol/salvage.h"
#include "protocol/selection.h"

#define DATA_OFFSET_MIN (UINT64_C(1) << 20)

/* --- does the disk have the mirror's data? --- */

static bool is_in_sync(const struct found_mirror *mirror, const struct labelled_disk *leg)
{
	const struct superblock *current = &mirror->current->label;
	unsigned index = leg->label.self;
	struct disk_verdict verdict;

	FOR_DISKS (other, mirror->disks)
		if (superblocks_diverge(&other->label, &leg->label) &&
		    current->legs[index].state == LEG_GOOD && other->label.legs[index].state == LEG_OUT) {
			(void)complain("split brain: %s and %s were each used without the other. See SPLIT "
				       "BRAIN in mirrorlog(7)",
				       leg->path, other->path);
			return false;
		}
	if (mirror->legs[index] != leg || is_spare(leg) ||
	    !leg_set_has(superblock_kept(current, &current->proposal), index)) {
		(void)complain("%s is not a leg in sync of %s. Next: mirrorlogctl scan", leg->path,
			       current->name);
		return false;
	}
	if (!disk_faults_judge(mirror, leg, &verdict))
		return false;
	if (verdict.fault.kind != DISK_INTACT)
		(void)complain("%s: %s. See SNAPSHOTS in mirrorlog(7)", leg->path,
			       disk_fault_text(verdict.fault.kind));
	return verdict.fault.kind == DISK_INTACT &&
	       disk_fits(leg->path, &leg->traits, current, FIT_MEMBER, 0);
}

/* A leg does not know that it has failed. */
static bool others_are_visible(const struct found_mirror *mirror, const struct labelled_disk *leg)
{
	for (unsigned index = 0; index < LEGS; index++)
		if (mirror->legs[index] == NULL && mirror->current->label.legs[index].state != LEG_OUT) {
			(void)complain("leg %u is missing, and may have writes that %s lacks. To give those "
				       "up, add --force",
				       superblock_number_of(&mirror->current->label, index), leg->path);
			return false;
		}
	return true;
}

/* In the regions that are left to resync, programs have read the source. */
static bool equals_source(const struct labelled_disk *disk, const struct superblock *current, unsigned index)
{
	struct slots slots;

	if (index == current->source)
		return true;
	if (!slots_read(disk, &slots))
		return false;
	for (node_id_t node = 1; node <= current->slots; node++) {
		if (slots.nodes[node - 1].state != AREA_EMPTY && !slot_is_recovered(slots.nodes, node)) {
			(void)complain("%s has regions left to resync. Release leg %u, or first activate %s "
				       "and wait for it",
				       disk->path, superblock_number_of(current, current->source),
				       current->name);
			return false;
		}
	}
	return true;
}

/* --- the change --- */

/* Any other mirror is like one that was adopted with nothing but its head, and has grown since. */
static bool plan(const struct disk *disk, const struct superblock *current, struct transit *ret_transit)
{
	uint64_t copy_bytes = current->adopted_bytes != 0 ? current->adopted_bytes
							  : current->data_offset_bytes;

	if (adopt_is_untouched(disk, current, ret_transit)) {
		ret_transit->step = TRANSIT_RESTORING;
		return true;
	}
	if (current->data_offset_bytes < DATA_OFFSET_MIN || current->size_bytes < copy_bytes) {
		(void)
		    complain("%s is smaller than its metadata. Copy its data as under RESCUE in mirrorlog(7)",
			     current->name);
		return false;
	}
	*ret_transit = (struct transit){.mirror = current->mirror,
					.step = TRANSIT_RESTORING,
					.head_bytes = current->data_offset_bytes,
					.copy_bytes = copy_bytes,
					.next_bytes = copy_bytes,
					.end_bytes = current->size_bytes};
	memcpy(ret_transit->name, current->name, sizeof(ret_transit->name));
	return true;
}

/* The record keeps nodes from activating the mirror. It is withdrawn if one was faster, or if the move would fail. */
static bool begin(struct guard *guard, const struct restoration *restoration)
{
	const struct disk *disk = &guard->disks[0].disk;
	uint8_t *before = disk_buffer(BLOCK_BYTES), *expected = guard->disks[0].expected;
	struct transit recorded;
	bool good, is_recorded = false;

	memcpy(before, expected, BLOCK_BYTES);
	good = relocation_record(disk, &restoration->transit) && disk_read(disk, expected, BLOCK_BYTES, 0) &&
	       guard_confirm(guard);
	good = relocation_read(disk, &recorded, &is_recorded) && good;
	if (good && !is_recorded)
		(void)complain("%s was changed while this command ran. Next: mirrorlogctl scan", disk->path);
	good = good && is_recorded && restoration_rehearse(restoration);
	if (!good && is_recorded)
		(void)relocation_withdraw(disk, before);
	free(before);
	return good;
}

static bool finish(const struct restoration *restoration)
{
	if (!restoration_finish(restoration))
		return false;
	printf("%s no longer belongs to %s. Rescan it on the other nodes\n", restoration->disk->path,
	       restoration->transit.name);
	return true;
}

static bool move_data(struct guard *guard, const struct found_disks *found, const struct transit *transit)
{
	struct restoration restoration = {guard->arguments, found, &guard->disks[0].disk, *transit};

	restoration.transit.disk = *leg_uuid(guard->disks[0].found);
	return begin(guard, &restoration) && finish(&restoration);
}

static bool release_leg(const struct arguments *arguments, const struct found_disks *found, struct disk *disk)
{
	const char *name = arguments->words[0];
	const struct labelled_disk *leg = inventory_disk(found, disk->path);
	const struct found_mirror *mirror;
	struct transit transit;
	struct guard guard;
	bool good;

	if (leg == NULL || !is_leg(leg) || !inventory_selects(found, leg, name)) {
		if (inventory_is_supported(found, name))
			(void)complain("%s has no superblock of the mirror %s. Next: mirrorlogctl scan",
				       disk->path, name);
		return false;
	}
	mirror = inventory_mirror(found, inventory_mirror_of(found, leg)->uuid);
	if (mirror == NULL)
		return false;
	good = guard_begin(&guard, arguments, mirror, leg) && is_in_sync(mirror, leg) &&
	       (arguments->force || (others_are_visible(mirror, leg) &&
				     equals_source(leg, &mirror->current->label, leg->label.self))) &&
	       guard_excludes_late_writes(&guard) &&
	       plan(&guard.disks[0].disk, &mirror->current->label, &transit) &&
	       move_data(&guard, found, &transit);
	guard_end(&guard);
	if (good && mirror->disks.count > 1)
		printf("Its other disks are unchanged. When they are no longer needed: mirrorlogctl destroy "
		       "%s\n",
		       mirror->word);
	return good;
}

/* The search gives up on a disk that has a bad sector where its superblocks were. */
static bool was_interrupted(const struct labelled_disk *leg, struct disk *disk)
{
	struct transit transit;
	bool is_recorded;

	if (leg == NULL || !error_is_unreadable(leg->error))
		return is_in_transit(leg);
	return claim_disk(disk, CLAIM_NOTHING) && relocation_read(disk, &transit, &is_recorded) &&
	       is_recorded;
}

static bool resume(const struct arguments *arguments, const struct found_disks *found, struct disk *disk)
{
	char uuid[UUID_TEXT_BYTES];
	struct transit transit;
	bool is_recorded;

	if (!claim_disk(disk, CLAIM_WRITING) || !relocation_read(disk, &transit, &is_recorded))
		return false;
	if (!is_recorded) {
		(void)complain("%s was changed while this command ran. Next: mirrorlogctl scan", disk->path);
		return false;
	}
	uuid_format(&transit.mirror, uuid);
	if (strcmp(arguments->words[0], transit.name) != 0 && strcmp(arguments->words[0], uuid) != 0) {
		(void)complain("%s belongs to %s, not to %s", disk->path, transit.name, arguments->words[0]);
		return false;
	}
	return relocation_is_undisturbed(disk, &transit) &&
	       finish(&(struct restoration){arguments, found, disk, transit});
}

enum exit_status command_release(const struct arguments *arguments)
{
	const struct labelled_disk *leg;
	struct found_disks found;
	struct disk disk;
	bool good;

	if (!disk_look(&disk, arguments->words[1], arguments->disks_dir != NULL) ||
	    !inventory_take(arguments, &found))
		return STATUS_FAILED;
	leg = inventory_disk(&found, disk.path);
	good = was_interrupted(leg, &disk) ? resume(arguments, &found, &disk)
					   : release_leg(arguments, &found, &disk);
	disk_close(&disk);
	inventory_free(&found);
	return good ? STATUS_GOOD : STATUS_FAILED;
}
