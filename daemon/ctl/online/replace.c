/* SPDX-License-Identifier: GPL-2.0-or-later */
/* mirrorlogctl replace and add: a new disk is rebuilt in full, as a further leg or for an existing one. */
#include <stdio.h>

#include "common/shell_word.h"
#include "daemon/ctl/online/new_disk.h"
#include "daemon/ctl/client/reserve.h"

/* Version 1 has only two legs. The reservation has converted the mirror, unless a daemon is too old. */
static bool has_room(const struct legs *legs)
{
	return legs->count < LEGS && legs->format_version > 1;
}

static enum exit_status fail_first(const struct arguments *arguments, const struct legs *legs,
				   const struct leg *leg)
{
	enum exit_status status = leg_fail(arguments, leg);

	if (status == STATUS_GOOD && leg->state == LEG_GOOD)
		printf("leg %u of %s was failed first, because %s\n", leg->number, arguments->words[0],
		       legs->count == LEGS ? "a mirror has four legs at most"
					   : "a mirror of format 1 has only two legs");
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
		status = fail_first(arguments, legs, &legs->items[leg]);
	if (status != STATUS_GOOD)
		return status;
	/* A late error of the previous disk would fail the new one. */
	if (is_member)
		status = reserve_again(arguments, path, legs->count);
	if (status == STATUS_GOOD)
		status = new_disk_build(arguments, inventory_disk(found, path), &placement, &uuid);
	if (status != STATUS_GOOD && is_member)
		(void)complain(
		    "leg %u is out now. To continue with its previous disk: mirrorlogctl re-add %s %u", leg,
		    arguments->words[0], leg);
	return status;
}

static enum exit_status replace(const struct arguments *arguments, const struct found_disks *found)
{
	const char *name = arguments->words[0];
	struct legs legs;
	struct placement placement = {.legs = &legs};
	enum exit_status status = leg_find(arguments, found, &legs, &placement.leg);

	if (status != STATUS_GOOD)
		return status;
	for (unsigned other = 0; other < legs.count; other++)
		if (leg_set_has(legs.items[other].replaces, placement.leg))
			return complain("leg %u of %s is already being replaced by leg %u. To give that up: "
					"mirrorlogctl remove %s %u",
					placement.leg, name, other, name, other);
	if (legs.items[placement.leg].state == LEG_GOOD && has_room(&legs)) {
		placement.replaces = leg_bit(placement.leg);
		placement.leg = legs.count;
	}
	return rebuild_on(arguments, found, placement, arguments->words[2]);
}

static enum exit_status add(const struct arguments *arguments, const struct found_disks *found)
{
	const char *name = arguments->words[0], *path = arguments->words[1];
	struct json_object *mirror;
	struct legs legs;
	enum exit_status status = legs_ask(arguments, found, &legs, &mirror);
	unsigned leg = 0;

	json_object_put(mirror);
	if (status != STATUS_GOOD)
		return status;
	while (leg < legs.count && !uuid_is_zero(&legs.items[leg].disk))
		leg++;
	if (leg < legs.count || has_room(&legs))
		return rebuild_on(arguments, found, (struct placement){.legs = &legs, .leg = leg}, path);
	return complain("%s %s. To exchange a disk: mirrorlogctl replace %s OLD %s", name,
			legs.count == LEGS
			    ? "has four legs, and cannot have more"
			    : "has format 1, and cannot have a third leg until all daemons are upgraded",
			name, shell_word(path, "DISK").text);
}

enum exit_status command_replace(const struct arguments *arguments)
{
	return legs_with_reservation(arguments, arguments->words[2], replace);
}

enum exit_status command_add(const struct arguments *arguments)
{
	return legs_with_reservation(arguments, arguments->words[1], add);
}
