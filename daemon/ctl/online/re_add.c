/* SPDX-License-Identifier: GPL-2.0-or-later */
/* mirrorlogctl re-add: a disk that has failed returns, and gets the writes that it has missed. */
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "common/shell_word.h"
#include "daemon/ctl/client/reserve.h"
#include "daemon/ctl/disks/disk_faults.h"
#include "daemon/ctl/online/last_copy.h"
#include "daemon/ctl/online/legs.h"
#include "daemon/ctl/outcome.h"
#include "protocol/disk/selection.h"

/* Refuses a disk that is visible together with its copy: one node might use the disk, and another the copy. */
static const struct labelled_disk *find_returning(const struct arguments *arguments,
						  const struct found_disks *found, const struct leg *leg)
{
	const char *name = arguments->words[0], *word = arguments->words[1];
	const struct labelled_disk *returning = inventory_disk_by_uuid(found, &leg->disk, NULL), *named;

	if (returning != NULL)
		return inventory_is_unique(found, returning) ? returning : NULL;
	named = inventory_disk(found, word);
	if (strchr(word, '/') != NULL && access(word, F_OK) == 0 && (named == NULL || named->error == 0))
		(void)complain("%s does not have the superblock of leg %u, and needs a full rebuild. If its "
			       "data is not needed: mirrorlogctl replace %s %s %s --wipe",
			       word, leg->number, name, leg->word.text, shell_word(word, "DISK").text);
	else
		(void)complain(
		    "this node cannot find or read the disk of leg %u. Check its paths. If it is lost: "
		    "mirrorlogctl replace %s %s NEWDISK",
		    leg->number, name, leg->word.text);
	return NULL;
}

/* Re-add copies only what was written since the disk failed. So neither disk may have lost anything older. */
static bool agrees_with(const struct labelled_disk *disk, const struct labelled_disk *witness,
			const struct leg *leg)
{
	const char *name = witness->label.name;
	struct disk_verdict verdict;

	if (!disk_faults_judge_returning(disk, witness, &verdict))
		return false;
	if (verdict.ahead_of_source)
		(void)complain("%s has writes that %s lost in a rollback. To return to them, see `keep` in "
			       "mirrorlogctl(8). To discard them: mirrorlogctl replace %s %s %s --wipe",
			       disk->path, witness->path, name, leg->word.text,
			       shell_word(disk->path, "DISK").text);
	else if (verdict.fault.kind != DISK_INTACT)
		(void)complain("%s: %s. It needs a full rebuild. If its data is not needed: mirrorlogctl "
			       "replace %s %s %s --wipe",
			       disk->path, disk_fault_text(verdict.fault.kind), name, leg->word.text,
			       shell_word(disk->path, "DISK").text);
	return verdict.fault.kind == DISK_INTACT;
}

/*
 * Compares the returning disk with each leg in sync, because the last heartbeat may have reached only one of
 * them. A further leg that still has its first superblock is skipped: a slow write can delay the next one
 * beyond the end of its rebuild, and its old epoch would look like a rollback.
 */
static bool may_return(const struct legs *legs, const struct labelled_disk *disk,
		       const struct labelled_disk *source, const struct leg *leg)
{
	if (!superblock_source_saw_failure(&source->label, disk->label.self)) {
		(void)complain("%s failed before the source was in sync, so a rollback since then would go "
			       "unnoticed. It needs a full rebuild: mirrorlogctl replace %s %s %s --wipe",
			       disk->path, source->label.name, leg->word.text,
			       shell_word(disk->path, "DISK").text);
		return false;
	}
	for (const struct leg *other = legs->items; other < legs->items + legs->count; other++)
		if (other->state == LEG_GOOD && other->in_use != NULL && other->in_use != source &&
		    !superblock_is_of_new_disk(&other->in_use->label) &&
		    !agrees_with(disk, other->in_use, leg))
			return false;
	return agrees_with(disk, source, leg);
}

