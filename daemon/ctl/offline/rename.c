/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * mirrorlogctl rename: change the name of an inactive mirror.
 *
 * Only the name in the existing records changes. A new generation could make a disk outrank a more recent one that is not visible,
 * and would excuse missing heartbeats.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "daemon/ctl/disks/disk_faults.h"
#include "daemon/ctl/disks/expected.h"
#include "daemon/ctl/disks/guard.h"
#include "daemon/ctl/client/name.h"
#include "daemon/ctl/client/records.h"
#include "daemon/ctl/disks/history.h"
#include "daemon/ctl/disks/slots.h"
#include "daemon/ctl/outcome.h"

/* --- checks --- */

static bool new_name_is_free(const struct found_disks *found, const struct found_mirror *mirror,
			     const char *name)
{
	const struct found_mirror *other = inventory_called(found, name, mirror);

	if (other != NULL)
		(void)complain("there is a mirror %s already: %s belongs to it", name, other->current->path);
	return other == NULL && inventory_is_supported(found, name);
}

/* A block that cannot be read may have a record with the old name. */
static bool all_are_readable(const struct guard *guard)
{
	bool good = true;

	for (size_t i = 0; i < guard->claimed_count && good; i++) {
		size_t size = slots_end_bytes(&guard->disks[i].found->label);
		uint8_t *bytes = disk_buffer(size);

		good = disk_read(&guard->disks[i].disk, bytes, size, 0);
		free(bytes);
	}
	return good;
}

/* --- writing --- */

/*
 * In version 2 a daemon falls back on other copies and completes open ballots, so every record gets the name. In version 1 only
 * the newest superblock does. The heartbeat and the member signature in the block stay.
 */
static bool rename_block(struct guarded_disk *target, size_t at, const char *name)
{
	const struct superblock *newest = &target->found->label;
	uint8_t *block = target->expected + at, encoded[BLOCK_BYTES];
	struct accept_record accepted;
	struct superblock stored;
	bool is_changed = false;

	if (superblock_decode_block(block, &stored) == SUPERBLOCK_GOOD &&
	    uuid_equal(&stored.mirror, &newest->mirror) &&
	    (generation_has_epoch(stored.generation) || stored.generation == newest->generation)) {
		if (!generation_has_epoch(stored.generation))
			stored = *newest; /* with what older superblocks have added to it */
		(void)snprintf(stored.name, sizeof(stored.name), "%s", name);
		superblock_encode(&stored, encoded);
		memcpy(block, encoded, ACCEPT_OFFSET);
		is_changed = true;
	}
	if (accept_decode(block, &accepted) && uuid_equal(&accepted.next.mirror, &newest->mirror)) {
		(void)snprintf(accepted.next.name, sizeof(accepted.next.name), "%s", name);
		accept_encode(&accepted, block);
		is_changed = true;
	}
	return !is_changed || disk_write(&target->disk, block, BLOCK_BYTES, at);
}

/* Readers take the name from the first block with the highest generation. */
static size_t deciding_offset(const uint8_t bytes[SUPERBLOCK_AREA_BYTES])
{
	uint64_t highest = 0;
	size_t offset = 0;

	for (size_t at = 0; at < (size_t)SUPERBLOCK_AREA_BYTES; at += BLOCK_BYTES) {
		struct superblock stored;

		if (superblock_decode_block(bytes + at, &stored) == SUPERBLOCK_GOOD &&
		    stored.generation > highest) {
			highest = stored.generation;
			offset = at;
		}
	}
	return offset;
}

/* The disk shows the new name only when no copy has the old one. */
static bool write_name(struct guarded_disk *target, const char *name)
{
	size_t last = deciding_offset(target->expected);

	for (size_t at = 0; at < (size_t)SUPERBLOCK_AREA_BYTES; at += BLOCK_BYTES)
		if (at != last && !rename_block(target, at, name))
			return false;
	return disk_flush(&target->disk) && rename_block(target, last, name) && disk_flush(&target->disk);
}

/*
 * Failed and former disks and spares are renamed too, so that they do not keep the old name taken. The current superblock comes
 * last, so the old name works until the command has ended.
 */
