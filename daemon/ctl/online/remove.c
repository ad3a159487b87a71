/* SPDX-License-Identifier: GPL-2.0-or-later */
/* mirrorlogctl remove: a leg leaves the mirror for good. Its disk is not written to. */
#include <stdio.h>

#include "common/shell_word.h"
#include "daemon/ctl/online/consequences.h"
#include "daemon/ctl/online/last_copy.h"
#include "daemon/ctl/online/legs.h"
#include "daemon/ctl/outcome.h"

static void print_disk(const char *name, const struct found_disks *found, const struct leg *leg)
{
	static const char *const CONTENTS[] = {
	    [LEG_GOOD] = "the data as of now, as after a power cut",
	    [LEG_BUILDING] = "a part of the data",
	    [LEG_OUT] = "outdated data",
	};
	const struct labelled_disk *disk = leg->in_use;
	struct shell_word word;

	if (disk == NULL)
		disk = inventory_disk_by_uuid(found, &leg->disk, NULL);
	word = shell_word(disk != NULL ? disk->path : "DISK", "DISK");
	printf("%s still holds %s, and a superblock of %s. To add it again, with a full rebuild: "
	       "mirrorlogctl add %s %s --wipe\n"
	       "Before any other use: mirrorlogctl erase %s %s\n",
	       shown_path(disk != NULL ? disk->path : "Its disk").text, CONTENTS[leg->state], name, name,
	       word.text, name, word.text);
}

static bool is_removed(const struct arguments *arguments, const struct leg_view *view)
{
	const struct leg *leg = leg_named(arguments, view);

	if (leg != NULL && uuid_is_zero(&leg->disk))
		(void)unchanged("leg %u of %s has no disk", leg->number, arguments->words[0]);
	else if (leg_has_left(arguments, view))
		(void)unchanged(LEG_HAS_LEFT, arguments->words[1], arguments->words[0]);
	else
		return false;
	return true;
}

static enum exit_status remove_leg(const struct arguments *arguments, const struct found_disks *found)
{
	const char *name = arguments->words[0];
	const struct leg *leg;
	struct leg_change removal;
	struct legs legs;
	unsigned number;
	enum exit_status status;

	if (legs_result_holds(arguments, found, is_removed))
		return STATUS_GOOD;
	status = leg_find(arguments, found, &legs, &number);
	if (status != STATUS_GOOD)
		return status;
	leg = &legs.items[number];
	if (uuid_is_zero(&leg->disk))
		return complain("leg %u of %s has no disk, so there is nothing to remove", number, name);
	if ((legs_in_state(&legs, LEG_GOOD) & ~leg_bit(number)) == 0)
		return complain(
		    "leg %u of %s has the only complete data, so it stays. Next: mirrorlogctl status %s",
		    number, name, name);
	/* The following legs would be renumbered, so a repeated command would remove another one. */
	if (is_leg_number(arguments->words[1]) && legs.count > LEGS_MIN && number + 1 < legs.count)
		return complain("another leg of %s would become leg %u, so name the disk instead. Next: "
				"mirrorlogctl remove %s %s",
				name, number, name, leg->word.text);
	if (!last_copy_lets_go(arguments, found, &legs, leg))
		return STATUS_FAILED;
	removal = leg_failure(leg);
	removal.removes = true;
	status = leg_request(arguments, removal);
	if (status != STATUS_GOOD)
		return status;
	leg_note_departure(arguments, &legs, leg);
	printf("leg %u of %s was removed\n", number, name);
	consequences_print(name, &legs, removal);
	if (last_copy_is_on(found, &legs, leg))
		puts("Keep its disk until you have saved those blocks; see RESCUE in mirrorlog-rescue(7)");
	else
		print_disk(name, found, leg);
	if (leg->state == LEG_GOOD)
		last_copy_print_caution(name);
	return STATUS_GOOD;
}

enum exit_status command_remove(const struct arguments *arguments)
{
	return legs_with_disks(arguments, remove_leg);
}
