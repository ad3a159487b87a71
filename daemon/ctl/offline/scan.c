/* SPDX-License-Identifier: GPL-2.0-or-later */
/* mirrorlogctl scan: which mirrors the disks of this node belong to. */
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/sysmacros.h>

#include "daemon/ctl/commands.h"
#include "daemon/ctl/disks/disk_faults.h"
#include "daemon/ctl/disks/metadata.h"
#include "daemon/ctl/table.h"
#include "daemon/port/disk/udev_state.h"
#include "protocol/proposal_text.h"
#include "protocol/selection.h"

static bool is_of(const struct labelled_disk *disk, const struct superblock *mirror)
{
	return is_leg(disk) && uuid_equal(&disk->label.mirror, &mirror->mirror);
}

/* --- what is wrong with a mirror --- */

/* Compare two disks of one mirror. */
static void pair_note(struct table *table, const struct found_disks *found, const struct labelled_disk *a,
		      const struct labelled_disk *b)
{
	char advice[DISK_ADVICE_BYTES];

	if (uuid_equal(leg_uuid(a), leg_uuid(b)))
		table_note(table, "%s", disk_duplicate_advice(name_of_disk(a), name_of_disk(b), advice));
	else if (superblocks_diverge(&a->label, &b->label))
		table_note(
		    table,
		    "split brain: %s and %s were modified independently, and each records the other as out. "
		    "Next, on a node that has the mirror active: mirrorlogctl status. If there is none, "
		    "for the disk whose data you want to keep: mirrorlogctl keep %s DISK",
		    a->path, b->path, metadata_word(found, a).text);
}

static void fault_note(struct table *table, const struct found_disks *found, const struct labelled_disk *disk)
{
	struct disk_verdict verdict;

	if (disk_faults_judge(found, disk, &verdict) && verdict.fault.kind != DISK_INTACT)
		table_note(table, "%s: %s. See SNAPSHOTS in mirrorlog(7)", disk->path,
			   disk_fault_text(verdict.fault.kind));
}

static void name_notes(struct table *table, const struct found_disks *found, const struct superblock *label)
{
	bool is_shared = false, is_active = false;
	char uuid[UUID_TEXT_BYTES];

	uuid_format(&label->mirror, uuid);
	for (const struct labelled_disk *disk = found->items; disk < found->items + found->count; disk++) {
		is_shared |= is_leg(disk) && !is_of(disk, label) &&
			     metadata_selects(found, disk, label->name);
		is_active |= is_of(disk, label) && disk->in_mirror;
		if (is_of(disk, label) && strcmp(disk->label.name, label->name) != 0)
			table_note(table, "%s has the name %s, because a rename did not reach all disks",
				   disk->path, disk->label.name);
	}
	if (is_shared && !is_active)
		table_note(
		    table,
		    "another mirror has the same name, so commands need the UUID. Next, if no node uses "
		    "this one: mirrorlogctl rename %s NEWNAME",
		    uuid);
}

static void mirror_notes(struct table *table, const struct found_disks *found, const struct superblock *label)
{
	const struct labelled_disk *end = found->items + found->count;
	char change[PROPOSAL_TEXT_BYTES];

	if (label->proposal.wanted)
		table_note(table, "a leg change (%s) waits for all nodes to acknowledge it",
			   proposal_text(label, change));
	for (const struct labelled_disk *a = found->items; a < end; a++) {
		if (is_of(a, label))
			fault_note(table, found, a);
		for (const struct labelled_disk *b = a + 1; b < end; b++)
			if (is_of(a, label) && is_of(b, label))
				pair_note(table, found, a, b);
	}
	name_notes(table, found, label);
}

/* --- disks --- */

static bool is_unused_spare(const struct found_disks *found, const struct labelled_disk *disk)
{
	return is_spare(disk) && !metadata_has_joined(found, disk);
}