static bool write_all(const struct guard *guard, const char *name)
{
	for (size_t i = 0; i < guard->claimed_count; i++)
		if (!write_name(&guard->disks[i], name) || !guard_is_undisturbed(guard)) {
			(void)complain("the mirror may keep its name. Next: mirrorlogctl scan");
			return false;
		}
	return true;
}

/* --- the command --- */

static void print_result(const struct found_mirror *mirror, const char *name)
{
	const struct superblock *label = &mirror->current->label;

	for (unsigned leg = 0; leg < LEGS; leg++)
		if (leg_set_has(mirror->missing, leg))
			(void)
			    complain("warning: leg %u is missing, and keeps the old name. If its disk comes "
				     "back: mirrorlogctl rename %s %s",
				     superblock_number_of(label, leg), mirror->uuid, name);
	name_warn_of_clashes(name);
	printf("the mirror %s is now called %s\n", mirror->uuid, name);
}

/* The name cannot change if the guard has left the disk with the current superblock alone. */
static bool rename_mirror(const struct arguments *arguments, const struct found_mirror *mirror)
{
	struct guard guard;
	bool good = guard_begin(&guard, arguments, mirror, NULL) &&
		    guard.disks[guard.claimed_count - 1].found == mirror->current &&
		    all_are_readable(&guard) && write_all(&guard, arguments->words[1]);

	guard_end(&guard);
	return good;
}

/* After an interrupted rename, a disk that still shows one name can have the other in some of its records. */
static bool has_only_name(const struct labelled_disk *disk, const char *name)
{
	uint8_t *bytes = disk_buffer(SUPERBLOCK_AREA_BYTES);
	bool has = strcmp(disk->label.name, name) == 0 &&
		   disk_faults_read(disk, bytes, SUPERBLOCK_AREA_BYTES);

	for (size_t at = 0; at < (size_t)SUPERBLOCK_AREA_BYTES && has; at += BLOCK_BYTES) {
		struct accept_record accepted;
		struct superblock stored;

		if (superblock_decode_block(bytes + at, &stored) == SUPERBLOCK_GOOD &&
		    generation_has_epoch(stored.generation))
			has = strcmp(stored.name, name) == 0;
		if (has && accept_decode(bytes + at, &accepted))
			has = strcmp(accepted.next.name, name) == 0;
	}
	free(bytes);
	return has;
}

/* NAME is the mirror's new name, its UUID, or the name that this node has taken from it. All its visible disks have the new name. */
static bool is_renamed(const struct arguments *arguments, const struct found_disks *found)
{
	const char *name = arguments->words[1];
	const struct found_mirror *mirror = inventory_called(found, name, NULL);
	const struct found_mirror *named = inventory_called(found, arguments->words[0], NULL);
	struct history_entry entry;

	if (mirror == NULL || inventory_called(found, name, mirror) != NULL)
		return false;
	FOR_DISKS (disk, mirror->disks)
		if (!has_only_name(disk, name))
			return false;
	if (named != NULL)
		return named == mirror;
	return history_of_event(arguments, arguments->words[0], HISTORY_RENAMED, &entry) &&
	       uuid_equal(&entry.mirror, &mirror->current->label.mirror);
}

enum exit_status command_rename(const struct arguments *arguments)
{
	const char *name = arguments->words[1];
	const struct found_mirror *mirror;
	struct found_disks found;
	bool good;

	if (!mirror_name_is_valid(name))
		return name_complain_invalid(name);
	if (!name_is_usable(name) || !inventory_take(arguments, &found))
		return STATUS_FAILED;
	if (is_renamed(arguments, &found)) {
		inventory_free(&found);
		return unchanged("the mirror is called %s", name);
	}
	mirror = inventory_mirror(&found, arguments->words[0]);
	good = mirror != NULL && mirror_is_expected(arguments, &found, mirror) &&
	       new_name_is_free(&found, mirror, name) && rename_mirror(arguments, mirror);
	if (good) {
		records_note_name(arguments, &mirror->current->label.mirror, name);
		history_note(arguments, HISTORY_RENAMED, &mirror->current->label, &(struct uuid){}, "");
		print_result(mirror, name);
	}
	inventory_free(&found);
	return good ? STATUS_GOOD : STATUS_FAILED;
}
