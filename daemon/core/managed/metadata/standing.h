/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The standing of each node: what has become of the incarnation in its slot header, by the reports and by fencing. This node is
 * included, as the others see it. What it tells them is decided in mirror/own_standing.c.
 *
 * A step stores the result, with the versions of its inputs. If one of them has changed since, a query computes the result anew
 * and stores nothing. So it is never stale, even in an I/O handler or after another mirror has declared a death.
 */
#ifndef DAEMON_CORE_MANAGED_METADATA_STANDING_H
#define DAEMON_CORE_MANAGED_METADATA_STANDING_H

#include "daemon/core/managed/metadata/context.h"

/* A node has the first one that applies, or none if its slot is not in use. A released slot can still be dead or drained. */
enum standing {
	STANDING_NONE = 0,
	STANDING_DEAD = 1 << 0,	   /* it can write nothing any more, and its slot awaits recovery */
	STANDING_ABSENT = 1 << 1,  /* its boot is not in the group, and may be writing */
	STANDING_DRAINED = 1 << 2, /* it has halted, and consents to every leg change */
	STANDING_FROZEN =
	    1 << 3, /* it has halted with writes in its leg devices, and consents only to failures */
	STANDING_VOTING = 1 << 4,  /* it reports that incarnation as running */
	STANDING_JOINING = 1 << 5, /* a member that does not: it is starting, or between two incarnations */
};
#define STANDINGS 6

#define STANDING_HALTED	  (STANDING_DRAINED | STANDING_FROZEN)
#define STANDING_FINISHED (STANDING_DEAD | STANDING_DRAINED) /* no further write of it can land */
#define STANDING_AWAITED                                                                                     \
	(STANDING_ABSENT | STANDING_VOTING | STANDING_JOINING) /* no leg changes without its vote */

struct standing_sets {
	node_set_t nodes[STANDINGS]; /* by the number of the bit */
	node_set_t void_marks, void_locks;
};

struct standings {
	struct standing_sets sets;
	uint64_t version; /* of their inputs; 0: they are not valid */
	node_set_t departed;
	uint64_t ended[SLOTS_MAX];   /* by node ID - 1; 0: none */
	uint64_t checked[SLOTS_MAX]; /* likewise: the incarnation that has passed the liveness check */
};

/* Call before each step. */
void standing_update(const struct context *context);

/* The nodes that have one of these standings. */
node_set_t standing_nodes(const struct context *context, unsigned standings);

static inline bool standing_is(const struct context *context, node_id_t node, unsigned standings)
{
	return node_set_has(standing_nodes(context, standings), node);
}

/*
 * A node that has halted may be unable to update its slot. So its range lock is ignored, and so are its marks if it has drained.
 * That lasts as long as its report, even if the incarnation counts as dead or the slot is no longer in use.
 */
node_set_t standing_void_locks(const struct context *context);
node_set_t standing_void_marks(const struct context *context);

/* The nodes whose vote a proposal of that leg state needs. */
node_set_t standing_voters(const struct context *context, enum leg_state proposed);

/* --- this node's current incarnation, which the headers that were read may not show yet --- */

/* The group knows that it runs. */
bool standing_self_is_announced(const struct context *context);

/* Another node has recovered its slot, although this node is alive. */
bool standing_self_is_declared_dead(const struct context *context);

/* --- the users by their reports alone, whichever incarnation their slots show --- */

/* The users that have not stopped, so they write or may write again. */
static inline node_set_t nodes_running(const struct context *context)
{
	return replica_running(context->reports);
}

/* The running ones that can lead a leg change. */
static inline node_set_t nodes_able_to_lead(const struct context *context)
{
	return context->reports->by_role[MEMBER_CAN_LEAD];
}

/* The stopped ones that wait to lead, because they were told to give up a disk. */
static inline node_set_t nodes_waiting_to_lead(const struct context *context)
{
	return context->reports->by_role[MEMBER_STOPPED_CAN_LEAD];
}

/* The other stopped ones. They consent to every leg change, and begin none. */
static inline node_set_t nodes_resigned(const struct context *context)
{
	return context->reports->by_role[MEMBER_STOPPED];
}

/* --- members whose slot is in use, but that no longer have the mirror (departure.h) --- */

void standing_note_departed(const struct context *context, node_set_t nodes);
node_set_t standing_departed(const struct context *context);

/* --- proofs of death, for the incarnation in the node's header --- */

/* It is over, by what this mirror knows. */
void standing_note_ended(const struct context *context, node_id_t node);

/* That or any other proof exists, whether or not it has passed the liveness check. */
bool standing_has_proof(const struct context *context, node_id_t node);

/* Only for liveness.c: the result of that check. */
void standing_note_death_checked(const struct context *context, node_id_t node, bool is_dead);

/* A proof has passed it. Unlike STANDING_DEAD, this outlasts the recovery of the slot. */
bool standing_is_proven_dead(const struct context *context, node_id_t node);

void standing_check_invariants(const struct context *context);

#endif
