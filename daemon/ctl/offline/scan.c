/* SPDX-License-Identifier: GPL-2.0-or-later */
/* mirrorlogctl scan: which mirrors the disks of this node belong to. */
#include <errno.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <sys/sysmacros.h>

#include "daemon/ctl/client/members.h"
#include "daemon/ctl/commands.h"
#include "daemon/ctl/disks/disk_faults.h"
#include "daemon/ctl/disks/metadata.h"
#include "daemon/ctl/table.h"
#include "daemon/port/control/json_add.h"
#include "daemon/port/disk/udev_state.h"
#include "protocol/disk/lineage.h"
#include "protocol/disk/proposal_text.h"

/* --- what is wrong --- */

/* `disk` is NULL for a problem of a whole mirror. */
[[gnu::format(printf, 4, 5)]] static void add_problem(struct json_object *problems, const char *code,
						      const struct labelled_disk *disk, const char *format,
						      ...)
{
	struct json_object *problem = json_object_new_object();
	va_list arguments;
	char *text;

	va_start(arguments, format);
	if (vasprintf(&text, format, arguments) < 0)
		abort();
	va_end(arguments);
	text_add(problem, "code", code);
	text_add(problem, "device", disk == NULL ? "" : disk->path);
	text_add(problem, "text", text);
	json_object_array_add(problems, problem);
	free(text);
}

/* Compare two disks of one mirror. */
static void check_pair(struct json_object *problems, const struct found_mirror *mirror,
		       const struct labelled_disk *a, const struct labelled_disk *b)
{
	char advice[DISK_ADVICE_BYTES];

	if (uuid_equal(leg_uuid(a), leg_uuid(b)))
		add_problem(problems, "duplicate", b, "%s",
			    disk_duplicate_advice(name_of_disk(a), name_of_disk(b), advice));
	else if (disk_faults_are_split(a, b) &&
		 !lineages_are_discarded(&a->label, &b->label, &mirror->current->label))
		add_problem(
		    problems, "split-brain", b,
		    "split brain: %s and %s were modified independently, and each lacks the other's writes. "
		    "Next, on a node that has the mirror active: mirrorlogctl status. If there is none, "
		    "for the disk whose data you want to keep: mirrorlogctl keep %s DISK",
		    a->path, b->path, mirror->word);
}

static void check_heartbeats(struct json_object *problems, const struct found_mirror *mirror,
			     const struct labelled_disk *disk)
{
	struct disk_verdict verdict;

	if (disk_faults_judge(mirror, disk, &verdict) && verdict.fault.kind != DISK_INTACT)
		add_problem(problems, "rejected", disk, "%s: %s. See SNAPSHOTS in mirrorlog-rescue(7)",
			    disk->path, disk_fault_text(verdict.fault.kind));
}

/* Only a leg or a spare needs the size that the mirror has now. A node cannot tell a disk that has shrunk from one to rescan. */
static void check_size(struct json_object *problems, const struct found_mirror *mirror,
		       const struct labelled_disk *disk)
{
	enum disk_role role = inventory_role(mirror, disk);
	const struct superblock *label = role == ROLE_FORMER ? &disk->label : &mirror->current->label;
	const struct fit fit = {MISFIT_TOO_SMALL, disk->traits.size_bytes,
				label->data_offset_bytes + label->size_bytes};
	char text[FIT_TEXT_BYTES];

	if (fit.has_bytes >= fit.limit_bytes)
		return;
	add_problem(
	    problems, misfit_name(fit.misfit), disk, "%s %s. %s", disk->path,
	    fit_text(fit, label, &disk->traits, text),
	    role == ROLE_SPARE
		? "Next: enlarge it, and rescan it"
		: "It has shrunk and lost its end, unless this node has not rescanned it since the mirror "
		  "grew. See WHICH DISKS FIT in mirrorlogctl(8)");
}

static void check_names(struct json_object *problems, const struct found_disks *found,
			const struct found_mirror *mirror)
{
	const struct superblock *label = &mirror->current->label;

	FOR_DISKS (disk, mirror->disks)
		if (strcmp(disk->label.name, label->name) != 0)
			add_problem(problems, "other-name", disk,
				    "%s has the name %s, because a rename did not reach all disks",
				    disk->path, disk->label.name);
	if (!mirror->is_mapped && inventory_called(found, label->name, mirror) != NULL)
		add_problem(
		    problems, "same-name", NULL,
		    "another mirror has the same name, so commands need the UUID. Next, if no node uses "
		    "this one: mirrorlogctl rename %s NEWNAME",
		    mirror->uuid);
}

