/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/port/disk/called.h"
#include "protocol/disk/selection.h"

static bool is_of(const struct labelled_disk *disk, const struct uuid *mirror)
{
	return find_matches(&(struct find_wanted){.name = "", .mirror = *mirror}, disk);
}

static bool is_outdated(const struct find_wanted *wanted, const struct labelled_disk *disk,
			const struct labelled_disk *disks, size_t count)
{
	for (const struct labelled_disk *other = disks; other < disks + count; other++)
		if (disk->verdict == SUPERBLOCK_GOOD && other->verdict == SUPERBLOCK_GOOD &&
		    is_of(other, &disk->label.mirror) && !find_matches(wanted, other) &&
		    superblock_counts_more(&other->label, &disk->label))
			return true;
	return false;
}

bool called_selects(const struct find_wanted *wanted, const struct labelled_disk *disk,
		    const struct labelled_disk *disks, size_t count)
{
	/* A UUID never changes, so the other disks do not matter. After a restart each mirror asks this for each disk. */
	if (wanted->name[0] == '\0')
		return find_matches(wanted, disk);
	for (const struct labelled_disk *other = disks; other < disks + count; other++)
		if (find_matches(wanted, other) && is_of(disk, &other->label.mirror) &&
		    !is_outdated(wanted, other, disks, count))
			return true;
	return false;
}

size_t called_others(const struct find_wanted *wanted, const struct labelled_disk *disks, size_t count,
		     struct other_disk *ret_others)
{
	size_t other_count = 0;

	for (const struct labelled_disk *disk = disks; disk < disks + count; disk++)
		if (disk->error == 0 && disk->verdict == SUPERBLOCK_GOOD &&
		    !called_selects(wanted, disk, disks, count))
			ret_others[other_count++] = (struct other_disk){disk->label.mirror,
									disk->label.generation};
	return other_count;
}
