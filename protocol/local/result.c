/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "protocol/local/result.h"

#include <string.h>

#include <json-c/json.h>

static const char *const WORDS[RESULTS_END] = {
    [RESULT_NONE] = "none",
    [RESULT_UNKNOWN_COMMAND] = "unknown-command",
    [RESULT_UNKNOWN_MEMBER] = "unknown-member",
    [RESULT_LEG_CHANGE] = "leg-change",
    [RESULT_IN_USE] = "in-use",
    [RESULT_SKIPPED] = "skipped",
    [RESULT_CANCELLED] = "cancelled",
    [RESULT_UNREADABLE] = "unreadable",
    [RESULT_RESERVED] = "reserved",
    [RESULT_DIFFERENCES] = "differences",
    [RESULT_DEACTIVATING] = "deactivating",
    [RESULT_UNDECIDED] = "undecided",
    [RESULT_UNCHANGED] = "unchanged",
};

static struct json_object *ranges_encode(const struct control_result *result, bool unreadable)
{
	struct json_object *array = json_object_new_array();

	for (size_t i = 0; i < result->range_count; i++) {
		const struct result_range *range = &result->ranges[i];
		struct json_object *item;

		if (range->is_unreadable != unreadable)
			continue;
		item = json_object_new_object();
		json_object_object_add(item, "offset_bytes", json_object_new_uint64(range->offset_bytes));
		json_object_object_add(item, "length_bytes", json_object_new_uint64(range->length_bytes));
		json_object_array_add(array, item);
	}
	return array;
}

void result_encode(struct control_result result, struct json_object *answer)
{
	json_object_object_add(answer, "code", json_object_new_string(WORDS[result.code]));
	if (result.code == RESULT_IN_USE)
		json_object_object_add(answer, "node", json_object_new_uint64(result.node));
	if (result.code == RESULT_RESERVED)
		json_object_object_add(answer, "member_legs", json_object_new_uint64(result.member_legs));
	if (result.code == RESULT_DIFFERENCES) {
		json_object_object_add(answer, "ranges", ranges_encode(&result, false));
		json_object_object_add(answer, "unreadable_ranges", ranges_encode(&result, true));
	}
}

struct control_result result_decode(struct json_object *answer)
{
	const char *word = json_object_get_string(json_object_object_get(answer, "code"));
	struct control_result result = {
	    .node = (node_id_t)json_object_get_uint64(json_object_object_get(answer, "node")),
	    .member_legs = (leg_set_t)json_object_get_uint64(json_object_object_get(answer, "member_legs")),
	};

	for (unsigned code = 0; word != NULL && code < RESULTS_END; code++)
		if (strcmp(word, WORDS[code]) == 0)
			result.code = (enum result_code)code;
	return result;
}
