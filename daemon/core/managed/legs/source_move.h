/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Decides when a slow source gives its role to another leg (protocol/LEG-CHANGES 8; protocol/model/source_move.pml).
 *
 * Each node broadcasts the successors that it would accept. Once all have voted, the mirror has no load, and each node times the two
 * legs again. That trial tells a slow source from a busy one.
 */
#ifndef DAEMON_CORE_MANAGED_LEGS_SOURCE_MOVE_H
#define DAEMON_CORE_MANAGED_LEGS_SOURCE_MOVE_H

#include "daemon/core/managed/metadata/latency.h"

/* Begins as zeroes. */
struct source_move {
	leg_set_t successors;

	/* The last proposal that this node has seen. */
	struct move_attempt {
		uint64_t generation;
		unsigned from, to;
		enum { ATTEMPT_NONE, ATTEMPT_OPEN, ATTEMPT_MOVED, ATTEMPT_GIVEN_UP } state;
		bool was_loaded;
		unsigned rounds;		      /* of the trial */
		uint64_t round_ns;		      /* when the present one began; 0: none has */
		struct heartbeat_time source, target; /* the shortest in the trial */
	} attempt;

	uint64_t pause_ns, ended_ns;
	uint64_t tried_ns; /* the longest heartbeat of a loaded source that has led to an attempt */
};

void source_move_advance(struct source_move *move, const struct context *context);
struct record_latency source_move_record(const struct source_move *move, const struct context *context);

/* --- for the leader --- */

/* The move that all nodes want; or no change. */
struct leg_change source_move_due(const struct context *context);

/* It has been proposed. */
void source_move_take_turn(const struct context *context);

/* For the open proposal: they still want it, and all their trials support it. */
bool source_move_is_wanted(const struct context *context);
bool source_move_is_confirmed(const struct context *context);

#endif
