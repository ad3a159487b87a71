/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A source change, in the code also called a move: another leg becomes the source if an administrator has
 * chosen it, or if the source is outvoted or slow (protocol/LEG-CHANGES 8; source_move.pml and difference.pml
 * in protocol/model).
 *
 * Where the legs differ, a source change would alter what applications read. So each node broadcasts the legs
 * that it would accept as the successor, and confirms them once it has seen the proposal. The leader needs
 * the confirmation of every node.
 *
 * Example: node 1 proposes a faster leg just as a verify on node 2 finds a difference. Node 2 confirms no
 * successor, and the leader aborts.
 */
#ifndef DAEMON_CORE_MANAGED_LEGS_SOURCE_CHANGE_H
#define DAEMON_CORE_MANAGED_LEGS_SOURCE_CHANGE_H

#include "daemon/core/managed/metadata/latency.h"
#include "daemon/core/managed/resync/verify.h"

struct source_change {
	const struct context *context;
	const struct verify *verify;
	leg_set_t successors;

	/* The last proposal for a source change that this node has seen. */
	struct move_attempt {
		uint64_t generation;
		unsigned from, to;
		enum { ATTEMPT_NONE, ATTEMPT_OPEN, ATTEMPT_MOVED, ATTEMPT_GIVEN_UP } state;
		const char *cause;
		bool is_for_data; /* the source had outvoted blocks when the attempt began */
	} attempt;
	uint64_t pause_ns, ended_ns;

	uint64_t command, command_ns; /* the waiting `set-source` (0: none), and when it began */
	unsigned chosen;
	bool must_move; /* another leg than `chosen` has been the source during the command */
};

/*
 * Begin `mirrorlogctl set-source`. `numbered` has the chosen leg's disk, and its number as users know it.
 * Returns NULL if the command will be answered, or why it is refused.
 */
const char *source_change_start(struct source_change *move, const struct leg_change *numbered,
				uint64_t command);

void source_change_advance(struct source_change *move);
struct record_latency source_change_record(const struct source_change *move);

/* --- for the leader --- */

/* Returns the source change that all nodes would accept now. Its `wanted` is false if there is none. */
struct leg_change source_change_due(const struct context *context);

/*
 * Call when a source change has been proposed. This node then delays the replacement of a slow source in its
 * other mirrors.
 */
void source_change_take_turn(const struct context *context);

/* True if all nodes still accept the leg of `move` as the new source, and can vote. */
bool source_change_is_wanted(const struct context *context, const struct leg_change *move);

/* True if every node has broadcast its acceptable successors again since it saw the open proposal. */
bool source_change_is_confirmed(const struct context *context);

/* The time at which the leader aborts the proposed source change if a vote or confirmation is missing. */
uint64_t source_change_deadline_ns(const struct context *context);

#endif
