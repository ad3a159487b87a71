/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The machine-readable part of the daemon's answer to a request from mirrorlogctl. "Answers on the control
 * socket" in protocol/JSON has the format.
 */
#ifndef PROTOCOL_LOCAL_RESULT_H
#define PROTOCOL_LOCAL_RESULT_H

#include "protocol/disk/superblock.h"

enum result_code {
	RESULT_NONE, /* success or failure is all that matters */
	RESULT_UNKNOWN_COMMAND,
	RESULT_UNKNOWN_MEMBER,
	RESULT_LEG_CHANGE,
	RESULT_IN_USE, /* `node` uses or joins the mirror, or has not reported its mirrors yet */
	RESULT_SKIPPED,
	RESULT_CANCELLED,
	RESULT_UNREADABLE,
	/* The requester has the cluster-wide lock for preparing a disk to join; comes with `member_legs`. */
	RESULT_RESERVED,
	RESULT_DIFFERENCES, /* the answer lists the `ranges` in which the legs differ or are unreadable */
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
	leg_set_t member_legs; /* the legs that were still in use, as bits by the number that users see */
	/* The ranges of RESULT_DIFFERENCES, in memory that this struct does not own. */
	const struct result_range *ranges;
	size_t range_count;
};

/* For example: RESULT(RESULT_IN_USE, .node = 2). */
#define RESULT(...) ((struct control_result){.code = __VA_ARGS__})

/*
 * Returns the result of a command that has succeeded: RESULT_UNCHANGED if the requested state existed
 * already.
 */
static inline struct control_result result_of_success(bool has_changed)
{
	return RESULT(has_changed ? RESULT_NONE : RESULT_UNCHANGED);
}

struct json_object;

/* Add the code and its values to an answer. */
void result_encode(struct control_result result, struct json_object *answer);

/*
 * Decodes the result from an answer, except for the ranges, which the caller reads from the JSON. An unknown
 * code, as from a later release, becomes RESULT_NONE.
 */
struct control_result result_decode(struct json_object *answer);

#endif
