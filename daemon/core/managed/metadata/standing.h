/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The standing (state) of each node: what has become of the incarnation in its slot header, according to the
 * members' reports and the proofs of death. This node is included, as the others see it.
 * mirror/own_standing.c decides what this node reports to them.
 *
 * STANDING_DEAD is assigned only in compute() in standing.c, if standing_is_proven_dead() holds. liveness.h
 * describes the paths by which a node gets there.
 *
 * Each step caches the standings, with the version of their inputs. If an input has changed since, a query
 * computes the standings again without caching them. So a result is never stale, even in an I/O handler or
 * after another mirror has declared a node dead.
 */
#ifndef DAEMON_CORE_MANAGED_METADATA_STANDING_H
#define DAEMON_CORE_MANAGED_METADATA_STANDING_H

#include "daemon/core/managed/metadata/context.h"

/*
 * A node has the first of these standings that applies, or none if its slot is not in use. As an exception, a
 * slot that was released with regions left to resync can still be dead or drained.
 */
enum standing {
	STANDING_NONE = 0,
	STANDING_DEAD = 1 << 0,	   /* the node can no longer write, and its slot awaits recovery */
	STANDING_ABSENT = 1 << 1,  /* unreachable: its boot is not in the group, and may be writing */
	STANDING_DRAINED = 1 << 2, /* stopped: it has halted, and consents to every leg change */
	/* The node has halted with writes in its leg devices, and consents only to the failure of a leg. */
	STANDING_FROZEN = 1 << 3,
	STANDING_VOTING = 1 << 4, /* running: its report names the incarnation in its slot header */
	/*
	 * A member whose report does not name the incarnation in its slot header. It is activating the
	 * mirror, or is between two incarnations.
	 */
	STANDING_JOINING = 1 << 5,
};
#define STANDINGS 6

#define STANDING_HALTED (STANDING_DRAINED | STANDING_FROZEN)
/* The standings of a node whose writes can no longer reach a disk. */
#define STANDING_FINISHED (STANDING_DEAD | STANDING_DRAINED)
/* The standings of a node without whose vote no leg can change. */
#define STANDING_AWAITED (STANDING_ABSENT | STANDING_VOTING | STANDING_JOINING)

struct standing_sets {
	node_set_t nodes[STANDINGS]; /* the nodes of each standing, indexed by its bit number */
	node_set_t void_marks, void_locks;
};

struct standings {
	struct standing_sets sets;
	uint64_t version; /* the version of the inputs from which `sets` was computed; 0: not valid */
	node_set_t departed;
	/* By node ID - 1: the incarnation that standing_note_ended() has recorded as over; 0: none. */
	uint64_t ended[SLOTS_MAX];
	/* By node ID - 1: the incarnation whose proof of death has passed the liveness check; 0: none. */
	uint64_t checked[SLOTS_MAX];
};

/* Refresh the cached standings if an input has changed. Call this before each step. */
void standing_update(const struct context *context);

/* The nodes that have one of `standings`, which is a mask of enum standing. */
node_set_t standing_nodes(const struct context *context, unsigned standings);

static inline bool standing_is(const struct context *context, node_id_t node, unsigned standings)
{
	return node_set_has(standing_nodes(context, standings), node);
}

/*
 * The nodes whose range lock is ignored, and the nodes whose marks are ignored. A halted node may be unable
 * to update its slot, so its range lock is ignored, and so are its marks if it has drained. This lasts as
 * long as the node reports its halt, even if it counts as dead or its slot is no longer in use.
 */
node_set_t standing_void_locks(const struct context *context);
node_set_t standing_void_marks(const struct context *context);

/* The nodes that must vote for a proposal that gives a leg the state `proposed`. */
node_set_t standing_voters(const struct context *context, enum leg_state proposed);

/* --- this node's current incarnation, which the headers that were read may not show yet --- */

/* True if this node's report of its current incarnation as running has been delivered to the group. */
bool standing_self_is_announced(const struct context *context);

/* True if another node has recovered this node's slot, although this node is alive. */
bool standing_self_is_declared_dead(const struct context *context);

/* --- the members that use the mirror, by their reports alone, whatever their slot headers show --- */

/* The members that use the mirror and have not halted, so they write or may write again. */
static inline node_set_t nodes_running(const struct context *context)
{
	return replica_running(context->reports);
}

/* The running members that can lead a leg change. */
static inline node_set_t nodes_able_to_lead(const struct context *context)
{
	return context->reports->by_role[MEMBER_CAN_LEAD];
}

/* The halted members that wait to lead the ballot of `activate --degraded`, which gives up a disk. */
static inline node_set_t nodes_waiting_to_lead(const struct context *context)
{
	return context->reports->by_role[MEMBER_STOPPED_CAN_LEAD];
}

/*
 * The halted members that do not wait to lead `activate --degraded`. They begin no leg change, and consent to
 * every one unless they are frozen.
 */
static inline node_set_t nodes_resigned(const struct context *context)
{
	return context->reports->by_role[MEMBER_STOPPED];
}

/* --- members whose slot is in use, but that no longer have the mirror (departure.h) --- */

void standing_note_departed(const struct context *context, node_set_t nodes);
node_set_t standing_departed(const struct context *context);

/* --- proofs of death, for the incarnation in the node's header --- */

/*
 * Record, for this mirror only, that the incarnation in the node's slot header is over. This is one kind of
 * proof of death (departure.h).
 */
void standing_note_ended(const struct context *context, node_id_t node);

/* True if any proof of the node's death exists, whether or not it has passed the liveness check. */
bool standing_has_proof(const struct context *context, node_id_t node);

/* Only for liveness.c: record whether the liveness check has found the node dead. */
void standing_note_death_checked(const struct context *context, node_id_t node, bool is_dead);

/*
 * True if a proof of the node's death has passed the liveness check, or needs none. Unlike STANDING_DEAD,
 * this stays true after the node's slot was recovered.
 */
bool standing_is_proven_dead(const struct context *context, node_id_t node);

void standing_check_invariants(const struct context *context);

#endif
