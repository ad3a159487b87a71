/* SPDX-License-Identifier: GPL-2.0-or-later */
/* mirrorlogctl destroy: the disks of a mirror belong to nobody any more. */
#include <stdlib.h>

#include "daemon/ctl/commands.h"
#include "daemon/ctl/disks/metadata.h"

/* Open all disks of the mirror, those that were replaced, too: disks[i] is found->items[i]. One that has got another use since
 * is left alone. */
static bool disks_claim(const struct arguments *arguments, const struct found_disks *found,
			const struct superblock *mirror, struct disk *disks)
{
	for (size_t i = 0; i < found->count; i++) {
		const struct labelled_disk *disk = &found->items[i];

		if (!is_leg(disk) || !uuid_equal(&disk->label.mirror, &mirror->mirror))
			continue;
		if (!disk_look(&disks[i], disk->path, arguments->disks_dir != NULL) || !disk_claim(&disks[i]))
			return false;
		if (disks[i].reused)
			(void)complain("%s is left as it is: it holds %s", disk->path, disks[i].content);
	}
	return true;
}

static bool is_left_alone(const struct disk *disk)
{
	return disk->fd < 0 || disk->reused;
}

/* The other use of a disk may have overwritten its slot headers, so those of the other members count then. */
static bool disks_are_unused(const struct found_disks *found, const struct mirror_disks *mirror,
			     const struct disk *disks)
{
	const struct disk *current = &disks[mirror->current - found->items];

	if (!metadata_is_unused(found, current->fd, mirror->current))
		return false;
	for (unsigned leg = 0; leg < LEGS && current->reused; leg++) {
		const struct labelled_disk *member = mirror->legs[leg];

		if (member != NULL && mirror->current->label.legs[leg].state != LEG_OUT &&
		    !metadata_is_unused(found, disks[member - found->items].fd, member))
			return false;
	}
	return true;
}

static bool has_disk_to_clear(const struct found_disks *found, const struct disk *disks, const char *name)
{
	for (size_t i = 0; i < found->count; i++)
		if (!is_left_alone(&disks[i]))
			return true;
	(void)complain("all disks of %s have another use now, so nothing was changed", name);
	return false;
}

/* First the labels: after a crash there is no mirror, or one that lacks a disk. */
static bool disks_clear(const struct found_disks *found, const struct disk *disks)
{
	bool good = true;

	for (size_t i = 0; i < found->count; i++)
		good = (is_left_alone(&disks[i]) || metadata_clear_label(&disks[i])) && good;
	for (size_t i = 0; i < found->count; i++)
		good = (is_left_alone(&disks[i]) ||
			metadata_clear_areas(&disks[i], &found->items[i].label)) &&
		       good;
	return good;
}

static bool mirror_destroy(const struct arguments *arguments, const struct found_disks *found,
			   const struct mirror_disks *mirror)
{
	const struct superblock *label = &mirror->current->label;
	struct disk *disks = calloc(found->count, sizeof(*disks));
	bool good;

	if (disks == NULL)
		abort();
	for (size_t i = 0; i < found->count; i++)
		disks[i].fd = -1;
	/* First who uses it: a disk in use has a less helpful reason. */
	good = metadata_disk_is_free(found, mirror->current->path) &&
	       disks_claim(arguments, found, label, disks) && has_disk_to_clear(found, disks, label->name) &&
	       disks_are_unused(found, mirror, disks) && disks_clear(found, disks);
	for (size_t i = 0; i < found->count; i++)
		disk_close(&disks[i]);
	free(disks);
	for (unsigned leg = 0; leg < LEGS && good; leg++)
		if (mirror->legs[leg] == NULL && !uuid_is_zero(&label->legs[leg].disk))
			(void)complain("leg %u is missing. If its disk comes back: mirrorlogctl destroy %s",
				       superblock_number_of(label, leg),
				       metadata_word(found, mirror->current).text);
	return good;
}

enum exit_status command_destroy(const struct arguments *arguments)
{
	struct found_disks found;
	struct mirror_disks mirror;
	bool good;

	if (!metadata_find(arguments, &found))
		return STATUS_FAILED;
	good = metadata_mirror(&found, arguments->words[0], &mirror) &&
	       mirror_destroy(arguments, &found, &mirror);
	find_free(found.items, found.count);
	return good ? STATUS_GOOD : STATUS_FAILED;
}
