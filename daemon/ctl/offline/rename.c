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

#include "daemon/ctl/disks/inactive.h"
#include "daemon/ctl/client/name.h"

/* A disk of the mirror. Failed and replaced disks and spares are renamed too, so that they do not keep the old name taken. */
struct target {
	const struct labelled_disk *found;
	struct disk disk;
	uint8_t *expected; /* its superblock area and slot headers */
};

struct targets {
	struct target *items;
	size_t count;
};

/* --- checks --- */

static bool new_name_is_free(const struct found_disks *found, const struct labelled_disk *newest,
			     const char *name)
{
	for (const struct labelled_disk *disk = found->items; disk < found->items + found->count; disk++)
		if (is_leg(disk) && !is_same_mirror(disk, newest) && metadata_selects(found, disk, name)) {
			(void)complain("there is a mirror %s already: %s belongs to it", name, disk->path);
			return false;
		}
	return metadata_is_supported(found, name);
}

static size_t metadata_bytes(const struct target *target)
{
	return (size_t)superblock_header_offset(target->found->label.slots) + BLOCK_BYTES;
}

static bool is_as_expected(const struct target *target)
{
	uint8_t *bytes = disk_buffer(metadata_bytes(target));
	bool is_read = disk_read(&target->disk, bytes, metadata_bytes(target), 0);
	bool is_same = is_read && memcmp(bytes, target->expected, metadata_bytes(target)) == 0;

	free(bytes);
	if (is_read && !is_same)
		(void)complain("a node has written to %s while this command ran, so the mirror may keep its "
			       "name. Next: mirrorlogctl scan",
			       target->disk.path);
	return is_same;
}

static bool all_are_as_expected(const struct targets *targets)
{
	for (size_t i = 0; i < targets->count; i++)
		if (!is_as_expected(&targets->items[i]))
			return false;
	return true;
}

/* --- opening --- */

/* A disk that has been put to another use is left alone. */
static bool claim(const struct arguments *arguments, const struct labelled_disk *found,
		  struct targets *targets)
{
	struct target *target = &targets->items[targets->count++];

	*target = (struct target){.found = found};
	if (!disk_look(&target->disk, found->path, arguments->disks_dir != NULL) ||
	    !disk_claim(&target->disk))
		return false;
	if (target->disk.reused) {
		(void)complain("%s is left as it is: it holds %s", found->path, target->disk.content);
		disk_close(&target->disk);
		targets->count--;
		return true;
	}
	target->expected = disk_buffer(metadata_bytes(target));
	return disk_read(&target->disk, target->expected, metadata_bytes(target), 0) &&
	       metadata_is_unchanged(&target->disk, found);
}

/* The superblock that takes precedence comes last, so the old name works until the command has ended. */
static bool claim_all(const struct arguments *arguments, const struct found_disks *found,
		      const struct labelled_disk *last, struct targets *targets)
{
	size_t others;

	for (const struct labelled_disk *disk = found->items; disk < found->items + found->count; disk++)
		if (is_same_mirror(disk, last) && disk != last && !claim(arguments, disk, targets))
			return false;
	others = targets->count;
	return claim(arguments, last, targets) && targets->count > others;
}

/* --- writing --- */

/*
 * In version 2 a daemon falls back on other copies and completes open ballots, so every record gets the name. In version 1 only
 * the newest superblock does. The heartbeat and the member signature in the block stay.
 */
static bool rename_block(struct target *target, size_t at, const char *name)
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
static bool write_name(struct target *target, const char *name)
{
	size_t last = deciding_offset(target->expected);

	for (size_t at = 0; at < (size_t)SUPERBLOCK_AREA_BYTES; at += BLOCK_BYTES)
		if (at != last && !rename_block(target, at, name))
			return false;
	return disk_flush(&target->disk) && rename_block(target, last, name) && disk_flush(&target->disk);
}

/* A node that activates the mirror writes heartbeats and its slot header first, which the comparisons notice. */
static bool write_all(const struct targets *targets, const char *name)
{
	for (size_t i = 0; i < targets->count; i++)
		if (!all_are_as_expected(targets) || !write_name(&targets->items[i], name))
			return false;
	return all_are_as_expected(targets);
}

/* --- the command --- */

static void print_result(const struct mirror_disks *mirror, const char *name)
{
	const struct superblock *label = &mirror->current->label;
	char uuid[UUID_TEXT_BYTES];

	uuid_format(&label->mirror, uuid);
	for (unsigned leg = 0; leg < LEGS; leg++)
		if (mirror->legs[leg] == NULL && !uuid_is_zero(&label->legs[leg].disk))
			(void)
			    complain("warning: leg %u is missing, and keeps the old name. If its disk comes "
				     "back: mirrorlogctl rename %s %s",
				     superblock_number_of(label, leg), uuid, name);
	name_warn_of_clashes(name);
	printf("the mirror %s is now called %s\n", uuid, name);
}

static bool rename_mirror(const struct arguments *arguments, const struct found_disks *found,
			  const struct labelled_disk *newest)
{
	struct targets targets = {.items = calloc(found->count, sizeof(*targets.items))};
	bool good;

	if (targets.items == NULL)
		abort();
	good = claim_all(arguments, found, newest, &targets) && nobody_writes(found, newest) &&
	       (arguments->assume_inactive || slots_are_free(found, newest)) &&
	       write_all(&targets, arguments->words[1]);
	for (size_t i = 0; i < targets.count; i++) {
		disk_close(&targets.items[i].disk);
		free(targets.items[i].expected);
	}
	free(targets.items);
	return good;
}

enum exit_status command_rename(const struct arguments *arguments)
{
	const char *name = arguments->words[1];
	struct mirror_disks mirror;
	struct found_disks found;
	bool good;

	if (!mirror_name_is_valid(name))
		return complain_usage("%s cannot be the name of a mirror", name);
	if (!name_is_usable(name) || !metadata_find(arguments, &found))
		return STATUS_FAILED;
	good = metadata_mirror(&found, arguments->words[0], &mirror) &&
	       new_name_is_free(&found, mirror.current, name) &&
	       is_inactive_here(arguments, &found, mirror.current) &&
	       rename_mirror(arguments, &found, mirror.current);
	if (good)
		print_result(&mirror, name);
	find_free(found.items, found.count);
	return good ? STATUS_GOOD : STATUS_FAILED;
}