/* Nothing records that a failed disk was too small, and once it is enlarged again its lost end looks like data. */
static bool still_fits(const struct labelled_disk *disk, const struct labelled_disk *source,
		       const struct leg *leg)
{
	const struct superblock *mirror = &source->label;
	bool fits = disk_fits(disk->path, &disk->traits, mirror, FIT_MEMBER, source->traits.sector_bytes);

	if (fit_room_bytes(mirror, &disk->traits) < mirror->size_bytes)
		(void)
		    complain("if it was shrunk, it has lost its end. Enlarge it, and then instead of re-add: "
			     "mirrorlogctl replace %s %s %s --wipe",
			     mirror->name, leg->word.text, shell_word(disk->path, "DISK").text);
	return fits;
}

/* The heartbeats stay, or the disk would look stale. The slots are cleared last, when no superblock calls the disk good. */
static bool write_returning(const struct disk *disk, const struct superblock *label)
{
	uint8_t *before = disk_buffer(SUPERBLOCK_AREA_BYTES);
	bool good = disk_read_metadata(disk, before, SUPERBLOCK_AREA_BYTES, 0) &&
		    metadata_reset_label(disk, label, before) && metadata_clear_slots(disk, label);

	free(before);
	return good;
}

static bool disk_renew(const struct arguments *arguments, const struct labelled_disk *labelled,
		       const struct superblock *mirror)
{
	struct superblock label = superblock_for_returning_disk(mirror, &labelled->label,
								(uint64_t)time(NULL));
	struct disk disk;
	bool good = disk_look(&disk, labelled->path, arguments->disks_dir != NULL) && disk_claim(&disk) &&
		    metadata_is_unchanged(&disk, labelled);

	if (good && disk.reused) {
		(void)complain("%s holds %s: it was used for something else after it left the mirror",
			       disk.path, disk.content);
		good = false;
	}
	good = good && write_returning(&disk, &label);
	disk_close(&disk);
	return good;
}

static enum exit_status re_add(const struct arguments *arguments, const struct found_disks *found)
{
	const struct labelled_disk *disk, *source;
	const struct leg *leg;
	struct legs legs;
	unsigned number;
	enum exit_status status = leg_find(arguments, found, &legs, &number);

	if (status != STATUS_GOOD)
		return status;
	leg = &legs.items[number];
	if (leg->state != LEG_OUT)
		return complain("leg %u is %s: only a disk that is out can be added again", number,
				leg_state_name(leg->state));
	if (uuid_is_zero(&leg->disk))
		return complain("leg %u has no disk. Next: mirrorlogctl add %s DISK", number,
				arguments->words[0]);
	if (arguments->automatic && !leg->failed_by_error)
		return complain(LEG_LEFT_ALONE, number, arguments->words[0]);
	source = leg_source_for(arguments->words[0], &legs, number);
	if (source == NULL)
		return STATUS_FAILED;
	disk = find_returning(arguments, found, leg);
	if (disk == NULL || !legs_agree_with(&legs, disk, number) || !may_return(&legs, disk, source, leg) ||
	    !last_copy_lets_source_go(arguments, found, leg) || !still_fits(disk, source, leg) ||
	    !legs_fencing_covers(&legs, number, disk->path))
		return STATUS_FAILED;
	status = leg_check_visibility(arguments, name_of_disk(disk), &leg->disk);
	if (status != STATUS_GOOD)
		return status;
	if (!disk_renew(arguments, disk, &source->label))
		return STATUS_FAILED;
	return leg_build(arguments, &legs, number, &leg->disk, 0);
}

static bool is_in_use(const struct arguments *arguments, const struct leg_view *view)
{
	const struct leg *leg = leg_named(arguments, view);

	if (leg == NULL || !leg_is_staying(view, leg))
		return false;
	(void)unchanged(LEG_IS_IN_USE, leg->in_use->path, leg->number, arguments->words[0],
			leg_state_name(leg->state));
	return true;
}

enum exit_status command_re_add(const struct arguments *arguments)
{
	return legs_with_reservation(arguments, RESERVE_ANY_DISK, is_in_use, re_add);
}
