/* SPDX-License-Identifier: GPL-2.0-or-later */
/* mirrorlogctl keep: the administrator declares the data of one disk to be the mirror's. */
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#include "common/shell_word.h"
#include "daemon/ctl/commands.h"
#include "daemon/ctl/disks/copies.h"
#include "daemon/ctl/disks/expected.h"
#include "daemon/ctl/disks/guard.h"
#include "daemon/ctl/disks/metadata.h"
#include "daemon/ctl/disks/slots.h"
#include "protocol/disk/selection.h"
#include "protocol/disk/superblock_v1.h"

/* --- the disk --- */

static bool is_complete(const struct found_mirror *mirror, const struct labelled_disk *disk)
{
	const struct superblock *label = &disk->label;

	if (is_spare(disk))
		(void)complain("%s is a spare, and has no data. Next: mirrorlogctl scan", disk->path);
	else if (!copy_is_whole(mirror, disk))
		(void)complain("%s was being rebuilt, so it has only a part of the data. Next, to find the "
			       "other disk: mirrorlogctl scan",
			       disk->path);
	else
		return disk_fits(disk->path, &disk->traits, label, FIT_MEMBER, 0);
	return false;
}

static const struct labelled_disk *find_kept(const struct arguments *arguments,
					     const struct found_disks *found)
{
	const char *name = arguments->words[0];
	const struct labelled_disk *disk = inventory_is_supported(found, name)
					       ? inventory_named_disk(found, name, arguments->words[1])
					       : NULL;
	const struct found_mirror *mirror = inventory_mirror_of(found, disk);

	return mirror != NULL && mirror_is_expected(arguments, found, mirror) && is_complete(mirror, disk)
		   ? disk
		   : NULL;
}

/* --- the change --- */

static bool print_consequences(const struct found_disks *found, const struct labelled_disk *kept,
			       struct copy_review *ret_review)
{
	const struct found_mirror *mirror = inventory_mirror_of(found, kept);

	printf("%s will have the data of %s (leg %u). Every write that this disk lacks will be lost.\n",
	       kept->label.name, shown_path(kept->path).text, leg_number(kept));
	if (!copy_review(mirror, kept, ret_review))
		return false;
	FOR_DISKS (disk, mirror->disks)
		if (disk != kept && !is_spare(disk))
			printf("%s (leg %u) will no longer belong to the mirror.\n",
			       shown_path(disk->path).text, leg_number(disk));
	return true;
}

/* The skipped epochs also put the result above the generations of disks that are not visible. */
static uint64_t next_generation(const struct found_disks *found, const struct labelled_disk *kept)
{
	return generation_base(inventory_mirror_of(found, kept)->newest->label.generation) +
	       KEEP_EPOCHS * GENERATION_EPOCH;
}

/*
 * All legs get new UUIDs. All other disks, with their superblocks and receipts, then count as replaced, even if they record
 * the kept disk as failed.
 */
static struct superblock next_label(const struct found_disks *found, const struct labelled_disk *kept)
{
	struct superblock label = superblock_converted(&kept->label);
	leg_set_t others = label.listed & ~leg_bit(label.self);
	struct leg_change change = {.wanted = true, .leg = leg_set_first(others), .state = LEG_OUT};
	uint64_t now_s = (uint64_t)time(NULL);

	label.generation = next_generation(found, kept);
	change.disk = label.legs[change.leg].disk;
	change.others = others & ~leg_bit(change.leg);
	for (unsigned leg = 0; leg < LEGS; leg++)
		label.legs[leg].replaces = 0;
	label.legs[label.self].state = LEG_GOOD;
	superblock_apply(&label, &change, now_s, true);
	label.flaws = copy_superblock(inventory_mirror_of(found, kept), kept)->flaws;
	flaws_forget(&label.flaws, ALL_LEGS & ~leg_bit(label.self));
	label.reservation = 0;
	label.source = label.self;
	label.upkeep.failed_by_error = 0;
	for (unsigned leg = 0; leg < LEGS; leg++) {
		if (!leg_set_has(label.listed, leg))
			continue;
		label.legs[leg].disk = random_uuid();
		label.legs[leg].since_s = now_s;
		label.legs[leg].since_epoch = generation_epoch(label.generation);
	}
	return label;
}

