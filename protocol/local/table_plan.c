/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "protocol/local/table_plan.h"

#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define MAJOR_MAX 0xfff /* dev_t of the kernel: 12 bits, 20 bits */
#define MINOR_MAX 0xfffff

/* Longest value of a line, with its NUL: a name. */
#define VALUE_BYTES MIRROR_NAME_BYTES

struct leg_order table_plan_fallbacks(const struct table_plan *plan, unsigned first)
{
	struct leg_order order = {.count = 0};

	for (unsigned rank = 0; rank < LEGS; rank++)
		for (unsigned leg = 0; leg < LEGS; leg++)
			if (leg != first && leg_set_has(plan->listed, leg) && plan->legs[leg].rank == rank)
				order.legs[order.count++] = leg;
	return order;
}

/* --- writing --- */

static int format_mirror(const struct table_plan *plan, char *ret_text, size_t room)
{
	char mirror[UUID_TEXT_BYTES];

	uuid_format(&plan->mirror, mirror);
	return snprintf(ret_text, room, "name %s\nmirror %s\nremove %d\nstop %d\n", plan->name, mirror,
			plan->remove, plan->stop);
}

static int format_tables(const struct table_plan *plan, char *ret_text, size_t room)
{
	return snprintf(ret_text, room,
			"listed %u\nsource %u\npreferred %u\nreplace %d\nfail-held %d\nsuspended %d\nrestack "
			"%u\nshortcut %d\n"
			"size %" PRIu64 "\nregion %" PRIu32 "\noffset %" PRIu64 "\nadopted %" PRIu64 "\n",
			plan->listed, plan->source, plan->preferred, plan->replace, plan->fail_held,
			plan->suspended, plan->restack_s, plan->shortcut, plan->size_bytes,
			plan->region_bytes, plan->data_offset_bytes, plan->adopted_bytes);
}

static int format_leg(const struct table_plan *plan, unsigned leg, char *ret_text, size_t room)
{
	int length = snprintf(ret_text, room,
			      "major %" PRIu32 "\nminor %" PRIu32 "\nstate %s\nsuspended %d\n",
			      plan->legs[leg].major, plan->legs[leg].minor,
			      leg_state_name(plan->legs[leg].state), plan->legs[leg].suspended);

	if (plan->legs[leg].rank != 0)
		length += snprintf(ret_text + length, room - (size_t)length, "rank %u\n",
				   plan->legs[leg].rank);
	return length;
}

size_t table_plan_format(const struct table_plan *plan, char ret_text[TABLE_PLAN_BYTES])
{
	size_t length = (size_t)format_mirror(plan, ret_text, TABLE_PLAN_BYTES);

	if (!plan->remove && !plan->stop) {
		length += (size_t)format_tables(plan, ret_text + length, TABLE_PLAN_BYTES - length);
		for (unsigned leg = 0; leg < LEGS; leg++)
			length += (size_t)format_leg(plan, leg, ret_text + length, TABLE_PLAN_BYTES - length);
		if (plan->sector_bytes != 0)
			length += (size_t)snprintf(ret_text + length, TABLE_PLAN_BYTES - length,
						   "sector %" PRIu32 "\n", plan->sector_bytes);
	}
	assert(length < TABLE_PLAN_BYTES); /* the longest plan has less than 700 bytes */
	return length;
}

/* --- reading --- */

/* What is left of a plan. After a line that does not fit `failed` stays set. */
struct lines {
	const char *at;
	bool failed;
};

/* The value of the next line, which must have this word; else an empty one. */
static void take_value(struct lines *lines, const char *word, char ret_value[VALUE_BYTES])
{
	size_t word_length = strlen(word);

	*ret_value = 0;
	if (lines->failed || strncmp(lines->at, word, word_length) != 0 || lines->at[word_length] != ' ') {
		lines->failed = true;
		return;
	}
	const char *value = lines->at + word_length + 1;
	size_t length = strcspn(value, "\n");

	if (length >= VALUE_BYTES || value[length] != '\n') {
		lines->failed = true;
		return;
	}
	memcpy(ret_value, value, length);
	ret_value[length] = 0;
	lines->at = value + length + 1;
}

/* Other ways to write the same number are found by table_plan_parse(). */
static uint64_t take_number(struct lines *lines, const char *word, uint64_t max)
{
	char value[VALUE_BYTES];

	take_value(lines, word, value);
	uint64_t number = strtoull(value, NULL, 10);

	if (number <= max)
		return number;
	lines->failed = true;
	return 0;
}