static void check_udev(struct json_object *problems, const struct labelled_disk *disk)
{
	const char *objection;

	if (disk->major == 0 || disk->in_mirror)
		return;
	objection = udev_state_objection(udev_state_read(makedev(disk->major, disk->minor)));
	if (objection != NULL)
		add_problem(problems, "udev", disk, "%s %s", disk->path, objection);
}

static void check_mirror(struct json_object *problems, const struct found_disks *found,
			 const struct found_mirror *mirror)
{
	const struct superblock *label = &mirror->current->label;
	char change[PROPOSAL_TEXT_BYTES];

	if (label->proposal.wanted)
		add_problem(problems, "leg-change", NULL,
			    "a leg change (%s) waits for all nodes to vote for it",
			    proposal_text(label, change));
	for (size_t i = 0; i < mirror->disks.count; i++) {
		check_heartbeats(problems, mirror, mirror->disks.items[i]);
		check_size(problems, mirror, mirror->disks.items[i]);
		for (size_t other = i + 1; other < mirror->disks.count; other++)
			check_pair(problems, mirror, mirror->disks.items[i], mirror->disks.items[other]);
	}
	check_names(problems, found, mirror);
	FOR_DISKS (disk, mirror->disks)
		check_udev(problems, disk);
}

/* For a disk without a usable superblock. */
static void check_other(struct json_object *problems, const struct labelled_disk *disk)
{
	if (disk->error == -ETIMEDOUT)
		add_problem(problems, "no-answer", disk, "%s " INVENTORY_NO_ANSWER, disk->path);
	else if (disk->error != 0)
		add_problem(problems, "unreadable", disk, "%s cannot be read: %s", disk->path,
			    strerror(-disk->error));
	else if (disk->verdict == SUPERBLOCK_BROKEN)
		add_problem(problems, "damaged", disk, "%s has a damaged superblock", disk->path);
	else if (is_in_transit(disk))
		add_problem(problems, "in-transit", disk, SUPERBLOCK_TRANSIT_TEXT, disk->path);
	else if (disk->verdict == SUPERBLOCK_NEWER)
		add_problem(problems, "newer", disk, "%s belongs to a mirror that needs a newer mirrorlogd",
			    disk->path);
}

/* --- disks --- */

struct place {
	unsigned leg; /* the index under which the disk is listed; LEGS: none */
	const char *state;
};

/* The replacement of a leg in sync has another index. Only the last superblock of the old disk still records that connection. */
static struct place place_of_former(const struct superblock *current, const struct superblock *own)
{
	for (unsigned leg = 0; leg < LEGS; leg++)
		if (leg_set_has(own->legs[leg].replaces, own->self))
			return (struct place){uuid_equal(&own->legs[leg].disk, &current->legs[leg].disk)
						  ? leg
						  : LEGS,
					      "replaced"};
	if (!leg_set_has(current->listed, own->self) || uuid_is_zero(&current->legs[own->self].disk))
		return (struct place){LEGS, "removed"};
	return (struct place){own->self, "replaced"};
}

static struct place place_of(const struct found_mirror *mirror, const struct labelled_disk *disk)
{
	const struct superblock *current = &mirror->current->label;

	switch (inventory_role(mirror, disk)) {
	case ROLE_SPARE: return (struct place){LEGS, "spare"};
	case ROLE_JOINING: return (struct place){LEGS, "joining"};
	case ROLE_FORMER: return place_of_former(current, &disk->label);
	case ROLE_MEMBER:
	case ROLE_FAILED: break;
	}
	return (struct place){disk->label.self, leg_state_name(current->legs[disk->label.self].state)};
}

/* `disk` is NULL for a leg whose disk is not visible. */
static void add_disk(struct json_object *disks, const struct found_mirror *mirror,
		     const struct labelled_disk *disk, struct place place)
{
	struct json_object *object = json_object_new_object();
	char uuid[UUID_TEXT_BYTES];

	json_object_object_add(object, "leg",
			       place.leg == LEGS
				   ? NULL
				   : json_object_new_uint64(superblock_number_of(&mirror->current->label,
										 place.leg)));
	text_add(object, "state", place.state);
	text_add(object, "device", disk == NULL ? "" : disk->path);
	if (disk != NULL) {
		uuid_format(leg_uuid(disk), uuid);
		text_add(object, "wwid", disk->wwid);
		text_add(object, "disk", uuid);
		number_add(object, "size_bytes", disk->traits.size_bytes);
		number_add(object, "epoch", generation_epoch(disk->label.generation));
	}
	json_object_array_add(disks, object);
}

