/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/ctl/online/legs.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/sysmacros.h>

#include "common/shell_word.h"
#include "daemon/ctl/client/connection.h"
#include "daemon/ctl/client/members.h"
#include "daemon/ctl/client/reserve.h"
#include "daemon/ctl/disks/disk_faults.h"
#include "daemon/ctl/disks/history.h"
#include "daemon/ctl/disks/scsi_fencing.h"
#include "daemon/ctl/online/consequences.h"
#include "daemon/ctl/online/wait.h"
#include "daemon/port/system/sysfs.h"
#include "protocol/disk/ranking.h"

/* --- legs as the daemon knows them --- */

/* True if the daemon uses this device, or one of its paths. A snapshot has the same superblock, so that cannot tell. */
static bool is_used_as(const struct labelled_disk *disk, const struct leg *leg)
{
	const char *slash = strrchr(leg->device, '/');
	char number[32], slave[FIND_PATH_BYTES + 16];

	(void)snprintf(number, sizeof(number), "%u:%u", disk->major, disk->minor);
	if (disk->major == 0 || *leg->device_number == '\0')
		return strcmp(disk->path, leg->device) == 0;
	if (strcmp(number, leg->device_number) == 0)
		return true;
	(void)snprintf(slave, sizeof(slave), "slaves%s/dev", slash == NULL ? "" : slash);
	return sysfs_read(makedev(disk->major, disk->minor), slave, number, sizeof(number));
}

static void find_disk_in_use(const struct found_disks *found, struct leg *leg)
{
	const struct found_mirror *mirror = inventory_mirror_of(found,
								inventory_disk_by_uuid(found, &leg->disk,
										       NULL));

	if (mirror == NULL || leg->state == LEG_OUT)
		return;
	FOR_DISKS (disk, mirror->disks)
		if (leg_has_uuid(disk, &leg->disk) && is_used_as(disk, leg))
			leg->in_use = disk;
}

/* Two names of one file, as in /dev/disk and /dev. */
static bool is_same_path(const char *path, const char *other)
{
	char *one = realpath(path, NULL), *two = realpath(other, NULL);
	bool same = one != NULL && two != NULL && strcmp(one, two) == 0;

	free(one);
	free(two);
	return same;
}

/* The disk has the leg's superblock, but the daemon uses another one, and nothing shows that they are two paths to one disk. */
static bool is_copy(const struct labelled_disk *disk, const struct leg *leg)
{
	struct disk one, other;

	if (leg->in_use == NULL || leg->in_use == disk)
		return false;
	return !disk_look(&one, disk->path, true) || !disk_look(&other, leg->in_use->path, true) ||
	       !disks_are_one(&one, &other);
}

/* A disk that is gone has no path: then its UUID will do, or the number of the leg. */
static bool is_called(const struct leg *leg, const struct found_disks *found, const char *word)
{
	const struct labelled_disk *disk = inventory_disk(found, word);
	char number[8], uuid[UUID_TEXT_BYTES];

	if (*word == '\0') /* like the device of a leg that is gone */
		return false;
	uuid_format(&leg->disk, uuid);
	(void)snprintf(number, sizeof(number), "%u", leg->number);
	if (strcmp(word, number) == 0 || strcmp(word, uuid) == 0 || strcmp(word, leg->device_number) == 0 ||
	    strcmp(word, leg->device) == 0 || is_same_path(word, leg->device))
		return true;
	return leg_has_uuid(disk, &leg->disk) && !is_copy(disk, leg);
}

/* The daemon remembers the WWID of a disk that is gone. */
static leg_set_t legs_with_wwid(const struct legs *legs, const char *word)
{
	leg_set_t matching = 0;

	for (unsigned leg = 0; leg < legs->count; leg++)
		if (wwid_matches(legs->items[leg].wwid, word))
			matching |= leg_bit(leg);
	return matching;
}

