/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The standing (state) of each node, such as running, unreachable or dead. It says what has become of the
 * activation of the mirror that the node's slot header names, according to the members' broadcasts and the
 * proofs of death. This node is included, as the others see it. mirror/own_standing.c decides what this node
 * reports to them.
 *
 * STANDING_DEAD is assigned only in compute() in standing.c, if standing_is_proven_dead() holds. liveness.h
 * describes the paths by which a node gets there.
 *
 * The standings are cached before each run of the mirror's state machines. If one of their inputs has changed
 * since, a query computes them again without caching them. So a result is never stale, even in an I/O handler
 * or after another mirror has declared a node dead.
 */
#ifndef DAEMON_CORE_MANAGED_METADATA_STANDING_H
#define DAEMON_CORE_MANAGED_METADATA_STANDING_H

#include "daemon/core/managed/metadata/context.h"

/*
 * The state of a node that uses the mirror. A node is in the first of these states that applies, or in none
 * if its slot is not in use. As an exception, a node that has released its slot with regions left to resync
 * can still be STANDING_DEAD or STANDING_DRAINED.
 */
enum standing {
	STANDING_NONE = 0,
	/* The node can no longer write, and no other node has taken over its slot yet. */
	STANDING_DEAD = 1 << 0,
	/* Unreachable: the host that wrote the slot is not in the group, and may still be writing. */
	STANDING_ABSENT = 1 << 1,
	/*
	 * Stopped: the node has ended the writes of its activation, with none in flight, and so counts as
	 * consenting to every leg change.
	 */
	STANDING_DRAINED = 1 << 2,
	/*
	 * The node has stopped writing, but writes may still be queued in the suspended device-mapper devices
	 * of its legs. A leg can be failed without its vote, but no other leg change is possible.
	 */
	STANDING_FROZEN = 1 << 3,
	/* Running: the node broadcasts the same activation ID (incarnation) as its slot header has. */
	STANDING_VOTING = 1 << 4,
	/*
	 * A member that does not broadcast the activation ID (incarnation) that its slot header has. It is
	 * activating the mirror, or is between two activations.
	 */
	STANDING_JOINING = 1 << 5,
};
#define STANDINGS 6

#define STANDING_HALTED (STANDING_DRAINED | STANDING_FROZEN)
/* The states (enum standing) of a node whose writes can no longer reach a disk. */
#define STANDING_FINISHED (STANDING_DEAD | STANDING_DRAINED)
/* The states (enum standing) of a node without whose vote no leg can change. */
#define STANDING_AWAITED (STANDING_ABSENT | STANDING_VOTING | STANDING_JOINING)

struct standing_sets {
	node_set_t nodes[STANDINGS]; /* the nodes in each state of enum standing, by bit number */
	node_set_t void_marks, void_locks;
};

struct standings {
	struct standing_sets sets;
	/*
	 * The version of the broadcasts, known deaths and slot headers from which the cached node states in
	 * `sets` were computed; 0: the cache is not valid.
	 */
	uint64_t version;
	node_set_t departed;
	/*
	 * By node ID - 1: the ID of the activation (incarnation) that standing_note_ended() has recorded as
	 * over, for example because its node has left the mirror; 0: none.
	 */
	uint64_t ended[SLOTS_MAX];
	/*
	 * By node ID - 1: the ID of the activation (incarnation) whose reported death the heartbeats have
	 * confirmed; 0: none.
	 */
	uint64_t checked[SLOTS_MAX];
};

/*
 * Refresh the cached states of the nodes if a slot header, a broadcast or a known death has changed. Call
 * this before each run of the mirror's state machines.
 */
void standing_update(const struct context *context);

/* The nodes that are in one of the states in `standings`, which is a mask of enum standing. */
node_set_t standing_nodes(const struct context *context, unsigned standings);

static inline bool standing_is(const struct context *context, node_id_t node, unsigned standings)
{
	return node_set_has(standing_nodes(context, standings), node);
}

/*
 * The nodes whose resync lock is ignored, and the nodes whose marks are ignored. A node that has stopped
 * writing and copying until it reactivates the mirror may be unable to update its slot. So its lock is
 * ignored, and so are its marks if it has no write left in flight. This lasts as long as the node reports
 * that it has stopped, even if it counts as dead or its slot is no longer in use.
 */
node_set_t standing_void_locks(const struct context *context);
node_set_t standing_void_marks(const struct context *context);

/* The nodes that must vote for a proposal that gives a leg the state `proposed`. */
node_set_t standing_voters(const struct context *context, enum leg_state proposed);

/* --- this node's current activation, which the slot headers that were read may not show yet --- */

/* True if the group has received this node's broadcast that its current activation is running. */
bool standing_self_is_announced(const struct context *context);

/*
 * True if another node has taken over this node's slot as that of a dead node, although this node is alive.
 */
bool standing_self_is_declared_dead(const struct context *context);

/* --- the members that use the mirror, by their broadcasts alone, whatever their slot headers show --- */

/*
 * The members that use the mirror and have not reported the end of their writes, so they write or may write
 * again.
 */
static inline node_set_t nodes_running(const struct context *context)
{
	return replica_running(context->reports);
}

/* The running members that can lead a leg change. */
static inline node_set_t nodes_able_to_lead(const struct context *context)
{
	return context->reports->by_role[MEMBER_CAN_LEAD];
}

/*
 * The members that have stopped writing (halted), and wait to lead the ballot of `activate --degraded`, which
 * gives up a disk.
 */
static inline node_set_t nodes_waiting_to_lead(const struct context *context)
{
	return context->reports->by_role[MEMBER_STOPPED_CAN_LEAD];
}

/*
 * The members that have stopped writing until they reactivate the mirror, and do not wait to lead
 * `activate --degraded`. They begin no leg change, and count as consenting to every one. But a member with
 * writes still queued in its suspended legs (STANDING_FROZEN) consents only to the failure of a leg.
 */
static inline node_set_t nodes_resigned(const struct context *context)
{
	return context->reports->by_role[MEMBER_STOPPED];
}

/* --- members whose slot is in use, but that no longer have the mirror (departure.h) --- */

void standing_note_departed(const struct context *context, node_set_t nodes);
node_set_t standing_departed(const struct context *context);

/* --- proofs of death, for the activation that the node's slot header names --- */

/*
 * Record, for this mirror only, that the activation in the node's slot header is over, for example because
 * the node has left the mirror. This is one kind of proof of death (departure.h).
 */
void standing_note_ended(const struct context *context, node_id_t node);

/*
 * True if there is any proof of the node's death, such as fencing or a reboot, whether or not its heartbeats
 * have been seen to stop.
 */
bool standing_has_proof(const struct context *context, node_id_t node);

/* Only for liveness.c: record whether the heartbeats confirm the node's reported death. */
void standing_note_death_checked(const struct context *context, node_id_t node, bool is_dead);

/*
 * True if there is a proof of the node's death, and its heartbeats have been seen to stop or need no such
 * check. Unlike STANDING_DEAD, this stays true after another node has taken over the slot.
 */
bool standing_is_proven_dead(const struct context *context, node_id_t node);

void standing_check_invariants(const struct context *context);

#endif
