/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A source change, in the code also called a move: another leg becomes the source if an administrator has
 * chosen it, or if the source is slow or has blocks that differ from the majority of the legs
 * (protocol/LEG-CHANGES 8; source_move.pml and difference.pml in protocol/model).
 *
 * Where the legs differ, a source change would alter what applications read. So each node broadcasts the legs
 * that it would accept as the successor, and confirms them once it has seen the proposal. The leader needs
 * the confirmation of every node.
 *
 * Example: node 1 proposes a faster leg just as a comparison of the legs on node 2 finds a difference. Node 2
 * confirms no successor, and the leader aborts.
 */
#ifndef DAEMON_CORE_MANAGED_LEGS_SOURCE_CHANGE_H
#define DAEMON_CORE_MANAGED_LEGS_SOURCE_CHANGE_H

#include "daemon/core/managed/metadata/latency.h"
#include "daemon/core/managed/resync/verify.h"

struct source_change {
	const struct context *context;
	const struct verify *verify;
	leg_set_t successors;

	/* The last proposal to make another leg the source that this node has seen. */
	struct move_attempt {
		uint64_t generation;
		unsigned from, to;
		enum { ATTEMPT_NONE, ATTEMPT_OPEN, ATTEMPT_MOVED, ATTEMPT_GIVEN_UP } state;
		const char *cause;
		/*
		 * When the attempt to replace the source began, the source had blocks that differed from the
		 * majority of the legs.
		 */
		bool is_for_data;
	} attempt;
	uint64_t pause_ns, ended_ns;

	/* The `set-source` command that awaits its answer (0: none), and when it began. */
	uint64_t command, command_ns;
	unsigned chosen;
	/* The source has been another leg than `chosen` at some time during the `set-source` command. */
	bool must_move;
};

/*
 * Begin `mirrorlogctl set-source`. `numbered` names the chosen leg by its disk's UUID and by the leg number
 * that users see. Returns NULL if the command will be answered later, or else why it is refused.
 */
const char *source_change_start(struct source_change *move, const struct leg_change *numbered,
				uint64_t command);

void source_change_advance(struct source_change *move);
struct record_latency source_change_record(const struct source_change *move);

/* --- for the leader --- */

/*
 * Returns a change of the source to a leg that all nodes would accept now. The result's `wanted` is false if
 * there is no such leg.
 */
struct leg_change source_change_due(const struct context *context);

/*
 * Call when a new source has been proposed. This node then delays the replacement of a slow source in its
 * other mirrors, so that mirrors on one array do not all move their reads at once.
 */
void source_change_take_turn(const struct context *context);

/*
 * True if all nodes still agree that the leg named in `move` may become the source, and all of them are able
 * to vote on that change.
 */
bool source_change_is_wanted(const struct context *context, const struct leg_change *move);

/*
 * True if every node has seen the proposal to change the source, and has since broadcast again which legs it
 * accepts as the new source.
 */
bool source_change_is_confirmed(const struct context *context);

/*
 * The time at which the leader aborts the proposal to change the source, if a node has not voted or has not
 * confirmed that it accepts the new source.
 */
uint64_t source_change_deadline_ns(const struct context *context);

#endif