enum exit_status legs_ask(const struct arguments *arguments, const struct found_disks *found,
			  struct legs *ret_legs, struct json_object **ret_mirror)
{
	const char *name = arguments->words[0];
	enum exit_status status = daemon_mirror(arguments->run_dir, name, ret_mirror);

	*ret_legs = (struct legs){.count = 0};
	if (status != STATUS_GOOD)
		return status;
	if (member_number(*ret_mirror, "regions") == 0)
		return complain_not_active(name, *ret_mirror);
	if (arguments->automatic && !member_flag(*ret_mirror, "failed_by_error"))
		return complain("%s has no leg that has failed with an error, so it is left alone", name);
	*ret_legs = legs_decode(*ret_mirror);
	for (unsigned leg = 0; leg < ret_legs->count; leg++) {
		find_disk_in_use(found, &ret_legs->items[leg]);
		if (ret_legs->items[leg].state == LEG_OUT && leg_set_has(arguments->undrained, leg))
			return complain("leg %u of %s has just failed. Repeat the command", leg, name);
	}
	if (arguments->undrained >> ret_legs->count != 0)
		return complain(
		    "a leg of %s has just been removed. Check the numbers, and repeat the command", name);
	return STATUS_GOOD;
}

/* The leg with the index that the disk had; NULL if there is none. */
static const struct leg *former_leg(const struct found_disks *found, const struct legs *legs,
				    const struct labelled_disk *disk)
{
	const struct superblock *current = &inventory_mirror_of(found, disk)->current->label;
	unsigned number = superblock_number_of(current, disk->label.self);

	return leg_set_has(current->listed, disk->label.self) && number < legs->count ? &legs->items[number]
										      : NULL;
}

static enum exit_status complain_no_leg(const struct arguments *arguments, const struct found_disks *found,
					const struct legs *legs)
{
	const char *name = arguments->words[0], *word = arguments->words[1];
	const struct labelled_disk *disk = inventory_disk(found, word);
	bool has_label = is_leg(disk) && inventory_selects(found, disk, arguments->identity);
	const struct leg *leg = has_label ? former_leg(found, legs, disk) : NULL;

	if (has_label && leg == NULL)
		return complain("%s is not a leg of %s any more. To add it, with a full rebuild: "
				"mirrorlogctl add %s %s --wipe",
				word, name, name, shell_word(word, "DISK").text);
	if (leg != NULL && leg->in_use != NULL && leg_has_uuid(disk, &leg->disk))
		return complain("%s is a copy of leg %u of %s, or another path to it. The mirror uses %s",
				word, leg->number, name, leg->in_use->path);
	if (leg != NULL && leg->state == LEG_OUT)
		return complain("%s no longer belongs to %s, and needs a full rebuild. If its data is not "
				"needed: mirrorlogctl replace %s %s %s --wipe",
				word, name, name, leg->word.text, shell_word(word, "DISK").text);
	return complain("%s is not a disk of %s, as far as this node sees. A leg can also be given as 0 %s "
			"%u. Next: mirrorlogctl status",
			word, name, legs->count == LEGS_MIN ? "or" : "to", legs->count - 1);
}

static leg_set_t legs_named(const struct arguments *arguments, const struct found_disks *found,
			    const struct legs *legs)
{
	bool was_wwid = arguments->typed_leg != arguments->words[1];
	leg_set_t named = 0;

	for (unsigned leg = 0; leg < legs->count && named == 0; leg++)
		if (is_called(&legs->items[leg], found, arguments->words[1]))
			named = leg_bit(leg);
	if (named == 0 || was_wwid)
		named |= legs_with_wwid(legs, arguments->typed_leg);
	return named;
}

enum exit_status leg_find(const struct arguments *arguments, const struct found_disks *found,
			  struct legs *ret_legs, unsigned *ret_leg)
{
	struct json_object *mirror;
	enum exit_status status = legs_ask(arguments, found, ret_legs, &mirror);
	leg_set_t named;

