/* SPDX-License-Identifier: GPL-2.0-or-later */
/* mirrorlogctl spare: disks that wait to replace a leg of one mirror. */
#include <stdio.h>
#include <string.h>

#include "common/duration.h"
#include "daemon/ctl/client/connection.h"
#include "daemon/ctl/client/external.h"
#include "daemon/ctl/client/members.h"
#include "daemon/ctl/online/new_disk.h"
#include "daemon/ctl/client/reserve.h"
#include "daemon/ctl/disks/history.h"
#include "daemon/ctl/online/set.h"
#include "daemon/ctl/online/spare_state.h"
#include "daemon/ctl/outcome.h"
#include "daemon/ctl/table.h"
#include "daemon/port/control/json_add.h"

/* Longer than the restart of an array controller or a switch. */
#define SPARE_AFTER_DEFAULT_S 600

static bool is_waiting(const struct found_disks *found, const struct labelled_disk *disk, const char *name)
{
	return is_spare(disk) && inventory_selects(found, disk, name) &&
	       inventory_role(inventory_mirror_of(found, disk), disk) == ROLE_SPARE;
}

/* --- add --- */

/* spare_state() cannot ask the other nodes once this command has the reservation. */
static bool is_added(const struct arguments *arguments, const struct leg_view *view)
{
	const struct labelled_disk *spare = inventory_disk(view->found, arguments->words[1]);

	if (arguments->undrained != 0 || !is_waiting(view->found, spare, arguments->identity) ||
	    strcmp(spare_state(arguments, view->found, spare), "ready") != 0)
		return false;
	(void)unchanged("%s is a spare of %s, and is ready", arguments->words[1], arguments->words[0]);
	return true;
}

static enum exit_status add_to(const struct arguments *arguments, const struct found_disks *found,
			       const struct legs *legs, struct json_object *mirror)
{
	const char *name = arguments->words[0], *path = arguments->words[1];
	const struct labelled_disk *good = leg_source_for(name, legs, NO_LEG);
	const struct placement placement = {.legs = legs, .good = good, .leg = NO_LEG};
	uint64_t after_s = member_number(mirror, "spare_after_s");
	struct settings_change change = {.given = {false}};
	char text[DURATION_TEXT_BYTES];
	enum exit_status status;
	struct uuid uuid;

	if (is_waiting(found, inventory_disk(found, path), arguments->identity))
		return complain(
		    "%s is a spare of %s already, but may not be ready. Next: mirrorlogctl spare list %s",
		    path, name, name);
	/* This changes nothing, but is refused without quorum and if a daemon is too old. */
	status = good == NULL ? STATUS_FAILED : set_request(arguments, &change);
	if (status != STATUS_GOOD)
		return status;
	if (!new_disk_prepare(arguments, found, &placement, path, &uuid))
		return STATUS_FAILED;
	status = new_disk_check(arguments, found, path, &uuid);
	if (status == STATUS_GOOD)
		set_count_spare(arguments, good->label.name, true);
	if (status == STATUS_GOOD && after_s == 0) {
		after_s = SPARE_AFTER_DEFAULT_S;
		settings_change_set(&change, SETTING_SPARE_AFTER, SPARE_AFTER_DEFAULT_S);
		status = set_request(arguments, &change);
	}
	if (status != STATUS_GOOD)
		return status;
	printf("%s replaces a leg of %s that has been out for %s after an error\n", shown_path(path).text,
	       name, duration_exact_text(after_s, text));
	if (has_leg_out(mirror))
		printf("A leg is out. To replace it now: mirrorlogctl spare use %s\n", name);
	return STATUS_GOOD;
}

static enum exit_status add_spare(const struct arguments *arguments, const struct found_disks *found)
{
	struct json_object *mirror;
	struct legs legs;
	enum exit_status status = legs_ask(arguments, found, &legs, &mirror);

	if (status == STATUS_GOOD)
		status = add_to(arguments, found, &legs, mirror);
	json_object_put(mirror);
	return status;
}

enum exit_status command_spare_add(const struct arguments *arguments)
{
	return legs_with_reservation(arguments, arguments->words[1], is_added, add_spare);
}

/* --- use --- */

/* Only an administrator can decide that the data of a diverged disk is not needed. */
static bool has_split_brain(const struct found_disks *found, const struct placement *placement)
{
	const struct legs *legs = placement->legs;

	FOR_DISKS (disk, inventory_mirror_of(found, placement->good)->disks) {
		unsigned leg = placement->leg;

		for (unsigned other = 0; other < legs->count; other++)
			if (legs->items[other].state == LEG_OUT &&
			    leg_has_uuid(disk, &legs->items[other].disk))
				leg = other;
		if (!legs_agree_with(legs, disk, leg))
			return true;
	}
	return false;
}

/* The leg that the command names, or the first one that it may replace. */
static enum exit_status choose_leg(const struct arguments *arguments, const struct found_disks *found,
				   struct legs *ret_legs, unsigned *ret_leg)
{
	const char *name = arguments->words[0];
	struct json_object *mirror = NULL;
	enum exit_status status = arguments->words[1] != NULL ? leg_find(arguments, found, ret_legs, ret_leg)
							      : legs_ask(arguments, found, ret_legs, &mirror);

