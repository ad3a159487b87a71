/* SPDX-License-Identifier: GPL-2.0-or-later */
/* mirrorlogctl erase: one disk that is no member of its mirror loses its metadata. The mirror may be active. */
#include <stdio.h>

#include "common/shell_word.h"
#include "daemon/ctl/disks/copies.h"
#include "daemon/ctl/disks/expected.h"
#include "daemon/ctl/disks/guard.h"
#include "daemon/ctl/disks/history.h"
#include "daemon/ctl/disks/metadata.h"
#include "daemon/ctl/outcome.h"

static bool has_left(const struct found_mirror *mirror, const struct labelled_disk *disk)
{
	if (inventory_has_left(mirror, disk))
		return true;
	if (mirror->disks.count == 1)
		(void)complain("%s is the only disk of %s that this node sees. If its data is not needed: "
			       "mirrorlogctl destroy %s",
			       disk->path, mirror->word, mirror->word);
	else
		(void)complain(
		    "%s is a leg of %s. First, where the mirror is active: mirrorlogctl remove %s %s",
		    disk->path, mirror->word, mirror->word, shell_word(disk->path, "DISK").text);
	return false;
}

/* Why the disk may have data that the legs lack; NULL if it has none. */
static const char *reason_to_stay(const struct found_mirror *mirror, const struct labelled_disk *disk)
{
	const struct superblock *current = &mirror->current->label;

	if (!copy_is_whole(mirror, disk))
		return NULL;
	if (copy_rival(mirror, disk) != NULL)
		return "it was modified independently (split brain)";
	if (copies_best(mirror) == NULL)
		return "this node sees no intact leg in sync";
	if (flaws_find_common(&current->flaws, superblock_in_sync(current), 0, &(uint64_t){0}))
		return "a block is bad on all legs in sync";
	return NULL;
}

static bool erase(const struct arguments *arguments, const struct found_mirror *mirror,
		  const struct labelled_disk *disk)
{
	const char *reason = arguments->force ? NULL : reason_to_stay(mirror, disk);
	struct guard guard;
	bool good;

	if (reason != NULL) {
		(void)complain("%s may have data that %s lacks: %s. To get at that data: mirrorlogctl "
			       "release %s %s --force. "
			       "To give it up, add --force",
			       disk->path, mirror->word, reason, mirror->word,
			       shell_word(disk->path, "DISK").text);
		return false;
	}
	good = guard_begin_departure(&guard, arguments, mirror, disk) &&
	       metadata_clear_label(&guard.disks[0].disk) &&
	       metadata_clear_slots(&guard.disks[0].disk, &disk->label);
	guard_end(&guard);
	if (!good)
		return false;
	history_note_found(arguments, HISTORY_ERASED, disk, arguments->words[1]);
	printf("%s no longer belongs to %s\n", shown_path(disk->path).text, mirror->word);
	return true;
}

static enum exit_status remove_spare(struct arguments arguments, const struct labelled_disk *spare)
{
	arguments.words[1] = spare->path;
	return command_spare_remove(&arguments);
}

enum exit_status command_erase(const struct arguments *arguments)
{
	const struct labelled_disk *disk;
	const struct found_mirror *mirror;
	enum exit_status status = STATUS_FAILED;
	struct found_disks found;

	if (!inventory_take(arguments, &found))
		return STATUS_FAILED;
	if (history_of_cleared_disk(arguments, &found) != HISTORY_EVENTS) {
		inventory_free(&found);
		return unchanged("that disk no longer belongs to %s", arguments->words[0]);
	}
	disk = inventory_is_supported(&found, arguments->words[0])
		   ? inventory_named_disk(&found, arguments->words[0], arguments->words[1])
		   : NULL;
	mirror = inventory_mirror_of(&found, disk);
	if (mirror != NULL && !mirror_is_expected(arguments, &found, mirror))
		mirror = NULL;
	if (mirror != NULL && inventory_role(mirror, disk) == ROLE_SPARE)
		status = remove_spare(*arguments, disk);
	else if (mirror != NULL && inventory_is_unique(&found, disk) && has_left(mirror, disk) &&
		 erase(arguments, mirror, disk))
		status = STATUS_GOOD;
	inventory_free(&found);
	return status;
}
