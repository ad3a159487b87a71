/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The source gives its role to another leg if an administrator has chosen that, or if the source is outvoted or slow. But where
 * the legs differ, that would change what applications read (protocol/LEG-CHANGES 8; source_move.pml, difference.pml).
 *
 * So each node broadcasts the successors that it would accept, and confirms them under the proposal. The leader needs all of
 * them.
 *
 * Example: node 1 proposes a faster leg just as a verify on node 2 finds a difference. Node 2 confirms no successor, and the
 * leader aborts.
 */
#ifndef DAEMON_CORE_MANAGED_LEGS_SOURCE_CHANGE_H
#define DAEMON_CORE_MANAGED_LEGS_SOURCE_CHANGE_H

#include "daemon/core/managed/metadata/latency.h"
#include "daemon/core/managed/resync/verify.h"

struct source_change {
	const struct context *context;
	const struct verify *verify;
	leg_set_t successors;

	/* The last proposal that this node has seen. */
	struct move_attempt {
		uint64_t generation;
		unsigned from, to;
		enum { ATTEMPT_NONE, ATTEMPT_OPEN, ATTEMPT_MOVED, ATTEMPT_GIVEN_UP } state;
		const char *cause;
		bool is_for_data; /* the source was outvoted */
	} attempt;
	uint64_t pause_ns, ended_ns;

	uint64_t command, command_ns; /* of `set-source`; 0: none */
	unsigned chosen;
	bool must_move; /* another leg has been the source during the command */
};

/* `mirrorlogctl set-source`, with the leg's number and disk. Returns NULL if the command will be answered, or why it is refused. */
const char *source_change_start(struct source_change *move, const struct leg_change *numbered,
				uint64_t command);

void source_change_advance(struct source_change *move);
struct record_latency source_change_record(const struct source_change *move);

/* --- for the leader --- */

/* The move that all nodes want; or no change. */
struct leg_change source_change_due(const struct context *context);

/* It has been proposed. */
void source_change_take_turn(const struct context *context);

/* All nodes still want it. */
bool source_change_is_wanted(const struct context *context, const struct leg_change *move);

/* For the open proposal: they have all said so since they saw it; and when its votes must be there. */
bool source_change_is_confirmed(const struct context *context);
uint64_t source_change_deadline_ns(const struct context *context);

#endif