	json_object_put(mirror);
	if (status != STATUS_GOOD)
		return status;
	if (arguments->words[1] == NULL) {
		for (*ret_leg = 0; *ret_leg < ret_legs->count; ++*ret_leg)
			if (ret_legs->items[*ret_leg].state == LEG_OUT &&
			    (!arguments->automatic || ret_legs->items[*ret_leg].failed_by_error))
				return STATUS_GOOD;
		return complain(
		    "%s has no leg that is out. To exchange a disk: mirrorlogctl replace %s OLD SPARE", name,
		    name);
	}
	if (ret_legs->items[*ret_leg].state != LEG_OUT)
		return complain(
		    "leg %u of %s is not out. To exchange its disk: mirrorlogctl replace %s %s SPARE",
		    *ret_leg, name, name, ret_legs->items[*ret_leg].word.text);
	if (arguments->automatic && !ret_legs->items[*ret_leg].failed_by_error)
		return complain(LEG_LEFT_ALONE, *ret_leg, name);
	return STATUS_GOOD;
}

/* The nodes look for the spare as it is, so one that some node does not see stays untouched. */
static enum exit_status use_spare(const struct arguments *arguments, const struct found_disks *found)
{
	const char *name = arguments->words[0];
	struct legs legs;
	struct placement placement = {.legs = &legs};
	enum exit_status status = choose_leg(arguments, found, &legs, &placement.leg);
	unsigned tried = 0;
	struct uuid uuid;

	if (status != STATUS_GOOD)
		return status;
	placement.good = leg_source_for(name, &legs, placement.leg);
	if (placement.good == NULL || has_split_brain(found, &placement))
		return STATUS_FAILED;
	FOR_DISKS (disk, inventory_mirror_of(found, placement.good)->spares) {
		if (!new_disk_is_unused(disk, &placement.good->label))
			continue;
		tried++;
		if (leg_check_visibility(arguments, name_of_disk(disk), leg_uuid(disk)) == STATUS_GOOD &&
		    reserve_again(arguments, disk->path, legs.count) == STATUS_GOOD &&
		    new_disk_prepare(arguments, found, &placement, disk->path, &uuid)) {
			if (arguments->words[1] != NULL)
				leg_note_departure(arguments, &legs, &legs.items[placement.leg]);
			return new_disk_build(arguments, disk, &placement, &uuid);
		}
	}
	return tried > 0 ? STATUS_FAILED
			 : complain("this node sees no spare of %s. Next: mirrorlogctl spare add %s DISK",
				    name, name);
}

static bool needs_no_spare(const struct arguments *arguments, const struct leg_view *view)
{
	const struct leg *named = arguments->words[1] == NULL ? NULL : leg_named(arguments, view);

	if (arguments->words[1] != NULL && named == NULL && !leg_has_left(arguments, view))
		return false;
	for (const struct leg *leg = view->legs.items; leg < view->legs.items + view->legs.count; leg++)
		if ((named == NULL || leg == named) && (leg->state == LEG_OUT || *leg->fault != '\0'))
			return false;
	if (named == NULL)
		(void)unchanged("%s has no leg that is out", arguments->words[0]);
	else
		(void)unchanged("leg %u of %s is not out", named->number, arguments->words[0]);
	return true;
}

enum exit_status command_spare_use(const struct arguments *arguments)
{
	return legs_with_reservation(arguments, RESERVE_NO_DISK, needs_no_spare, use_spare);
}

/* --- remove and list, which need no daemon --- */

static bool refuse_external(const struct arguments *arguments)
{
	struct answer answer = daemon_status(arguments->run_dir);
	bool is_external = complain_if_external(answer.object, arguments->words[0]);

	json_object_put(answer.object);
	return is_external;
}

/* The disk cannot be erased, so only the count changes. */
static enum exit_status remove_missing(const struct arguments *arguments, const struct found_disks *found)
{
	struct control_request request = {.type = CONTROL_SPARE_REMOVED};
	const char *name = arguments->words[0];
	struct json_object *mirror;
	enum exit_status status = daemon_mirror(arguments->run_dir, name, &mirror);
	const struct found_mirror *on_disks = inventory_called(found, member_text(mirror, "uuid"), NULL);
	uint64_t seen = on_disks == NULL ? 0 : on_disks->spares.count;

	if (status == STATUS_GOOD && seen >= member_number(mirror, "expected_spares")) {
		status = member_flag(mirror, "active") ? unchanged("no spare of %s is missing", name)
						       : complain_not_active(name, mirror);
		json_object_put(mirror);
		return status;
	}
	(void)snprintf(request.name, sizeof(request.name), "%s", member_text(mirror, "name"));
	json_object_put(mirror);
	if (status == STATUS_GOOD)
		json_object_put(daemon_ask_or_complain(arguments->run_dir, &request, &status));
	return status;
}

/* DISK is no spare, which is the command's result only if this node has erased it. */
static enum exit_status judge_no_spare(const struct arguments *arguments, const struct found_disks *found)
{
	enum history_event event = history_of_cleared_disk(arguments, found);