static bool take_bool(struct lines *lines, const char *word)
{
	return take_number(lines, word, 1);
}

static enum leg_state take_state(struct lines *lines)
{
	char value[VALUE_BYTES];

	take_value(lines, "state", value);
	for (unsigned state = 0; state < LEG_STATES_END; state++) {
		if (strcmp(value, leg_state_name((enum leg_state)state)) == 0)
			return (enum leg_state)state;
	}
	lines->failed = true;
	return LEG_OUT;
}

static void take_mirror(struct lines *lines, struct table_plan *plan)
{
	char mirror[VALUE_BYTES];

	take_value(lines, "name", plan->name);
	take_value(lines, "mirror", mirror);
	plan->remove = take_bool(lines, "remove");
	plan->stop = take_bool(lines, "stop");
	if (!mirror_name_is_valid(plan->name) || !uuid_from_text(mirror, &plan->mirror))
		lines->failed = true;
}

static void take_tables(struct lines *lines, struct table_plan *plan)
{
	plan->listed = (leg_set_t)take_number(lines, "listed", ALL_LEGS);
	plan->source = (unsigned)take_number(lines, "source", LEGS - 1);
	plan->preferred = (leg_set_t)take_number(lines, "preferred", ALL_LEGS);
	plan->replace = take_bool(lines, "replace");
	plan->fail_held = take_bool(lines, "fail-held");
	plan->suspended = take_bool(lines, "suspended");
	plan->restack_s = (unsigned)take_number(lines, "restack", UINT16_MAX);
	plan->shortcut = take_bool(lines, "shortcut");
	plan->size_bytes = take_number(lines, "size", UINT64_MAX);
	plan->region_bytes = (uint32_t)take_number(lines, "region", UINT32_MAX);
	plan->data_offset_bytes = take_number(lines, "offset", UINT64_MAX);
	plan->adopted_bytes = take_number(lines, "adopted", plan->size_bytes);
	if (leg_set_count(plan->listed) < LEGS_MIN || !leg_set_has(plan->listed, plan->source))
		lines->failed = true;
	/* Tables count in sectors. */
	if (plan->size_bytes % 512 != 0 || plan->region_bytes % 512 != 0 ||
	    plan->data_offset_bytes % 512 != 0 || plan->adopted_bytes % 512 != 0 ||
	    (plan->adopted_bytes != 0 && plan->adopted_bytes <= plan->data_offset_bytes))
		lines->failed = true;
}

static void take_leg(struct lines *lines, struct table_plan *plan, unsigned leg)
{
	plan->legs[leg].major = (uint32_t)take_number(lines, "major", MAJOR_MAX);
	plan->legs[leg].minor = (uint32_t)take_number(lines, "minor", MINOR_MAX);
	plan->legs[leg].state = take_state(lines);
	plan->legs[leg].suspended = take_bool(lines, "suspended");
	if (strncmp(lines->at, "rank", strlen("rank")) == 0)
		plan->legs[leg].rank = (uint8_t)take_number(lines, "rank", LEGS - 1);
	if (!leg_set_has(plan->listed, leg) && plan->legs[leg].state != LEG_OUT)
		lines->failed = true;
}

int table_plan_parse(const char *text, struct table_plan *ret_plan)
{
	struct table_plan plan = {.remove = false};
	struct lines lines = {.at = text};
	char again[TABLE_PLAN_BYTES];

	take_mirror(&lines, &plan);
	if (!plan.remove && !plan.stop) {
		take_tables(&lines, &plan);
		for (unsigned leg = 0; leg < LEGS; leg++)
			take_leg(&lines, &plan, leg);
		if (*lines.at != '\0')
			plan.sector_bytes = (uint32_t)take_number(&lines, "sector", BLOCK_BYTES);
	}
	if (lines.failed)
		return -EINVAL;
	table_plan_format(&plan, again);
	if (strcmp(again, text) != 0)
		return -EINVAL;
	*ret_plan = plan;
	return 0;
}

leg_set_t table_plan_members(const struct table_plan *plan)
{
	leg_set_t members = 0;

	for (unsigned leg = 0; leg < LEGS; leg++)
		members |= plan->legs[leg].state != LEG_OUT ? leg_bit(leg) : 0;
	return members & plan->listed;
}
