/* SPDX-License-Identifier: GPL-2.0-or-later */
/* mirrorlogctl destroy: the disks of a mirror belong to nobody any more. */
#include <stdio.h>

#include "daemon/ctl/adoption/stranding.h"
#include "daemon/ctl/client/records.h"
#include "daemon/ctl/disks/expected.h"
#include "daemon/ctl/disks/guard.h"
#include "daemon/ctl/disks/metadata.h"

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

	guard_end(&guard);
	if (good)
		printf("%s is destroyed. Its data was not erased\n", mirror->current->label.name);
	for (unsigned leg = 0; leg < LEGS && good; leg++)
		if (leg_set_has(mirror->missing, leg))
			(void)complain("leg %u is missing. If its disk comes back: mirrorlogctl destroy %s",
				       superblock_number_of(&mirror->current->label, leg), mirror->word);
	return good;
}

enum exit_status command_destroy(const struct arguments *arguments)
{
	struct found_disks found;
	const struct found_mirror *mirror;
	bool good;

	if (!inventory_take(arguments, &found))
		return STATUS_FAILED;
	mirror = inventory_mirror(&found, arguments->words[0]);
	good = mirror != NULL && mirror_is_expected(arguments, &found, mirror) && destroy(arguments, mirror);
	inventory_free(&found);
	return good ? STATUS_GOOD : STATUS_FAILED;
}