static void add_disks_of_leg(struct json_object *disks, const struct found_mirror *mirror, unsigned leg)
{
	FOR_DISKS (disk, mirror->disks)
		if (place_of(mirror, disk).leg == leg)
			add_disk(disks, mirror, disk, place_of(mirror, disk));
}

static struct json_object *describe_mirror(const struct found_disks *found, const struct found_mirror *mirror)
{
	const struct superblock *current = &mirror->current->label;
	struct json_object *object = json_object_new_object(), *disks;

	text_add(object, "name", current->name);
	text_add(object, "uuid", mirror->uuid);
	number_add(object, "size_bytes", current->size_bytes);
	flag_add(object, "shared", !superblock_has_one_writer(current));
	disks = array_add(object, "disks");
	for (unsigned number = 0; number < leg_set_count(current->listed); number++) {
		unsigned leg = superblock_leg_of(current, number);

		add_disks_of_leg(disks, mirror, leg);
		if (mirror->legs[leg] == NULL)
			add_disk(disks, mirror, NULL,
				 (struct place){leg, current->legs[leg].state == LEG_OUT
							 ? leg_state_name(LEG_OUT)
							 : "missing"});
	}
	add_disks_of_leg(disks, mirror, LEGS);
	check_mirror(array_add(object, "problems"), found, mirror);
	return object;
}

static struct json_object *describe_all(const struct found_disks *found)
{
	struct json_object *all = json_object_new_object(), *mirrors = array_add(all, "mirrors");
	struct json_object *problems = array_add(all, "problems");

	FOR_FOUND_MIRRORS (mirror, found)
		json_object_array_add(mirrors, describe_mirror(found, mirror));
	FOR_DISKS (disk, found->others)
		check_other(problems, disk);
	return all;
}

/* --- the table --- */

static void add_row(struct table *table, struct json_object *mirror, struct json_object *disk)
{
	char size[SIZE_TEXT_BYTES];

	table_row(table);
	table_cells(table, member_text(mirror, "name"),
		    member(disk, "leg") == NULL ? "-" : member_text(disk, "leg"), NULL);
	if (*member_text(disk, "device") == '\0') {
		table_cells(table, "(missing)", "", member_text(disk, "state"), NULL);
		return;
	}
	table_cells(table, member_text(disk, "device"), size_text(member_number(disk, "size_bytes"), size),
		    member_text(disk, "state"), member_text(disk, "epoch"), member_text(mirror, "uuid"),
		    NULL);
	if (*member_text(disk, "wwid") != '\0')
		table_cell(table, "%s", member_text(disk, "wwid"));
}

static void add_notes(struct table *table, struct json_object *problems)
{
	for (size_t i = 0; i < array_count(problems); i++)
		table_note(table, "%s", member_text(json_object_array_get_idx(problems, i), "text"));
}

static void print_table(struct json_object *all)
{
	struct json_object *mirrors = member(all, "mirrors");
	struct table table = TABLE_EMPTY;

	if (array_count(mirrors) == 0) {
		printf("no disk of this node belongs to a mirror\n");
	} else {
		table_row(&table);
		table_cells(&table, "MIRROR", "LEG", "DISK", "SIZE", "STATE", "EPOCH", "UUID", "WWID", NULL);
	}
	for (size_t i = 0; i < array_count(mirrors); i++) {
		struct json_object *mirror = json_object_array_get_idx(mirrors, i),
				   *disks = member(mirror, "disks");

		for (size_t j = 0; j < array_count(disks); j++)
			add_row(&table, mirror, json_object_array_get_idx(disks, j));
		add_notes(&table, member(mirror, "problems"));
	}
	add_notes(&table, member(all, "problems"));
	table_print(&table, stdout);
}

enum exit_status command_scan(const struct arguments *arguments)
{
	struct found_disks found;
	struct json_object *all;

	if (!inventory_take_quietly(arguments, &found))
		return STATUS_FAILED;
	all = describe_all(&found);
	if (arguments->json)
		puts(json_object_to_json_string_ext(all, JSON_C_TO_STRING_NOSLASHESCAPE));
	else
		print_table(all);
	json_object_put(all);
	inventory_free(&found);
	return STATUS_GOOD;
}
