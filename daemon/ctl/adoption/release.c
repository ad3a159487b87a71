/* SPDX-License-Identifier: GPL-2.0-or-later */
/* mirrorlogctl release: a disk with a whole copy of a mirror becomes a plain disk with that data. The other disks are not changed. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/shell_word.h"
#include "daemon/ctl/adoption/adopt.h"
#include "daemon/ctl/adoption/donors.h"
#include "daemon/ctl/adoption/interruption.h"
#include "daemon/ctl/adoption/relocation.h"
#include "daemon/ctl/adoption/restoration.h"
#include "daemon/ctl/adoption/stranding.h"
#include "daemon/ctl/client/records.h"
#include "daemon/ctl/disks/copies.h"
#include "daemon/ctl/disks/expected.h"
#include "daemon/ctl/disks/guard.h"
#include "daemon/ctl/disks/history.h"
#include "daemon/ctl/outcome.h"
#include "protocol/disk/salvage.h"

#define DATA_OFFSET_MIN (UINT64_C(1) << 20)

#define ALIAS_SUFFIX ".released"

/* --- the disk --- */

/* Unlike a disk in transit, one of a newer release may show that all others are outdated. */
static bool is_supported(const struct found_disks *found, const struct found_mirror *mirror)
{
	FOR_DISKS (disk, found->others)
		if (!is_in_transit(disk) && inventory_selects(found, disk, mirror->uuid))
			return inventory_is_supported(found, mirror->uuid);
	return true;
}

static bool is_releasable(const struct found_mirror *mirror, const struct labelled_disk *disk)
{
	const struct labelled_disk *best;

	if (copy_is_whole(mirror, disk))
		return disk_fits(disk->path, &disk->traits, copy_superblock(mirror, disk), FIT_MEMBER, 0);
	best = copies_best(mirror);
	(void)complain("%s is not a leg in sync of %s, and has no whole copy: it %s", disk->path,
		       mirror->word, is_spare(disk) ? "is a spare" : "was being rebuilt");
	if (best != NULL)
		(void)complain("%s has one. Next: mirrorlogctl release %s %s", best->path, mirror->word,
			       shell_word(best->path, "DISK").text);
	return false;
}

static bool is_accepted(const struct arguments *arguments, const struct copy_review *review)
{
	if (!review->is_lacking || arguments->force)
		return true;
	(void)complain("nothing was changed. To release this disk as it is, add --force");
	return false;
}

/* --- the record's name --- */

/*
 * A record with a mirror's name or UUID keeps that mirror inactive. The mirror does not need a disk that has left it, so the record
 * on such a disk has an alias of both.
 */
static void make_alias(struct transit *transit)
{
	size_t length = strnlen(transit->name, sizeof(transit->name) - sizeof(ALIAS_SUFFIX));

	memcpy(transit->name + length, ALIAS_SUFFIX, sizeof(ALIAS_SUFFIX));
	transit->mirror.bytes[0] ^= UINT8_MAX;
}

