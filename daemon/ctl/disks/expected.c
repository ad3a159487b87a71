/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/ctl/disks/expected.h"

#include <stdlib.h>

#include "common/memory.h"
#include "daemon/ctl/client/records.h"
#include "daemon/port/disk/called.h"

static uint32_t hash_disks(const struct found_mirror *mirror)
{
	const char *wwids[LEGS];
	unsigned count = 0;

	for (unsigned leg = 0; leg < LEGS; leg++)
		if (mirror->legs[leg] != NULL)
			wwids[count++] = mirror->legs[leg]->wwid;
	return namesake_hash_disks(wwids, count);
}

bool mirror_is_expected(const struct arguments *arguments, const struct found_disks *found,
			const struct found_mirror *mirror)
{
	struct other_disk *others = memory_new(found->searched_count * sizeof(*others));
	const char *name = arguments->words[0];
	const struct namesake namesake = {.name = name,
					  .superblock = &mirror->current->label,
					  .disks = hash_disks(mirror),
					  .others = others,
					  .other_count = called_others(&(struct find_wanted){.name = name},
								       found->searched, found->searched_count,
								       others)};
	char text[NAMESAKE_TEXT_BYTES];
	struct node_record known;
	/* With two visible mirrors of that name, the command has named a disk. */
	bool conflicts = inventory_called(found, name, mirror) == NULL &&
			 records_find_conflict(arguments, namesake, &known);

	if (conflicts)
		(void)complain("%s. If you mean the second, give its UUID instead of the name",
			       namesake_describe(&namesake, mirror->current->path, &known, text));
	free(others);
	return !conflicts;
}
