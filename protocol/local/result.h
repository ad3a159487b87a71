/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What the answer to a control request means for a program. "Answers on the control socket" in protocol/JSON
 * has the format.
 */
#ifndef PROTOCOL_LOCAL_RESULT_H
#define PROTOCOL_LOCAL_RESULT_H

#include "protocol/disk/superblock.h"

enum result_code {
	RESULT_NONE, /* success or failure is all that matters */
	RESULT_UNKNOWN_COMMAND,
	RESULT_UNKNOWN_MEMBER,
	RESULT_LEG_CHANGE,
	RESULT_IN_USE, /* node */
	RESULT_SKIPPED,
	RESULT_CANCELLED,
	RESULT_UNREADABLE,
	RESULT_RESERVED,    /* member_legs */
	RESULT_DIFFERENCES, /* ranges */
	RESULT_DEACTIVATING,
	RESULT_UNDECIDED,
	RESULT_UNCHANGED,
	RESULTS_END
};

struct result_range {
	uint64_t offset_bytes, length_bytes;
	bool is_unreadable;
};

struct control_result {
	enum result_code code;
	node_id_t node;
	leg_set_t member_legs;		   /* by number */
	const struct result_range *ranges; /* borrowed */
	size_t range_count;
};

/* For example: RESULT(RESULT_IN_USE, .node = 2). */
#define RESULT(...) ((struct control_result){.code = __VA_ARGS__})

/* For a command that has succeeded, and whose result may have held before. */
static inline struct control_result result_of_success(bool has_changed)
{
	return RESULT(has_changed ? RESULT_NONE : RESULT_UNCHANGED);
}

struct json_object;

/* Add the code and its values to an answer. */
void result_encode(struct control_result result, struct json_object *answer);

/* The ranges stay in the answer. A code of a later release is RESULT_NONE. */
struct control_result result_decode(struct json_object *answer);

#endif