static bool record_is_of(const char *word, const char *name, const struct uuid *mirror)
{
	struct transit wanted = {.step = TRANSIT_RESTORING};
	bool is_uuid = uuid_from_text(word, &wanted.mirror);

	if (strcmp(word, name) == 0 || (is_uuid && uuid_equal(&wanted.mirror, mirror)))
		return true;
	(void)snprintf(wanted.name, sizeof(wanted.name), "%s", word);
	make_alias(&wanted);
	return strcmp(wanted.name, name) == 0 || (is_uuid && uuid_equal(&wanted.mirror, mirror));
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
		(void)complain(
		    "%s is smaller than its metadata. Copy its data as under RESCUE in mirrorlog-rescue(7)",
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

/* The record keeps nodes from activating the mirror. It is withdrawn if one was faster, or unless the rehearsal succeeds. */
static bool begin(struct guard *guard, const struct restoration *restoration)
{
	const struct disk *disk = &guard->disks[0].disk;
	uint8_t *before = disk_buffer(BLOCK_BYTES), *expected = guard->disks[0].expected;
	struct transit recorded;
	bool good, is_recorded = false;

	memcpy(before, expected, BLOCK_BYTES);
	interruption_defer();
	good = relocation_record(disk, &restoration->transit) && disk_read(disk, expected, BLOCK_BYTES, 0) &&
	       guard_confirm(guard);
	good = relocation_read(disk, &recorded, &is_recorded) && good;
	if (good && !is_recorded)
		(void)complain("%s was changed while this command ran. Next: mirrorlogctl scan", disk->path);
	good = good && is_recorded && restoration_rehearse(restoration);
	if (!good && is_recorded)
		(void)relocation_withdraw(disk, before);
	interruption_allow();
	free(before);
	return good;
}

/* The end of an alias leaves the mirror as it is. */
static bool finish(const struct restoration *restoration, bool *ret_is_lacking)
{
	records_note_end(restoration->arguments, &restoration->transit.mirror);
	if (!restoration_finish(restoration, ret_is_lacking))
		return false;
	printf("%s no longer belongs to %s. Rescan it on the other nodes\n",
	       shown_path(restoration->disk->path).text, restoration->arguments->words[0]);
	return true;
}

/* Unless the size is fixed, the one from the mirror's creation is all that is known. */
static void warn_of_sector_size(const struct superblock *mirror, const struct labelled_disk *leg)
{
	uint32_t fixed_bytes = fit_fixed_sector_bytes(mirror);
	uint32_t sector_bytes = fixed_bytes != 0 ? fixed_bytes : mirror->sector_bytes;

	if (sector_bytes != 0 && sector_bytes != leg->traits.sector_bytes)
		(void)complain("warning: %s has sectors of %u bytes, but the contents of %s may depend on "
			       "sectors of %u bytes, as a partition table does. If they do not open: losetup "
			       "--find --show --partscan --sector-size %u %s",
			       leg->path, leg->traits.sector_bytes, mirror->name, sector_bytes, sector_bytes,
			       shell_word(leg->path, "DISK").text);
}

static bool move_data(struct guard *guard, const struct found_disks *found, struct copy_review *review)
{
	struct restoration restoration = {.arguments = guard->arguments,
					  .found = found,
					  .disk = &guard->disks[0].disk};
	const struct labelled_disk *leg = guard->departing;

	if (!plan(restoration.disk, copy_superblock(guard->mirror, leg), &restoration.transit))
		return false;
	restoration.transit.is_lacking = review->is_lacking;
	warn_of_sector_size(&guard->mirror->current->label, leg);
	if (copy_is_current(guard->mirror, leg) || inventory_has_left(guard->mirror, leg))
		restoration.transit.disk = *leg_uuid(leg);
	if (inventory_has_left(guard->mirror, leg))
		make_alias(&restoration.transit);
	return begin(guard, &restoration) && finish(&restoration, &review->is_lacking);
}

/* `destroy` is advised only if it cannot cost a better copy. `leg` is NULL if the search found it in transit. */
static void advise_on_the_rest(const struct arguments *arguments, const struct found_mirror *mirror,
			       const struct labelled_disk *leg, bool is_lacking)
{
	if (leg != NULL && inventory_has_left(mirror, leg)) {
		printf("%s is unchanged. The contents of both have the same UUIDs, so do not select them by "
		       "UUID or label\n",
		       mirror->word);
		return;
	}
	if (is_lacking) {
		printf("Its other disks are unchanged, and may have data that this one lacks. Release one "
		       "with --force, or: mirrorlogctl activate %s --degraded\n",
		       mirror->word);
		return;
	}
	stranding_note_release(arguments, mirror, leg);
	printf("Its other disks are unchanged. When none of them is needed any more: mirrorlogctl destroy "
	       "%s%s\n",
	       mirror->word, stranding_threatens(mirror, leg) ? " --force" : "");
}

static bool release_leg(const struct arguments *arguments, const struct found_disks *found)
{
	const struct labelled_disk *leg = inventory_named_disk(found, arguments->words[0],
							       arguments->words[1]);
	const struct found_mirror *mirror = inventory_mirror_of(found, leg);
	struct copy_review review;
	struct guard guard;
	bool good;

	if (mirror == NULL || !mirror_is_expected(arguments, found, mirror) || !is_supported(found, mirror) ||
	    !inventory_is_unique(found, leg) || !is_releasable(mirror, leg))
		return false;
	good = guard_begin_departure(&guard, arguments, mirror, leg) && copy_review(mirror, leg, &review) &&
	       is_accepted(arguments, &review) && guard_excludes_late_writes(&guard) &&
	       move_data(&guard, found, &review);
	guard_end(&guard);
	if (good)
		history_note_found(arguments, HISTORY_RELEASED, leg, arguments->words[1]);
	if (good && mirror->disks.count > 1)
		advise_on_the_rest(arguments, mirror, leg, review.is_lacking);
	return good;
}

/* The search gives up on a disk that has a bad sector where its superblocks were. */
static bool was_interrupted(const struct labelled_disk *leg, struct disk *disk)
{
	struct transit transit;
	bool is_recorded;

	if (leg == NULL || !error_is_unreadable(leg->error))
		return is_in_transit(leg);
	return disk_reopen(disk, CLAIM_NOTHING) && relocation_read(disk, &transit, &is_recorded) &&
	       is_recorded;
}

/* The record on a disk that has left its mirror has an alias. */
static void note_resumed(const struct arguments *arguments, const struct transit *transit, const char *path)
{
	struct superblock mirror = {.mirror = transit->mirror};
	const char *name = arguments->words[0];
	struct uuid given = {};

	(void)uuid_from_text(name, &given);
	if (strcmp(name, transit->name) != 0 && !uuid_equal(&given, &transit->mirror))
		mirror.mirror.bytes[0] ^= UINT8_MAX;
	(void)snprintf(mirror.name, sizeof(mirror.name), "%s", name);
	history_note(arguments, HISTORY_RELEASED, &mirror, &transit->disk, path);
}

static bool resume(const struct arguments *arguments, const struct found_disks *found, struct disk *disk)
{
	struct transit transit;
	struct donors rest;
	bool is_recorded, is_lacking;

	if (!disk_reopen(disk, CLAIM_WRITING) || !relocation_read(disk, &transit, &is_recorded))
		return false;
	if (!is_recorded) {
		(void)complain("%s was changed while this command ran. Next: mirrorlogctl scan", disk->path);
		return false;
	}
	if (!record_is_of(arguments->words[0], transit.name, &transit.mirror)) {
		(void)complain("%s belongs to %s, not to %s", disk->path, transit.name, arguments->words[0]);
		return false;
	}
	if (!relocation_is_undisturbed(disk, &transit) ||
	    !finish(&(struct restoration){arguments, found, disk, transit}, &is_lacking))
		return false;
	note_resumed(arguments, &transit, disk->path);
	/* If no other leg is in sync with this one, the mirror may have continued since the interruption. */
	donors_init(&rest, found, &transit);
	if (rest.mirror != NULL)
		advise_on_the_rest(arguments, rest.mirror, NULL, is_lacking || rest.legs == 0);
	donors_fini(&rest);
	return true;
}

/* A disk in transit has neither a leg number nor a UUID, and the remaining disks may give its number to another. */
static bool none_is_in_transit(const struct found_disks *found, const char *name)
{
	FOR_DISKS (disk, found->others)
		if (is_in_transit(disk) && record_is_of(name, disk->label.name, &disk->label.mirror)) {
			(void)complain("%s is being adopted or released, so disks must be given by their "
				       "paths. Next, to continue with it: mirrorlogctl release %s %s",
				       disk->path, name, shell_word(disk->path, "DISK").text);
			return false;
		}
	return true;
}

enum exit_status command_release(const struct arguments *arguments)
{
	const char *word = arguments->words[1];
	struct disk disk = {.fd = -1};
	struct found_disks found;
	bool good;

	if (!inventory_take(arguments, &found))
		return STATUS_FAILED;
	if (history_of_cleared_disk(arguments, &found) == HISTORY_RELEASED) {
		inventory_free(&found);
		return unchanged("that disk was released from %s", arguments->words[0]);
	}
	if (inventory_disk(&found, word) == NULL &&
	    (is_leg_number(word) || uuid_from_text(word, &(struct uuid){0})))
		good = none_is_in_transit(&found, arguments->words[0]) && release_leg(arguments, &found);
	else
		good = disk_look(&disk, word, arguments->disks_dir != NULL) &&
		       (was_interrupted(inventory_disk(&found, word), &disk)
			    ? resume(arguments, &found, &disk)
			    : release_leg(arguments, &found));
	disk_close(&disk);
	inventory_free(&found);
	return good ? STATUS_GOOD : STATUS_FAILED;
}