/* A grow counts once it is published on one leg, so this disk may have only its accept record. */
static bool take_accepted_size(const struct disk *disk, struct superblock *superblock)
{
	uint8_t *bytes = disk_buffer(SUPERBLOCK_AREA_BYTES);
	bool good = disk_read_metadata(disk, bytes, (size_t)SUPERBLOCK_AREA_BYTES, 0);
	struct superblock stored;
	struct ballots ballots;

	if (good && superblock_decode_ballots(bytes, &stored, &ballots) == SUPERBLOCK_GOOD &&
	    fit_room_bytes(&ballots.accepted.next, &disk->traits) == ballots.accepted.next.size_bytes)
		(void)superblock_take_size(superblock, &ballots.accepted.next);
	free(bytes);
	return good;
}

/* The alarm for lost writes concerns the data of this disk, so it stays, in an empty slot. */
static bool clear_slots(const struct disk *disk, const struct superblock *label)
{
	uint8_t *bytes = disk_buffer(slots_end_bytes(label));
	struct slot_header first = {.state = SLOT_EMPTY};
	bool good = disk_read_metadata(disk, bytes, slots_end_bytes(label), 0);
	struct slots slots;

	slots_decode(label, bytes, &slots);
	for (unsigned i = 0; i < SLOTS_MAX; i++)
		(void)loss_alarm_merge(&first.alarm, slots.nodes[i].alarm);
	slot_header_encode(&first, 1, bytes);
	good = good && metadata_clear_slots(disk, label) &&
	       (first.alarm.raised_s == 0 ||
		disk_write(disk, bytes, BLOCK_BYTES, superblock_header_offset(1)));
	free(bytes);
	return good;
}

/*
 * The superblock is written first: the evidence against the disk must not vanish while another leg counts as in sync. After a
 * power cut, remaining heartbeats name the old UUID, so the disk is rejected until the command is repeated. The bitmaps are not
 * needed, because the other legs can only be rebuilt in full.
 */
static bool write_metadata(const struct disk *disk, const struct superblock *label)
{
	return metadata_write_label(disk, label) && clear_slots(disk, label) &&
	       metadata_reset_label(disk, label, NULL);
}

static void print_next(const char *name, const struct labelled_disk *kept)
{
	printf("Next, on each node: mirrorlogctl activate %s. Then on one", name);
	if (leg_set_count(kept->label.listed) == LEGS_MIN)
		printf(": mirrorlogctl replace %s %u DISK --wipe\n", name, 1 - leg_number(kept));
	else
		printf(", until no leg is out, follow: mirrorlogctl status %s\n", name);
}

static bool keep_claimed(const struct found_disks *found, const struct labelled_disk *kept,
			 const struct disk *disk)
{
	struct superblock label = next_label(found, kept);

	if (label.generation >= GENERATION_END) {
		(void)complain(
		    "%s has used up its epochs, and nothing was changed. To copy its data, see RESCUE in "
		    "mirrorlog-rescue(7)",
		    label.name);
		return false;
	}
	return take_accepted_size(disk, &label) && write_metadata(disk, &label);
}

static bool keep(const struct arguments *arguments, const struct found_disks *found,
		 const struct labelled_disk *kept)
{
	const struct found_mirror *mirror = inventory_mirror_of(found, kept);
	struct copy_review review;
	struct guard guard;
	bool good;

	if (!print_consequences(found, kept, &review))
		return false;
	if (!arguments->force) {
		(void)complain("nothing was changed. To accept this, repeat the command with --force");
		return false;
	}
	good = guard_begin(&guard, arguments, mirror, kept) &&
	       keep_claimed(found, kept, &guard.disks[0].disk);
	guard_end(&guard);
	if (good && review.better != NULL)
		printf("%s is unchanged. Do not wipe it while its data may be needed. To return to it: "
		       "mirrorlogctl keep %s %s --force\n",
		       shown_path(review.better->path).text, mirror->word,
		       shell_word(review.better->path, "DISK").text);
	if (good)
		print_next(mirror->word, kept);
	return good;
}

enum exit_status command_keep(const struct arguments *arguments)
{
	const struct labelled_disk *kept;
	struct found_disks found;
	bool good;

	if (!inventory_take(arguments, &found))
		return STATUS_FAILED;
	kept = find_kept(arguments, &found);
	good = kept != NULL && keep(arguments, &found, kept);
	inventory_free(&found);
	return good ? STATUS_GOOD : STATUS_FAILED;
}