static void disk_add(struct table *table, const struct labelled_disk *disk, const struct superblock *speaker,
		     bool spare)
{
	unsigned leg = disk->label.self;
	bool listed = leg_set_has(speaker->listed, leg);
	bool replaced = !uuid_equal(leg_uuid(disk), &speaker->legs[leg].disk);
	char size[SIZE_TEXT_BYTES], uuid[UUID_TEXT_BYTES];

	uuid_format(&speaker->mirror, uuid);
	table_row(table);
	table_cell(table, "%s", speaker->name);
	if (spare || !listed)
		table_cell(table, "-");
	else
		table_cell(table, "%u", superblock_number_of(speaker, leg));
	table_cells(table, disk->path, size_text(disk->traits.size_bytes, size),
		    spare      ? "spare"
		    : !listed  ? "removed"
		    : replaced ? "replaced"
			       : leg_state_name(speaker->legs[leg].state),
		    NULL);
	table_cell(table, "%" PRIu64, disk->label.generation);
	table_cell(table, "%s", uuid);
	if (disk->wwid[0] != '\0')
		table_cell(table, "%s", disk->wwid);
}

static void mirror_add(struct table *table, const struct found_disks *found, const struct superblock *speaker)
{
	for (unsigned number = 0; number < leg_set_count(speaker->listed); number++) {
		unsigned leg = superblock_leg_of(speaker, number);
		bool missing = true;

		for (size_t i = 0; i < found->count; i++) {
			const struct labelled_disk *disk = &found->items[i];

			if (!is_of(disk, speaker) || disk->label.self != leg || is_unused_spare(found, disk))
				continue;
			disk_add(table, disk, speaker, false);
			missing = missing && !uuid_equal(leg_uuid(disk), &speaker->legs[leg].disk);
		}
		if (missing) {
			table_row(table);
			table_cell(table, "%s", speaker->name);
			table_cell(table, "%u", number);
			table_cells(table, "(missing)", "", leg_state_name(speaker->legs[leg].state), NULL);
		}
	}
	for (const struct labelled_disk *disk = found->items; disk < found->items + found->count; disk++)
		if (is_of(disk, speaker) &&
		    (is_unused_spare(found, disk) || !leg_set_has(speaker->listed, disk->label.self)))
			disk_add(table, disk, speaker, is_unused_spare(found, disk));
	mirror_notes(table, found, speaker);
}

static void unreadable_add(struct table *table, const struct labelled_disk *disk)
{
	if (disk->error == -ETIMEDOUT)
		table_note(table, "%s " METADATA_NO_ANSWER, disk->path);
	else if (disk->error != 0)
		table_note(table, "%s cannot be read: %s", disk->path, strerror(-disk->error));
	else if (disk->verdict == SUPERBLOCK_BROKEN)
		table_note(table, "%s has a damaged superblock", disk->path);
	else if (disk->verdict == SUPERBLOCK_NEWER && disk->label.in_transit)
		table_note(table, SUPERBLOCK_TRANSIT_TEXT, disk->path);
	else if (disk->verdict == SUPERBLOCK_NEWER)
		table_note(table, "%s belongs to a mirror that needs a newer mirrorlogd", disk->path);
}

static void objection_add(struct table *table, const struct labelled_disk *disk)
{
	const char *objection;

	if (!is_leg(disk) || disk->major == 0 || disk->in_mirror)
		return;
	objection = udev_state_objection(udev_state_read(makedev(disk->major, disk->minor)));
	if (objection != NULL)
		table_note(table, "%s %s", disk->path, objection);
}

enum exit_status command_scan(const struct arguments *arguments)
{
	struct table table = TABLE_EMPTY;
	struct found_disks found;

	if (!metadata_find_quietly(arguments, &found))
		return STATUS_FAILED;
	for (size_t i = 0; i < found.count; i++) {
		if (!is_leg(&found.items[i]) ||
		    metadata_current(&found, &found.items[i].label.mirror) != &found.items[i])
			continue;
		if (table.count == 0) {
			table_row(&table);
			table_cells(&table, "MIRROR", "LEG", "DISK", "SIZE", "STATE", "GENERATION", "UUID",
				    "WWID", NULL);
		}
		mirror_add(&table, &found, &found.items[i].label);
	}
	if (table.count == 0)
		printf("no disk of this node belongs to a mirror\n");
	for (size_t i = 0; i < found.count; i++) {
		unreadable_add(&table, &found.items[i]);
		objection_add(&table, &found.items[i]);
	}
	table_print(&table, stdout);
	find_free(found.items, found.count);
	return STATUS_GOOD;
}
