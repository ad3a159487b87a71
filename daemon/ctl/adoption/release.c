/* SPDX-License-Identifier: GPL-2.0-or-later */
/* mirrorlogctl release: a leg becomes a plain disk with the mirror's data. The other disks are not changed. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "daemon/ctl/adoption/adopt.h"
#include "daemon/ctl/disks/disk_faults.h"
#include "daemon/ctl/disks/inactive.h"
#include "daemon/ctl/adoption/relocation.h"
#include "protocol/selection.h"

#define DATA_OFFSET_MIN (UINT64_C(1) << 20)

/* --- does the disk have the mirror's data? --- */

static bool is_in_sync(const struct found_disks *found, const struct mirror_disks *mirror,
		       const struct labelled_disk *leg)
{
	const struct superblock *current = &mirror->current->label;
	unsigned index = leg->label.self;
	struct disk_verdict verdict;

	for (const struct labelled_disk *other = found->items; other < found->items + found->count; other++)
		if (is_same_mirror(other, leg) && superblocks_diverge(&other->label, &leg->label) &&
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
	if (!disk_faults_judge(found, leg, &verdict))
		return false;
	if (verdict.fault.kind != DISK_INTACT)
		(void)complain("%s: %s. See SNAPSHOTS in mirrorlog(7)", leg->path,
			       disk_fault_text(verdict.fault.kind));
	return verdict.fault.kind == DISK_INTACT &&
	       disk_fits(leg->path, &leg->traits, current, FIT_MEMBER, 0);
}

/* A leg does not know that it has failed. */
static bool others_are_visible(const struct mirror_disks *mirror, const struct labelled_disk *leg)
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
static bool equals_source(const struct disk *disk, const struct superblock *current, unsigned index)
{
	struct area_header headers[AREAS_MAX];

	if (index == current->source)
		return true;
	if (!metadata_read_headers(disk->fd, disk->path, current, headers))
		return false;
	for (node_id_t node = 1; node <= current->slots; node++) {
		if (headers[node - 1].state != AREA_EMPTY && !metadata_is_recovered(headers, node)) {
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

/*
 * A node that activates announces that, checks the disks, and then writes its slot. So it finds the record, or this finds its
 * announcement. Without a daemon here there is only its slot to find.
 */
static bool begin(const struct arguments *arguments, const struct found_disks *found,
		  const struct labelled_disk *leg, const struct disk *disk, const struct transit *transit)
{
	uint8_t *before = disk_buffer(BLOCK_BYTES);
	bool is_recorded = false;
	bool good = disk_read(disk, before, BLOCK_BYTES, 0) && relocation_record(disk, transit);

	for (unsigned left_s = HEARTBEAT_INTERVAL_S; good && left_s > 0;)
		left_s = sleep(left_s);
	if (good) {
		struct transit recorded;

		good = is_unused_in_cluster(arguments, found, leg) &&
		       (arguments->assume_inactive || slots_are_free(found, leg));
		good = relocation_read(disk, &recorded, &is_recorded) && good;
	}
	if (good && !is_recorded)
		(void)complain("%s was changed while this command ran. Next: mirrorlogctl scan", disk->path);
	if (!good && is_recorded)
		(void)relocation_withdraw(disk, before);
	free(before);
	return good && is_recorded;
}

static bool finish(const struct disk *disk, const struct transit *transit)
{
	char size[SIZE_TEXT_BYTES];

	if (transit->next_bytes < transit->end_bytes) {
		printf("Moving %s to the beginning of %s. If this is interrupted, repeat the command\n",
		       size_text(transit->end_bytes - transit->next_bytes, size), disk->path);
		(void)fflush(stdout);
	}
	if (!relocation_finish_release(disk, *transit)) {
		(void)complain("repeat the command. If %s has failed, hide it from all nodes. Another leg "
			       "can then be released with --force, or activated with --degraded",
			       disk->path);
		return false;
	}
	printf("%s no longer belongs to %s. Rescan it on the other nodes\n", disk->path, transit->name);
	return true;
}

static bool release_leg(const struct arguments *arguments, const struct found_disks *found, struct disk *disk)
{
	const char *name = arguments->words[0];
	const struct labelled_disk *leg = metadata_disk(found, disk->path);
	struct mirror_disks mirror;
	struct transit transit;
	char uuid[UUID_TEXT_BYTES];

	if (leg == NULL || !is_leg(leg) || !metadata_selects(found, leg, name)) {
		if (metadata_is_supported(found, name))
			(void)complain("%s has no superblock of the mirror %s. Next: mirrorlogctl scan",
				       disk->path, name);
		return false;
	}
	uuid_format(&leg->label.mirror, uuid);
	if (!metadata_mirror(found, uuid, &mirror) || !is_inactive_here(arguments, found, leg) ||
	    (!arguments->assume_inactive && !slots_are_free(found, leg)) ||
	    !is_in_sync(found, &mirror, leg) || (!arguments->force && !others_are_visible(&mirror, leg)) ||
	    !disk_claim(disk) || !metadata_is_unchanged(disk, leg) ||
	    (!arguments->force && !equals_source(disk, &mirror.current->label, leg->label.self)) ||
	    !plan(disk, &mirror.current->label, &transit) ||
	    (arguments->assume_inactive && !nobody_writes(found, leg)) ||
	    !begin(arguments, found, leg, disk, &transit) || !finish(disk, &transit))
		return false;
	for (const struct labelled_disk *other = found->items; other < found->items + found->count; other++)
		if (other != leg && is_same_mirror(other, leg)) {
			printf("Its other disks are unchanged. When they are no longer needed: mirrorlogctl "
			       "destroy %s\n",
			       metadata_word(found, leg).text);
			break;
		}
	return true;
}

static bool resume(const struct arguments *arguments, struct disk *disk)
{
	char uuid[UUID_TEXT_BYTES];
	struct transit transit;
	bool is_recorded;

	if (!disk_claim(disk) || !relocation_read(disk, &transit, &is_recorded))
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
	return relocation_is_undisturbed(disk, &transit) && finish(disk, &transit);
}

enum exit_status command_release(const struct arguments *arguments)
{
	const struct labelled_disk *leg;
	struct found_disks found;
	struct disk disk;
	bool good;

	if (!disk_look(&disk, arguments->words[1], arguments->disks_dir != NULL) ||
	    !metadata_find(arguments, &found))
		return STATUS_FAILED;
	leg = metadata_disk(&found, disk.path);
	good = leg != NULL && leg->verdict == SUPERBLOCK_NEWER && leg->label.in_transit
		   ? resume(arguments, &disk)
		   : release_leg(arguments, &found, &disk);
	disk_close(&disk);
	find_free(found.items, found.count);
	return good ? STATUS_GOOD : STATUS_FAILED;
}
