/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Decides that a node is dead. Its slot is then recovered and its vote skipped, which corrupts data if it still writes.
 *
 * So death takes a proof, such as a verdict of fencing or a reboot (protocol/FENCING), and then silence of its heartbeats
 * (liveness_check.h). judge_by_fencing() declares a death after this node's own verdict, for all mirrors. So does
 * `confirm-dead` (node/confirmation.c), where only --force skips the check. judge_by_proof() does it for any other proof, and
 * only for this mirror. standing_is_proven_dead() has the result.
 *
 * Example: node 3 leaves the group at 10 s, and its last new heartbeat is seen then. DLM grants its lock at 12 s. A read at
 * 14.5 s shows no further heartbeat, so it is dead. One from after 14 s would have refuted the verdict.
 */
#ifndef DAEMON_CORE_MANAGED_METADATA_LIVENESS_H
#define DAEMON_CORE_MANAGED_METADATA_LIVENESS_H

#include "daemon/core/managed/condition.h"
#include "daemon/core/managed/metadata/context.h"
#include "daemon/core/managed/metadata/liveness_check.h"

/* About the incarnation in a slot header. A time of 0 means not now. */
struct slot_watch {
	uint64_t incarnation;
	uint64_t found_ns;     /* when it was first read */
	uint64_t outside_ns;   /* since when its boot is known to be outside the group */
	uint64_t proof_ns;     /* since when there is a proof of its death, or its slot is recovered */
	uint64_t refutable_ns; /* since when both hold, unless it has only left */
};

struct liveness {
	struct slot_watch slots[SLOTS_MAX];
	node_set_t revived; /* they have written after they counted as dead */
	node_set_t doubted; /* their slots are recovered, but they may have done so too */
	unsigned false_deaths;
	node_set_t unreachable;		  /* at the last step */
	node_set_t confirmed;		  /* those whose header was read after they had become so */
	uint64_t lost_ns, headers_ticket; /* of the last such loss */
};

/* The nodes that this mirror checks for a pending `confirm-dead`, and the result for one of them. */
node_set_t liveness_being_confirmed(const struct context *context);
enum liveness_result liveness_of_confirmed(const struct context *context, node_id_t node);

/* The check for all slots in use outside the group. Returns the worst result, and sets its node. */
enum liveness_result liveness_watch_outsiders(const struct context *context, node_id_t *ret_node);

/* The slot is in use by a boot that no member has, and another machine has had that node ID since. */
bool liveness_is_replaced(const struct context *context, node_id_t node);

/* Another member with the machine ID in that node's slot, or NODE_NONE. It may be a clone, so this is only for messages. */
node_id_t liveness_successor(const struct context *context, node_id_t node);

/* The nodes that have written after they counted as dead, and have neither returned nor died since. */
static inline node_set_t liveness_revived(const struct context *context)
{
	return context->liveness->revived;
}

/* How often that has happened after a proof of death. */
static inline unsigned liveness_false_deaths(const struct context *context)
{
	return context->liveness->false_deaths;
}

static inline bool liveness_allows_copying(const struct context *context)
{
	return (context->liveness->revived | context->liveness->doubted) == 0;
}

/* This node finds its own slot recovered. The others may have seen no heartbeat before it rejoined. */
void liveness_note_own_revival(const struct context *context);

/* In any phase, because each may have to wait until a node has voted on a leg change or is dead. */
void liveness_advance(const struct context *context);

/* This mirror waits for the death of that boot. */
bool liveness_awaits(const struct context *context, const struct fence_watch *watch);

/* Other nodes would test this one's DLM lock if they found its slot header before its heartbeats. */
bool liveness_awaits_own_mode(const struct context *context);

/* Replaces a condition that waits for an unreachable node, if fencing has answered or cannot. */
struct condition liveness_explain(const struct context *context, struct condition wait);

void liveness_check_waits(const struct context *context);

#endif
