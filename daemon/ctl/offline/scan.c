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
#include "protocol/disk/lineage.h"
#include "protocol/disk/proposal_text.h"
#include "protocol/disk/selection.h"

/* --- what is wrong with a mirror --- */

/* Compare two disks of one mirror. */
static void pair_note(struct table *table, const struct found_mirror *mirror, const struct labelled_disk *a,
		      const struct labelled_disk *b)
{
	char advice[DISK_ADVICE_BYTES];

	if (uuid_equal(leg_uuid(a), leg_uuid(b)))
		table_note(table, "%s", disk_duplicate_advice(name_of_disk(a), name_of_disk(b), advice));
	else if (superblocks_diverge(&a->label, &b->label) &&
		 !lineages_are_discarded(&a->label, &b->label, &mirror->current->label))
		table_note(
		    table,
		    "split brain: %s and %s were modified independently, and each lacks the other's writes. "
		    "Next, on a node that has the mirror active: mirrorlogctl status. If there is none, "
		    "for the disk whose data you want to keep: mirrorlogctl keep %s DISK",
		    a->path, b->path, mirror->word);
}

static void fault_note(struct table *table, const struct found_mirror *mirror,
		       const struct labelled_disk *disk)
{
	struct disk_verdict verdict;

	if (disk_faults_judge(mirror, disk, &verdict) && verdict.fault.kind != DISK_INTACT)
		table_note(table, "%s: %s. See SNAPSHOTS in mirrorlog-rescue(7)", disk->path,
			   disk_fault_text(verdict.fault.kind));
}

static void name_notes(struct table *table, const struct found_disks *found,
		       const struct found_mirror *mirror)
{
	const struct superblock *label = &mirror->current->label;

	FOR_DISKS (disk, mirror->disks)
		if (strcmp(disk->label.name, label->name) != 0)
			table_note(table, "%s has the name %s, because a rename did not reach all disks",
				   disk->path, disk->label.name);
	if (!mirror->is_mapped && inventory_called(found, label->name, mirror) != NULL)
		table_note(
		    table,
		    "another mirror has the same name, so commands need the UUID. Next, if no node uses "
		    "this one: mirrorlogctl rename %s NEWNAME",
		    mirror->uuid);
}

static void mirror_notes(struct table *table, const struct found_disks *found,
			 const struct found_mirror *mirror)
{
	const struct superblock *label = &mirror->current->label;
	char change[PROPOSAL_TEXT_BYTES];

	if (label->proposal.wanted)
		table_note(table, "a leg change (%s) waits for all nodes to vote for it",
			   proposal_text(label, change));
	for (size_t i = 0; i < mirror->disks.count; i++) {
		fault_note(table, mirror, mirror->disks.items[i]);
		for (size_t other = i + 1; other < mirror->disks.count; other++)
			pair_note(table, mirror, mirror->disks.items[i], mirror->disks.items[other]);
	}
	name_notes(table, found, mirror);
}

/* --- disks --- */

static void disk_add(struct table *table, const struct found_mirror *mirror, const struct labelled_disk *disk)
{
	const struct superblock *speaker = &mirror->current->label;
	enum disk_role role = inventory_role(mirror, disk);
	unsigned leg = disk->label.self;
	bool listed = leg_set_has(speaker->listed, leg), spare = role == ROLE_SPARE;
	bool replaced = role == ROLE_FORMER || role == ROLE_JOINING;
	char size[SIZE_TEXT_BYTES];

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
	table_cell(table, "%" PRIu64, generation_epoch(disk->label.generation));
	table_cell(table, "%s", mirror->uuid);
	if (disk->wwid[0] != '\0')
		table_cell(table, "%s", disk->wwid);
}

static void mirror_add(struct table *table, const struct found_disks *found,
		       const struct found_mirror *mirror)
{
	const struct superblock *speaker = &mirror->current->label;

	for (unsigned number = 0; number < leg_set_count(speaker->listed); number++) {
		unsigned leg = superblock_leg_of(speaker, number);

		FOR_DISKS (disk, mirror->disks)
			if (disk->label.self == leg && inventory_role(mirror, disk) != ROLE_SPARE)
				disk_add(table, mirror, disk);
		if (mirror->legs[leg] == NULL) {
			table_row(table);
			table_cell(table, "%s", speaker->name);
			table_cell(table, "%u", number);
			table_cells(table, "(missing)", "",
				    speaker->legs[leg].state == LEG_OUT ? leg_state_name(LEG_OUT) : "missing",
				    NULL);
		}
	}
	FOR_DISKS (disk, mirror->disks)
		if (inventory_role(mirror, disk) == ROLE_SPARE ||
		    !leg_set_has(speaker->listed, disk->label.self))
			disk_add(table, mirror, disk);
	mirror_notes(table, found, mirror);
}

static void unreadable_add(struct table *table, const struct labelled_disk *disk)
{
	if (disk->error == -ETIMEDOUT)
		table_note(table, "%s " INVENTORY_NO_ANSWER, disk->path);
	else if (disk->error != 0)
		table_note(table, "%s cannot be read: %s", disk->path, strerror(-disk->error));
	else if (disk->verdict == SUPERBLOCK_BROKEN)
		table_note(table, "%s has a damaged superblock", disk->path);
	else if (is_in_transit(disk))
		table_note(table, SUPERBLOCK_TRANSIT_TEXT, disk->path);
	else if (disk->verdict == SUPERBLOCK_NEWER)
		table_note(table, "%s belongs to a mirror that needs a newer mirrorlogd", disk->path);
}

static void objection_add(struct table *table, const struct labelled_disk *disk)
{
	const char *objection;

	if (disk->major == 0 || disk->in_mirror)
		return;
	objection = udev_state_objection(udev_state_read(makedev(disk->major, disk->minor)));
	if (objection != NULL)
		table_note(table, "%s %s", disk->path, objection);
}

enum exit_status command_scan(const struct arguments *arguments)
{
	struct table table = TABLE_EMPTY;
	struct found_disks found;

	if (!inventory_take_quietly(arguments, &found))
		return STATUS_FAILED;
	if (found.mirror_count == 0) {
		printf("no disk of this node belongs to a mirror\n");
	} else {
		table_row(&table);
		table_cells(&table, "MIRROR", "LEG", "DISK", "SIZE", "STATE", "EPOCH", "UUID", "WWID", NULL);
	}
	FOR_FOUND_MIRRORS (mirror, &found) {
		mirror_add(&table, &found, mirror);
		FOR_DISKS (disk, mirror->disks)
			objection_add(&table, disk);
	}
	FOR_DISKS (disk, found.others)
		unreadable_add(&table, disk);
	table_print(&table, stdout);
	inventory_free(&found);
	return STATUS_GOOD;
}
