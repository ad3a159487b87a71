/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/ctl/offline/existing.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "common/shell_word.h"
#include "daemon/ctl/adoption/stranding.h"
#include "daemon/ctl/client/records.h"
#include "daemon/ctl/disks/copies.h"
#include "daemon/ctl/disks/history.h"
#include "daemon/ctl/outcome.h"

#define EXISTS "there is a mirror %s already, on %s, "

struct given_disks {
	const char *words[LEGS];
	unsigned count;
};

static struct given_disks list_given(const struct arguments *arguments)
{
	struct given_disks given = {};

	if (arguments->adopted != NULL)
		given.words[given.count++] = arguments->adopted;
	for (unsigned leg = 0; leg < arguments->leg_count; leg++)
		if (strcmp(arguments->legs[leg], "missing") != 0)
			given.words[given.count++] = arguments->legs[leg];
	return given;
}

/* The UUID under which the disk is or was a leg of the mirror; zero if nothing shows that. */
static struct uuid identity_in(const struct arguments *arguments, const struct found_disks *found,
			       const struct found_mirror *mirror, const char *word)
{
	const struct labelled_disk *disk = inventory_disk(found, word);
	bool is_readable = disk != NULL ? disk->error == 0 : access(word, F_OK) == 0;
	struct history_entry entry;

	if (inventory_mirror_of(found, disk) == mirror && inventory_role(mirror, disk) != ROLE_SPARE)
		return *leg_uuid(disk);
	if (!history_of_disk(arguments, mirror->uuid, word, &entry) || entry.was_spare)
		return (struct uuid){};
	/* A leg that is readable without its superblock was overwritten, or the path now leads to another disk. */
	if (is_readable && entry.event == HISTORY_CREATED &&
	    superblock_has_disk(&mirror->current->label, &entry.disk))
		return (struct uuid){};
	return entry.disk;
}

/* Returns the first of the given disks that has never been a leg of the mirror, or is given twice; otherwise NULL. */
static const char *find_stranger(const struct arguments *arguments, const struct found_disks *found,
				 const struct found_mirror *mirror)
{
	const struct given_disks given = list_given(arguments);
	struct uuid identities[LEGS];

	for (unsigned i = 0; i < given.count; i++) {
		identities[i] = identity_in(arguments, found, mirror, given.words[i]);
		if (uuid_is_zero(&identities[i]))
			return given.words[i];
		for (unsigned earlier = 0; earlier < i; earlier++)
			if (uuid_equal(&identities[earlier], &identities[i]))
				return given.words[i];
	}
	return NULL;
}

/* `grow` and `set` change the size and the mode, so those that the mirror was created with count too. Returns NULL if all agree. */
static const char *find_other_option(const struct arguments *arguments, const struct found_mirror *mirror)
{
	const struct superblock *current = &mirror->current->label;
	bool is_shared = !superblock_has_one_writer(current);
	struct history_entry created = {.size_bytes = current->size_bytes, .is_shared = is_shared};

	(void)history_of_event(arguments, mirror->uuid, HISTORY_CREATED, &created);
	if (arguments->nodes != 0 && arguments->nodes != current->slots)
		return "has another number of --nodes";
	if (arguments->region_bytes != 0 && arguments->region_bytes != current->region_bytes)
		return "has another --region-size";
	if (arguments->shared != is_shared && arguments->shared != created.is_shared)
		return is_shared ? "is --shared" : "is not --shared";
	if (arguments->adopted == NULL)
		return arguments->size_bytes == 0 || arguments->size_bytes == current->size_bytes ||
			       arguments->size_bytes == created.size_bytes
			   ? NULL
			   : "has another --size";
	if (!stranding_threatens(mirror, NULL))
		return "was not adopted";
	return (arguments->size_bytes + BLOCK_BYTES - 1) / BLOCK_BYTES * BLOCK_BYTES == current->adopted_bytes
		   ? NULL
		   : "was adopted with another --size";
}

/* An interrupted `create` leaves no leg in sync, and `destroy` and `release` leave the disks that they have not reached. */
static bool is_remnant(const struct arguments *arguments, const struct found_mirror *mirror)
{
	return copies_best(mirror) == NULL ||
	       (mirror->missing != 0 && records_look_up(arguments, mirror->uuid) == KNOWN_ENDED);
}

static enum exit_status report_existing(const struct found_mirror *mirror)
{
	const struct superblock *current = &mirror->current->label;
	char size[SIZE_TEXT_BYTES], legs[LEGS * (FIND_PATH_BYTES + 16)] = "";

	for (unsigned number = 0; number < leg_set_count(current->listed); number++) {
		unsigned leg = superblock_leg_of(current, number);
		size_t used = strlen(legs);

		(void)snprintf(legs + used, sizeof(legs) - used, "%s%s%s", number == 0 ? "" : ", ",
			       mirror->legs[leg] != NULL ? mirror->legs[leg]->path : "missing",
			       current->legs[leg].state == LEG_OUT ? " (out)" : "");
	}
	return unchanged("the mirror %s exists: %s, %s, with the legs %s", current->name,
			 size_text(current->size_bytes, size),
			 superblock_has_one_writer(current) ? "one writer" : "shared", legs);
}

static enum exit_status compare(const struct arguments *arguments, const struct found_disks *found,
				const struct found_mirror *mirror)
{
	const char *name = arguments->words[0], *path = mirror->current->path;
	const char *stranger = find_stranger(arguments, found, mirror),
		   *option = find_other_option(arguments, mirror);

	if (!inventory_is_supported(found, mirror->uuid))
		return STATUS_FAILED;
	if (is_remnant(arguments, mirror))
		return complain(
		    EXISTS
		    "but this node sees only a part of it. Next: mirrorlogctl scan. If it is not needed: "
		    "mirrorlogctl destroy %s",
		    name, path, mirror->word);
	if (stranger != NULL)
		return complain(EXISTS "and %s is not known as a further leg of it. Next: mirrorlogctl scan",
				name, path, stranger);
	if (option != NULL)
		return complain(EXISTS "but it %s. Next: mirrorlogctl examine %s", name, path, option,
				shell_word(path, "DISK").text);
	return report_existing(mirror);
}

/* Of several mirrors with that name, the one with the given disks is meant. */
static const struct found_mirror *find_existing(const struct arguments *arguments,
						const struct found_disks *found)
{
	const char *name = arguments->words[0];

	if (arguments->adopted != NULL && is_in_transit(inventory_disk(found, arguments->adopted)))
		return NULL;
	FOR_FOUND_MIRRORS (mirror, found)
		if (inventory_selects(found, mirror->current, name) &&
		    find_stranger(arguments, found, mirror) == NULL)
			return mirror;
	return inventory_called(found, name, NULL);
}

bool existing_mirror_decides(const struct arguments *arguments, struct turn *turn,
			     enum exit_status *ret_status)
{
	const struct found_mirror *mirror;
	struct found_disks found;

	*ret_status = STATUS_FAILED;
	if (!inventory_take_quietly(arguments, &found))
		return true;
	if (turn_is_lost(turn)) {
		inventory_free(&found);
		return true;
	}
	mirror = find_existing(arguments, &found);
	if (mirror != NULL)
		*ret_status = compare(arguments, &found, mirror);
	inventory_free(&found);
	return mirror != NULL;
}