	json_object_put(mirror);
	*ret_leg = 0;
	if (status != STATUS_GOOD)
		return status;
	named = legs_named(arguments, found, ret_legs);
	if (named == 0)
		return complain_no_leg(arguments, found, ret_legs);
	if (leg_set_count(named) > 1)
		return complain("several legs of %s have or had the WWID %s. Give the leg's number instead. "
				"Next: mirrorlogctl status",
				arguments->words[0], arguments->typed_leg);
	*ret_leg = leg_set_first(named);
	return STATUS_GOOD;
}

struct superblock legs_superblock(const struct legs *legs)
{
	const struct leg *end = legs->items + legs->count;
	struct superblock superblock = {.generation = 0};

	for (const struct leg *leg = legs->items; leg < end; leg++)
		if (leg->in_use != NULL && leg->in_use->label.generation > superblock.generation)
			superblock = leg->in_use->label;
	superblock_list_legs(&superblock, 0);
	for (const struct leg *leg = legs->items; leg < end; leg++) {
		superblock.listed |= leg_bit(leg->index);
		superblock.legs[leg->index].number = leg->number;
		superblock.legs[leg->index].disk = leg->disk;
		superblock.legs[leg->index].state = leg->state;
		if (leg->replaces != 0)
			superblock.legs[leg->index]
			    .replaces = leg_bit(legs->items[leg_set_first(leg->replaces)].index);
		if (leg->is_source)
			superblock.source = leg->index;
	}
	return superblock;
}

const struct labelled_disk *leg_source_for(const char *name, const struct legs *legs, unsigned leg)
{
	const struct superblock superblock = legs_superblock(legs);
	const struct leg *other = &legs->items[leg == 0];
	leg_set_t in_sync = legs_in_state(legs, LEG_GOOD) & ~leg_bit(leg), readable = 0;
	unsigned best;

	for (const struct leg *next = legs->items; next < legs->items + legs->count; next++)
		if (leg_set_has(in_sync, next->number) && next->in_use != NULL)
			readable |= leg_bit(next->index);
	/* The daemons copy from the source, so `re-add` must compare the heartbeats with that. */
	best = leg_set_has(readable, superblock.source)
		   ? superblock.source
		   : ranking_best(&superblock, readable, superblock_site(&superblock, superblock.source));
	if (best != LEGS)
		return legs->items[superblock_number_of(&superblock, best)].in_use;
	if (in_sync != 0)
		(void)complain(
		    "this node cannot read leg %u of %s, which is the source. Next: mirrorlogctl status",
		    leg_set_first(in_sync), name);
	else
		(void)complain("leg %u of %s is %s: leg %u has the only complete data", other->number, name,
			       leg_state_name(other->state), leg);
	return NULL;
}

bool legs_agree_with(const struct legs *legs, const struct labelled_disk *disk, unsigned leg)
{
	for (const struct leg *other = legs->items; other < legs->items + legs->count; other++) {
		if (other->in_use == NULL || !disk_faults_are_split(disk, other->in_use))
			continue;
		(void)complain("split brain: %s was modified without the other disk%s. If its data is not "
			       "needed: mirrorlogctl replace %s %s %s --wipe",
			       disk->path, legs->count == LEGS_MIN ? "" : "s", other->in_use->label.name,
			       legs->items[leg].word.text, shell_word(disk->path, "DISK").text);
		return false;
	}
	return true;
}

bool legs_fencing_covers(const struct legs *legs, unsigned leg, const char *path)
{
	for (const struct leg *other = legs->items; other < legs->items + legs->count; other++)
		if (other->number != leg && other->in_use != NULL &&
		    !scsi_fencing_covers(path, other->in_use->path))
			return false;
	return true;
}

/* --- results that hold already --- */