	if (event == HISTORY_ERASED || event == HISTORY_DESTROYED)
		return unchanged("%s is no longer a spare of %s", arguments->words[1], arguments->words[0]);
	return refuse_external(arguments) ? STATUS_FAILED
					  : complain("%s is not a spare of %s. Next: mirrorlogctl spare list",
						     arguments->words[1], arguments->words[0]);
}

static enum exit_status erase_spare(const struct arguments *arguments, const struct found_disks *found)
{
	const char *name = arguments->words[0], *path = arguments->words[1];
	struct disk disk;
	bool good;

	if (!is_waiting(found, inventory_disk(found, path), name))
		return judge_no_spare(arguments, found);
	good = disk_look(&disk, path, arguments->disks_dir != NULL) && disk_claim(&disk) &&
	       metadata_is_unchanged(&disk, inventory_disk(found, path));
	if (good && disk.reused) {
		(void)complain("%s is left as it is: it holds %s", path, disk.content);
		good = false;
	}
	good = good && metadata_clear_label(&disk);
	disk_close(&disk);
	if (!good)
		return STATUS_FAILED;
	history_note_found(arguments, HISTORY_ERASED, inventory_disk(found, path), arguments->typed_leg);
	set_count_spare(arguments, inventory_mirror_of(found, inventory_disk(found, path))->uuid, false);
	return STATUS_GOOD;
}

/* The first search only tells the mirror's UUID, because another node may take the spare until this one has the reservation. */
static enum exit_status remove_spare(const struct arguments *arguments, const struct found_disks *found)
{
	const struct labelled_disk *spare = inventory_disk(found, arguments->words[1]);
	enum exit_status status;

	if (!is_waiting(found, spare, arguments->words[0]))
		return judge_no_spare(arguments, found);
	status = reserve_if_possible(arguments, &spare->label.mirror, spare->path);
	return status == STATUS_GOOD ? legs_with_disks(arguments, erase_spare) : status;
}

enum exit_status command_spare_remove(const struct arguments *arguments)
{
	return legs_with_disks(arguments,
			       strcmp(arguments->words[1], "missing") == 0 ? remove_missing : remove_spare);
}

static struct json_object *describe_spares(const struct arguments *arguments, const struct found_disks *found,
					   const char *name)
{
	struct json_object *all = json_object_new_object(), *spares = array_add(all, "spares");

	FOR_FOUND_MIRRORS (mirror, found)
		FOR_DISKS (disk, mirror->spares) {
			struct json_object *spare;

			if (name != NULL && !inventory_selects(found, disk, name))
				continue;
			spare = json_object_new_object();
			text_add(spare, "mirror", disk->label.name);
			text_add(spare, "device", disk->path);
			text_add(spare, "wwid", disk->wwid);
			number_add(spare, "size_bytes", disk->traits.size_bytes);
			text_add(spare, "state", spare_state(arguments, found, disk));
			number_add(spare, "spare_after_s",
				   mirror->current->label.upkeep.settings.values[SETTING_SPARE_AFTER]);
			json_object_array_add(spares, spare);
		}
	return all;
}

static void print_spares(struct json_object *spares)
{
	char size[SIZE_TEXT_BYTES], after[DURATION_TEXT_BYTES];
	struct table table = TABLE_EMPTY;

	if (array_count(spares) == 0) {
		puts("this node sees no spare");
		return;
	}
	table_row(&table);
	table_cells(&table, "MIRROR", "DISK", "SIZE", "STATE", "USED AFTER", "WWID", NULL);
	for (size_t i = 0; i < array_count(spares); i++) {
		struct json_object *spare = json_object_array_get_idx(spares, i);
		uint64_t after_s = member_number(spare, "spare_after_s");

		table_row(&table);
		table_cells(&table, member_text(spare, "mirror"), member_text(spare, "device"),
			    size_text(member_number(spare, "size_bytes"), size), member_text(spare, "state"),
			    after_s == 0 ? "off" : duration_exact_text(after_s, after), NULL);
		if (*member_text(spare, "wwid") != '\0')
			table_cell(&table, "%s", member_text(spare, "wwid"));
	}
	table_print(&table, stdout);
}

enum exit_status command_spare_list(const struct arguments *arguments)
{
	const char *name = arguments->words[0];
	enum exit_status status = STATUS_GOOD;
	struct found_disks found;
	struct json_object *all;

	if (!inventory_take(arguments, &found))
		return STATUS_FAILED;
	all = describe_spares(arguments, &found, name);
	if (name != NULL && inventory_called(&found, name, NULL) == NULL)
		status =
		    refuse_external(arguments)
			? STATUS_FAILED
			: complain("no disk of this node belongs to a mirror %s. Next: mirrorlogctl scan",
				   name);
	else if (arguments->json)
		puts(json_object_to_json_string_ext(all, JSON_C_TO_STRING_NOSLASHESCAPE));
	else
		print_spares(member(all, "spares"));
	json_object_put(all);
	inventory_free(&found);
	return status;
}
