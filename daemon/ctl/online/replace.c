/* SPDX-License-Identifier: GPL-2.0-or-later */
/* mirrorlogctl replace and add: a new disk is rebuilt in full, as a further leg or for an existing one. */
#include <stdio.h>

#include "common/shell_word.h"
#include "daemon/ctl/online/consequences.h"
#include "daemon/ctl/online/last_copy.h"
#include "daemon/ctl/online/new_disk.h"
#include "daemon/ctl/client/reserve.h"
#include "daemon/ctl/outcome.h"

static enum exit_status fail_first(const struct arguments *arguments, const struct leg *leg)
{
	enum exit_status status = leg_request(arguments, leg_failure(leg));

	if (status != STATUS_GOOD || leg->state != LEG_GOOD)
		return status;
	printf("leg %u of %s was failed first, because a mirror has four legs at most\n", leg->number,
	       arguments->words[0]);
	last_copy_print_caution(arguments->words[0]);
	return status;
}

static enum exit_status rebuild_on(const struct arguments *arguments, const struct found_disks *found,
				   struct placement placement, const char *path)
{
	const struct legs *legs = placement.legs;
	unsigned leg = placement.leg;
	bool is_member = leg < legs->count && legs->items[leg].state != LEG_OUT;
	enum exit_status status;
	struct uuid uuid;

	placement.good = leg_source_for(arguments->words[0], legs, leg);
	if (placement.good == NULL || !new_disk_prepare(arguments, found, &placement, path, &uuid))
		return STATUS_FAILED;
	status = new_disk_check(arguments, found, path, &uuid);
	if (status == STATUS_GOOD && is_member)
		status = fail_first(arguments, &legs->items[leg]);
	if (status != STATUS_GOOD)
		return status;
	/* A late error of the previous disk would fail the new one. */
	if (is_member)
		status = reserve_again(arguments, path, legs->count);
	if (status == STATUS_GOOD)
		status = new_disk_build(arguments, inventory_disk(found, path), &placement, &uuid);
	if (status == STATUS_GOOD || !is_member)
		return status;
	consequences_print(arguments->words[0], legs, leg_failure(&legs->items[leg]));
	(void)complain("leg %u is out now. To continue with its previous disk: mirrorlogctl re-add %s %s",
		       leg, arguments->words[0], legs->items[leg].word.text);
	return status;
}

static enum exit_status replace(const struct arguments *arguments, const struct found_disks *found)
{
	const char *name = arguments->words[0];
	const struct leg *old, *replacement;
	struct legs legs;
	struct placement placement = {.legs = &legs};
	enum exit_status status = leg_find(arguments, found, &legs, &placement.leg);

	if (status != STATUS_GOOD)
		return status;
	old = &legs.items[placement.leg];
	replacement = legs_replacement_of(&legs, old->number);
	if (replacement != NULL && replacement->state != LEG_OUT)
		return complain("leg %u of %s is already being replaced by leg %u. To give that up: "
				"mirrorlogctl remove %s %s",
				old->number, name, replacement->number, name, replacement->word.text);
	if (old->state == LEG_GOOD && old->replaces != 0)
		return complain(
		    "leg %u of %s has yet to take the place of leg %u. Next: mirrorlogctl status %s",
		    old->number, name, leg_set_first(old->replaces), name);
	/* A leg has one replacement at most, so another disk takes over from the one that has failed. */
	if (replacement != NULL && !leg_has_uuid(inventory_disk(found, arguments->words[2]), &old->disk)) {
		placement.leg = replacement->number;
	} else if (old->state == LEG_GOOD && legs.count < LEGS) {
		placement.replaces = leg_bit(placement.leg);
		placement.leg = legs.count;
	}
	status = rebuild_on(arguments, found, placement, arguments->words[2]);
	if (status != STATUS_GOOD)
		return status;
	leg_note_departure(arguments, &legs, old);
	last_copy_warn_of_worse(name, &legs, old);
	return STATUS_GOOD;
}

/* Returns the number of legs if each has a disk. */
static unsigned first_leg_without_disk(const struct legs *legs)
{
	unsigned leg = 0;

	while (leg < legs->count && !uuid_is_zero(&legs->items[leg].disk))
		leg++;
	return leg;
}

static enum exit_status add(const struct arguments *arguments, const struct found_disks *found)
{
	const char *name = arguments->words[0], *path = arguments->words[1];
	struct json_object *mirror;
	struct legs legs;
	enum exit_status status = legs_ask(arguments, found, &legs, &mirror);
	unsigned leg;

	json_object_put(mirror);
	if (status != STATUS_GOOD)
		return status;
	leg = first_leg_without_disk(&legs);
	if (leg < LEGS)
		return rebuild_on(arguments, found, (struct placement){.legs = &legs, .leg = leg}, path);
	return complain(
	    "%s has four legs, and cannot have more. To exchange a disk: mirrorlogctl replace %s OLD %s",
	    name, name, shell_word(path, "DISK").text);
}

/* OLD can also name the new leg itself: by the number that it has taken over, or because a disk was rebuilt in place. */
static bool is_replaced(const struct arguments *arguments, const struct leg_view *view)
{
	const struct leg *old = leg_named(arguments, view), *leg = leg_working_at(view, arguments->words[2]);
	const char *name = arguments->words[0], *path = arguments->words[2];

	if (leg == NULL)
		return false;
	if (old != NULL && leg_set_has(leg->replaces, old->number))
		(void)unchanged("%s is replacing leg %u of %s", path, old->number, name);
	else if (old == leg)
		(void)unchanged(LEG_IS_IN_USE, path, leg->number, name, leg_state_name(leg->state));
	else if (leg_has_left(arguments, view) && first_leg_without_disk(&view->legs) == view->legs.count)
		(void)unchanged(LEG_IS_IN_USE "; %s is no longer a leg", path, leg->number, name,
				leg_state_name(leg->state), arguments->words[1]);
	else
		return false;
	return true;
}

static bool is_added(const struct arguments *arguments, const struct leg_view *view)
{
	const struct leg *leg = leg_working_at(view, arguments->words[1]);

	if (leg == NULL)
		return false;
	(void)unchanged(LEG_IS_IN_USE, arguments->words[1], leg->number, arguments->words[0],
			leg_state_name(leg->state));
	return true;
}

enum exit_status command_replace(const struct arguments *arguments)
{
	return legs_with_reservation(arguments, arguments->words[2], is_replaced, replace);
}

enum exit_status command_add(const struct arguments *arguments)
{
	return legs_with_reservation(arguments, arguments->words[1], is_added, add);
}