bool legs_result_holds(const struct arguments *arguments, const struct found_disks *found,
		       result_holds_fn *holds_fn)
{
	struct answer answer = daemon_status(arguments->run_dir);
	struct leg_view view = {.found = found, .mirror = status_mirror(answer.object, arguments->words[0])};
	struct found_disks searched;
	bool holds = false;

	/* For automatic healing, a command that has done nothing has failed. */
	if (!arguments->automatic && member_flag(answer.object, "quorate") &&
	    member_flag(view.mirror, "active") &&
	    (found != NULL || inventory_take_quietly(arguments, &searched))) {
		if (found == NULL)
			view.found = &searched;
		view.legs = legs_decode(view.mirror);
		for (unsigned leg = 0; leg < view.legs.count; leg++)
			find_disk_in_use(view.found, &view.legs.items[leg]);
		holds = holds_fn(arguments, &view);
		if (found == NULL)
			inventory_free(&searched);
	}
	json_object_put(answer.object);
	if (holds)
		wait_for_reload(arguments);
	return holds;
}

const struct leg *leg_named(const struct arguments *arguments, const struct leg_view *view)
{
	leg_set_t named = legs_named(arguments, view->found, &view->legs);

	return leg_set_count(named) == 1 ? &view->legs.items[leg_set_first(named)] : NULL;
}

bool leg_is_staying(const struct leg_view *view, const struct leg *leg)
{
	const struct leg *replacement = legs_replacement_of(&view->legs, leg->number);

	return leg->in_use != NULL && *leg->fault == '\0' &&
	       (replacement == NULL || replacement->state == LEG_OUT);
}

const struct leg *leg_working_at(const struct leg_view *view, const char *path)
{
	const struct labelled_disk *disk = inventory_disk(view->found, path);

	for (const struct leg *leg = view->legs.items; leg < view->legs.items + view->legs.count; leg++)
		if (leg->in_use == disk && leg_is_staying(view, leg))
			return leg;
	return NULL;
}

bool leg_has_left(const struct arguments *arguments, const struct leg_view *view)
{
	const struct labelled_disk *disk = inventory_disk(view->found, arguments->words[1]);
	struct history_entry entry;
	bool all_are_visible = true;

	if (legs_named(arguments, view->found, &view->legs) != 0)
		return false;
	for (const struct leg *leg = view->legs.items; leg < view->legs.items + view->legs.count; leg++) {
		if (leg_has_uuid(disk, &leg->disk))
			return false;
		all_are_visible &= uuid_is_zero(&leg->disk) ||
				   inventory_disk_by_uuid(view->found, &leg->disk, NULL) != NULL;
	}
	if (is_leg(disk) && inventory_selects(view->found, disk, arguments->identity) &&
	    !superblock_is_of_new_disk(&disk->label) &&
	    inventory_role(inventory_mirror_of(view->found, disk), disk) == ROLE_FORMER)
		return true;
	if (!history_of_disk(arguments, arguments->identity, arguments->words[1], &entry) || entry.was_spare)
		return false;
	for (const struct leg *leg = view->legs.items; leg < view->legs.items + view->legs.count; leg++)
		if (uuid_equal(&leg->disk, &entry.disk))
			return false;
	/* The disk may have joined again since, and be the one that is missing. */
	return all_are_visible;
}

void leg_note_departure(const struct arguments *arguments, const struct legs *legs, const struct leg *leg)
{
	const struct superblock superblock = legs_superblock(legs);

	history_note(arguments, HISTORY_LEFT, &superblock, &leg->disk,
		     is_leg_number(arguments->words[1]) ? leg->device : arguments->words[1]);
}

/* --- changes --- */

enum exit_status leg_request(const struct arguments *arguments, struct leg_change change)
{
	struct control_request request = {
	    .type = arguments->automatic ? CONTROL_HEAL_LEG : CONTROL_CHANGE_LEG,
	    .change = change,
	    .force = arguments->force && !arguments->automatic && change.state == LEG_OUT,
	};
	struct answer answer;

	(void)strcpy(request.name, arguments->words[0]); /* a valid name fits */
	answer = daemon_ask(arguments->run_dir, &request);
	/* A daemon of release 0.7 does not know `force`, and refuses nothing because of a hang. */
	if (request.force && answer.result.code == RESULT_UNKNOWN_MEMBER) {
		request.force = false;
		answer = daemon_ask(arguments->run_dir, &request);
	}
	answer_complain(&answer);
	json_object_put(answer.object);
	if (answer.status == STATUS_GOOD && !arguments->automatic)
		wait_for_reload(arguments);
	return answer.status;
}

