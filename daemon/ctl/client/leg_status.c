/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/ctl/client/leg_status.h"

#include <stdio.h>
#include <string.h>

#include "daemon/ctl/client/members.h"

static struct json_object *element(struct json_object *mirror, const char *key, unsigned number)
{
	struct json_object *array = member(mirror, key);

	return number < array_count(array) ? json_object_array_get_idx(array, number) : NULL;
}

static struct leg decode_leg(struct json_object *mirror, unsigned number)
{
	struct json_object *object = element(mirror, "legs", number);
	struct leg leg = {.number = number, .index = number, .state = LEG_GOOD};

	if (member(object, "index") != NULL)
		leg.index = (unsigned)(member_number(object, "index") % LEGS);
	(void)uuid_from_text(member_text(object, "disk"), &leg.disk);
	leg.word = leg_word((unsigned)count_legs(mirror), number, &leg.disk);
	while (leg.state < LEG_OUT && strcmp(member_text(object, "state"), leg_state_name(leg.state)) != 0)
		leg.state++;
	leg.is_source = member_flag(object, "source");
	leg.is_slow = member_flag(object, "slow");
	leg.lags = member_flag(object, "lags");
	leg.heartbeat_ms = json_object_get_uint64(element(mirror, "leg_heartbeat_ms", number));
	/* With two legs, only the mirror has this member. */
	leg.failed_by_error = member_flag(member(object, "failed_by_error") != NULL ? object : mirror,
					  "failed_by_error");
	if (member(object, "replaces") != NULL)
		leg.replaces = leg_bit((unsigned)(member_number(object, "replaces") % LEGS));
	leg.odd_regions = json_object_get_uint64(element(mirror, "odd_regions", number));
	leg.odd_bytes = member_number(object, "odd_bytes");
	leg.unreadable_bytes = member_number(object, "unreadable_bytes");
	(void)snprintf(leg.device, sizeof(leg.device), "%s", member_text(object, "device"));
	(void)snprintf(leg.device_number, sizeof(leg.device_number), "%s", member_text(object, "number"));
	(void)snprintf(leg.wwid, sizeof(leg.wwid), "%s", member_text(object, "wwid"));
	(void)snprintf(leg.last_name, sizeof(leg.last_name), "%s", member_text(object, "last_seen_as"));
	if (strcmp(member_text(object, "fault"), "none") != 0)
		(void)snprintf(leg.fault, sizeof(leg.fault), "%s", member_text(object, "fault"));
	return leg;
}

struct legs legs_decode(struct json_object *mirror)
{
	struct legs legs = {.count = 0};

	for (; legs.count < LEGS && legs.count < count_legs(mirror); legs.count++)
		legs.items[legs.count] = decode_leg(mirror, legs.count);
	return legs;
}

leg_set_t legs_in_state(const struct legs *legs, enum leg_state state)
{
	leg_set_t numbers = 0;

	for (unsigned number = 0; number < legs->count; number++)
		numbers |= legs->items[number].state == state ? leg_bit(number) : 0;
	return numbers;
}

leg_set_t legs_missing(const struct legs *legs)
{
	leg_set_t numbers = 0;

	for (const struct leg *leg = legs->items; leg < legs->items + legs->count; leg++)
		if (strcmp(leg->fault, "missing") == 0 ||
		    (strcmp(leg->fault, "errors") == 0 && *leg->device == '\0'))
			numbers |= leg_bit(leg->number);
	return numbers;
}

leg_set_t legs_failed(const struct legs *legs)
{
	leg_set_t numbers = 0;

	for (const struct leg *leg = legs->items; leg < legs->items + legs->count; leg++)
		if (*leg->fault != '\0' || (leg->state == LEG_OUT && !uuid_is_zero(&leg->disk)))
			numbers |= leg_bit(leg->number);
	return numbers;
}

leg_set_t legs_in_sync(const struct legs *legs)
{
	return legs_in_state(legs, LEG_GOOD) & ~legs_failed(legs);
}

const struct leg *legs_replacement_of(const struct legs *legs, unsigned number)
{
	for (const struct leg *leg = legs->items; leg < legs->items + legs->count; leg++)
		if (leg_set_has(leg->replaces, number))
			return leg;
	return NULL;
}

const struct leg *legs_source(const struct legs *legs)
{
	for (const struct leg *leg = legs->items; leg < legs->items + legs->count; leg++)
		if (leg->is_source)
			return leg;
	return NULL;
}

size_t count_legs(struct json_object *mirror)
{
	return array_count(member(mirror, "legs"));
}

bool has_leg_out(struct json_object *mirror)
{
	const struct legs legs = legs_decode(mirror);

	return legs_in_state(&legs, LEG_OUT) != 0;
}

bool can_be_verified(struct json_object *mirror)
{
	const struct legs legs = legs_decode(mirror);

	return leg_set_count(legs_in_state(&legs, LEG_GOOD)) > 1;
}

const char *no_leg_text(struct json_object *mirror)
{
	return count_legs(mirror) + array_count(member(mirror, "leg_states")) > LEGS_MIN ? "no leg"
											 : "neither leg";
}
