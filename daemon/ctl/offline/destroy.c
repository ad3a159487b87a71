/* SPDX-License-Identifier: GPL-2.0-or-later */
/* mirrorlogctl destroy: the disks of a mirror belong to nobody any more. */
#include <stdio.h>

#include "daemon/ctl/adoption/stranding.h"
#include "daemon/ctl/client/records.h"
#include "daemon/ctl/disks/expected.h"
#include "daemon/ctl/disks/guard.h"
#include "daemon/ctl/disks/history.h"
#include "daemon/ctl/disks/metadata.h"
#include "daemon/ctl/outcome.h"

/* The superblocks go first: after a crash there is no mirror, or one that lacks a disk. */
static bool erase_claimed(const struct guard *guard)
{
	bool good = true;

	records_note_end(guard->arguments, &guard->mirror->current->label.mirror);
	for (size_t i = 0; i < guard->claimed_count; i++)
		good = metadata_clear_label(&guard->disks[i].disk) && good;
	if (!good)
		return false; /* a disk that may still be a leg needs its bitmaps */
	for (size_t i = 0; i < guard->claimed_count; i++)
		good = metadata_clear_slots(&guard->disks[i].disk, &guard->disks[i].found->label) && good;
	return good;
}

static bool destroy(const struct arguments *arguments, const struct found_mirror *mirror)
{
	struct guard guard;
	bool good = guard_begin(&guard, arguments, mirror, NULL) &&
		    (arguments->force || stranding_is_excluded(arguments, mirror)) && erase_claimed(&guard);

	for (size_t i = 0; i < guard.claimed_count && good; i++)
		history_note_found(arguments, HISTORY_DESTROYED, guard.disks[i].found, NULL);
	guard_end(&guard);
	if (good)
		printf("%s is destroyed. Its data was not erased\n", mirror->current->label.name);
	for (unsigned leg = 0; leg < LEGS && good; leg++)
		if (leg_set_has(mirror->missing, leg))
			(void)complain("leg %u is missing. If its disk comes back: mirrorlogctl destroy %s",
				       superblock_number_of(&mirror->current->label, leg), mirror->word);
	return good;
}

/*
 * No disk has the name, and the mirror has ended, as opposed to one whose disks are away. A record says so even if erasing a disk has
 * then failed. So unless this node has completed the command, no disk may be unreadable.
 */
static bool is_destroyed(const struct arguments *arguments, const struct found_disks *found)
{
	const char *name = arguments->words[0];
	enum known_name known = records_look_up(arguments, name);
	struct history_entry entry;

	if (known == KNOWN_EXISTING || inventory_called(found, name, NULL) != NULL)
		return false;
	FOR_DISKS (disk, found->others)
		if (inventory_selects(found, disk, name))
			return false;
	return history_of_event(arguments, name, HISTORY_DESTROYED, &entry) ||
	       (known == KNOWN_ENDED && found->others.count == 0);
}

enum exit_status command_destroy(const struct arguments *arguments)
{
	struct found_disks found;
	const struct found_mirror *mirror;
	bool good;

	if (!inventory_take(arguments, &found))
		return STATUS_FAILED;
	if (is_destroyed(arguments, &found)) {
		inventory_free(&found);
		return unchanged("%s has ended, and no disk of this node belongs to it", arguments->words[0]);
	}
	mirror = inventory_mirror(&found, arguments->words[0]);
	good = mirror != NULL && mirror_is_expected(arguments, &found, mirror) && destroy(arguments, mirror);
	inventory_free(&found);
	return good ? STATUS_GOOD : STATUS_FAILED;
}