struct leg_change leg_failure(const struct leg *leg)
{
	return (struct leg_change){.leg = leg->number, .state = LEG_OUT, .disk = leg->disk};
}

enum exit_status leg_check_visibility(const struct arguments *arguments, struct disk_name disk,
				      const struct uuid *uuid)
{
	struct control_request request = {.type = CONTROL_CHECK_DISK, .change = {.disk = *uuid}};
	char name[DISK_NAME_BYTES];
	struct answer answer;

	(void)strcpy(request.name, arguments->words[0]); /* a valid name fits */
	answer = daemon_ask(arguments->run_dir, &request);
	if (answer.status != STATUS_GOOD)
		(void)complain("%s was not added, and %s is unchanged: %s", disk_name_text(disk, name),
			       request.name, answer.error);
	else if (*member_text(answer.object, "text") != '\0')
		(void)complain("warning: %s", member_text(answer.object, "text"));
	json_object_put(answer.object);
	return answer.status;
}

enum exit_status leg_build(const struct arguments *arguments, const struct legs *legs, unsigned leg,
			   const struct uuid *disk, leg_set_t replaces)
{
	const char *name = arguments->words[0];
	const struct leg_change change = {.leg = leg,
					  .state = LEG_BUILDING,
					  .disk = *disk,
					  .replaces = replaces};
	leg_set_t replaced = leg < legs->count ? legs->items[leg].replaces : replaces;
	enum exit_status status = leg_request(arguments, change);

	if (status != STATUS_GOOD)
		return status;
	if ((replaced & ~legs_in_state(legs, LEG_OUT)) == 0)
		printf("leg %u of %s is being rebuilt%s. Next: mirrorlogctl status\n", leg, name,
		       leg < legs->count && uuid_equal(disk, &legs->items[leg].disk)
			   ? " where it may have missed writes"
			   : " in full");
	else
		printf("leg %u of %s is being rebuilt, and then takes the place of leg %u. The previous disk "
		       "is in use until then. Next: mirrorlogctl %s %s\n",
		       leg, name, leg_set_first(replaced),
		       (legs_in_state(legs, LEG_OUT) & ~leg_bit(leg)) == 0 ? "wait" : "status", name);
	consequences_print(name, legs, change);
	return STATUS_GOOD;
}

/* --- commands --- */

/* `holds_fn` may be NULL. */
static enum exit_status search_and_run(const struct arguments *arguments, result_holds_fn *holds_fn,
				       disks_command_fn *run_fn)
{
	struct found_disks found;
	enum exit_status status;

	if (!inventory_take(arguments, &found))
		return STATUS_FAILED;
	if (!inventory_is_supported(&found, arguments->identity))
		status = STATUS_FAILED;
	else if (holds_fn != NULL && legs_result_holds(arguments, &found, holds_fn))
		status = STATUS_GOOD;
	else
		status = run_fn(arguments, &found);
	inventory_free(&found);
	return status;
}

enum exit_status legs_with_disks(const struct arguments *arguments, disks_command_fn *run_fn)
{
	return search_and_run(arguments, NULL, run_fn);
}

/*
 * A reservation writes to the superblocks, so the result is checked before it. It is checked again afterwards, because the same
 * command may have run on another node meanwhile.
 */
enum exit_status legs_with_reservation(const struct arguments *arguments, const char *path,
				       result_holds_fn *holds_fn, disks_command_fn *run_fn)
{
	struct arguments reserved = *arguments;
	enum exit_status status;

	if (legs_result_holds(arguments, NULL, holds_fn))
		return STATUS_GOOD;
	status = reserve(&reserved, path);
	return status == STATUS_GOOD ? search_and_run(&reserved, holds_fn, run_fn) : status;
}
