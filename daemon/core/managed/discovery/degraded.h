/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Split-brain prevention for `activate --degraded` (hazard A11, a user of the missing disk; protocol/model/degraded.pml).
 *
 * A leg change waits for the nodes whose headers are on the leader's disk. A node that was activated with only the other
 * disk has no header there. So a node that gives up a disk during activation relies on the group and on fencing instead.
 * The command lasts until the mirror is active without that disk.
 */
#ifndef DAEMON_CORE_MANAGED_METADATA_DEGRADED_H
#define DAEMON_CORE_MANAGED_METADATA_DEGRADED_H

#include "daemon/core/managed/condition.h"
#include "daemon/core/managed/metadata/evidence.h"

enum degraded_state {
	DEGRADED_OFF,
	DEGRADED_READING,  /* the slot headers, for the first time since the command */
	DEGRADED_WATCHING, /* them for an activation of an absent node */
	DEGRADED_LAPSED, /* the missing disk may have been used since the command, which is about to be refused */
};

struct degraded {
	enum degraded_state state;
	leg_set_t proven;	 /* by the node records, for a safe start; empty for a command */
	uint64_t generation;	 /* the newest that was known at the command; 0 until the disks are found */
	uint64_t lapses_ns;	 /* unless quorum returns before; 0 while there is quorum */
	uint64_t headers_ticket; /* of the first read since the command */
	struct watched_node {
		bool was_absent;    /* outside the group, at some time since the command */
		uint64_t header_ns; /* when its slot header last changed */
		uint64_t life;	    /* in that header */
	} nodes[SLOTS_MAX];
	unsigned leg;	 /* from which the headers were read */
	node_id_t rival; /* the last result of degraded_rival() */
};

/* Whether the administrator lets this activation continue with one leg. */
void degraded_allow(const struct context *context, bool allowed);
bool degraded_is_allowed(const struct context *context);

/* The same for a safe start. It lapses if a record speaks against the legs that work now, or if these change. */
void degraded_allow_proven(const struct context *context);
bool degraded_is_commanded(const struct context *context);

/* The consent of a command lapses. A safe start continues. */
void degraded_withdraw(const struct context *context);

/* This node may give up the disks that do not work, without knowing what they record. */
bool degraded_forces(const struct context *context);

/* During a log reconnect only the source has all data (hazard K2), so only an administrator can give it up. */
bool degraded_keeps_source(const struct context *context);

/* All legs, except a source that is kept for that reason. */
leg_set_t degraded_failable_legs(const struct context *context);

/* The command would be accepted now, if a leg that is in sync works. Only then may a message advise it. */
bool degraded_is_possible(const struct context *context);

/* A restarted daemon has continued without a disk, on the word of a node that can no longer lead. It may not lead itself. */
bool degraded_is_needed(const struct context *context);

/* Call when the disks were found. The command discards no superblock that is written after this. */
void degraded_note_generation(const struct context *context);

/* Since the command, another node has written a superblock that this node cannot read. */
bool degraded_is_overtaken(const struct context *context);

/* Since the command, this node was without quorum, and may have missed such a superblock. */
bool degraded_has_lapsed(const struct context *context);

/* Probe the nodes outside the group. Call before the queries below. */
void degraded_advance(const struct context *context);

/* CONDITION_NONE, or the wait while a node that does not report this mirror may be using the missing disk. */
struct condition degraded_obstacle(const struct context *context);

/* True if this node is waiting for that absent node, and `confirm-dead` would end the wait. */
bool degraded_awaits(const struct context *context, node_id_t node);

/* False while this node must not write a superblock, because another node may continue with the missing disk. */
bool degraded_may_lead(const struct context *context);

/*
 * One of `forcers` whose command may still publish its decision, which would ignore this node; NODE_NONE if there is none. It
 * probes those outside the group.
 */
node_id_t degraded_rival(const struct context *context, node_set_t forcers);

/* The same, but NODE_NONE if this node participates or gives up a disk itself. Otherwise it must not lead meanwhile. */
node_id_t degraded_awaited_rival(const struct context *context);

/* A member that wants to give up this node's disk and takes precedence; NODE_NONE if there is none. */
node_id_t degraded_winner(const struct context *context);

/*
 * A running member has the better claim: the winning request, a ballot that isolates this node, or a newer superblock. It continues,
 * or stops in turn, only after this node has stopped.
 */
bool degraded_is_outranked(const struct context *context, bool is_isolated);

void degraded_check_waits(const struct context *context);

#endif
