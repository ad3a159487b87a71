/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Why a mirror waits, or is not healthy. A module reports a code and its values. The table in condition.c gives each code its
 * state, keyword, sentence and advice.
 */
#ifndef DAEMON_CORE_MANAGED_CONDITION_H
#define DAEMON_CORE_MANAGED_CONDITION_H

#include "daemon/core/managed/metadata/context.h"
#include "daemon/core/managed/status.h"

enum condition_code {
	CONDITION_NONE,

	/* Routine waits of an activation. */
	WAIT_DLM,
	WAIT_DAEMONS,
	WAIT_CHALLENGE,
	WAIT_TWIN_WATCH,
	WAIT_DISK_RECHECK,
	WAIT_SLOT_HEADER,
	WAIT_DISK_USERS,
	WAIT_DISK_REACH,

	/* Waits that block an activation. */
	WAIT_QUORUM,
	WAIT_REFUSED,
	WAIT_UNREACHABLE_NODE,
	WAIT_POSSIBLE_USER,
	WAIT_TAKEOVER,
	WAIT_RIVAL,
	WAIT_ACKNOWLEDGEMENT,
	WAIT_MISSING_DISK,
	WAIT_NEWER_DISK,
	WAIT_DISK_OF_OTHERS,
	WAIT_FAILING_DISK,
	WAIT_REJECTED_DISK,
	WAIT_MISFIT,

	CONDITIONS_END
};

/* Replaces the advice of a condition where the situation calls for another command. */
enum advice { ADVICE_DEFAULT, ADVICE_DEGRADED, ADVICE_DEGRADED_DISCARDS, ADVICE_END };

struct condition {
	enum condition_code code;
	enum advice advice;
	node_id_t node;		     /* that is waited for; NODE_NONE: none */
	unsigned leg;		     /* its index, if the sentence names one */
	const char *detail, *remedy; /* borrowed parts of the sentence and of the advice */
};

/* For example: CONDITION(WAIT_RIVAL, .node = 2). */
#define CONDITION(...) ((struct condition){.code = __VA_ARGS__})

enum mirror_state condition_state(enum condition_code code);

/* Sets the keyword, node, sentence and advice of `trouble`. */
void condition_describe(const struct context *context, struct condition condition,
			struct status_trouble *trouble);

/* The sentence and the advice as the answer to a command. It lives as long as the effects of this step. */
const char *condition_text(const struct context *context, struct condition condition);

#endif
