/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/ctl/client/old_answer.h"

#include <stdlib.h>
#include <string.h>

#include "common/memory.h"
#include "daemon/ctl/client/members.h"

static struct control_result parse_error(const char *error)
{
	const char *in_use = strstr(error, CONTROL_IN_USE);

	if (in_use != NULL)
		return RESULT(RESULT_IN_USE,
			      .node = (node_id_t)strtoul(in_use + strlen(CONTROL_IN_USE), NULL, 10));
	if (strcmp(error, CONTROL_UNKNOWN_COMMAND) == 0)
		return RESULT(RESULT_UNKNOWN_COMMAND);
	if (strcmp(error, CONTROL_UNKNOWN_MEMBER) == 0)
		return RESULT(RESULT_UNKNOWN_MEMBER);
	if (strcmp(error, CONTROL_LEG_CHANGE) == 0)
		return RESULT(RESULT_LEG_CHANGE);
	if (strcmp(error, CONTROL_CANCELLED) == 0)
		return RESULT(RESULT_CANCELLED);
	return RESULT(RESULT_NONE);
}

static struct control_result parse_text(enum control_request_type request, const char *text)
{
	if (request == CONTROL_RESERVE || request == CONTROL_RESERVE_IF_POSSIBLE)
		return RESULT(RESULT_RESERVED, .member_legs = (leg_set_t)strtoul(text, NULL, 10));
	if (request != CONTROL_VERIFY && request != CONTROL_VERIFY_DUE)
		return RESULT(RESULT_NONE);
	if (strncmp(text, CONTROL_SKIPPED, strlen(CONTROL_SKIPPED)) == 0)
		return RESULT(RESULT_SKIPPED);
	return RESULT(strstr(text, CONTROL_UNREADABLE) != NULL ? RESULT_UNREADABLE : RESULT_NONE);
}

/* Each line is "OFFSET LENGTH", with a third word if the range is unreadable. */
static void add_ranges(struct json_object *answer)
{
	struct result_range *ranges = memory_new(CONTROL_RANGES_MAX * sizeof(*ranges));
	size_t count = 0;

	for (const char *line = member_text(answer, "text");
	     count < CONTROL_RANGES_MAX && strchr(line, '\n') != NULL; line = strchr(line, '\n') + 1) {
		struct result_range *range = &ranges[count++];
		char *length, *rest;

		range->offset_bytes = strtoull(line, &length, 10);
		range->length_bytes = strtoull(length, &rest, 10);
		range->is_unreadable = *rest == ' ';
	}
	result_encode(RESULT(RESULT_DIFFERENCES, .ranges = ranges, .range_count = count), answer);
	free(ranges);
}

void old_answer_complete(enum control_request_type request, struct json_object *answer)
{
	if (!json_object_is_type(answer, json_type_object) || member(answer, "code") != NULL)
		return;
	if (!member_flag(answer, "ok"))
		result_encode(parse_error(member_text(answer, "error")), answer);
	else if (request == CONTROL_DIFFERENCES)
		add_ranges(answer);
	else
		result_encode(parse_text(request, member_text(answer, "text")), answer);
}
