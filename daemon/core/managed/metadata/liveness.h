/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Decides that a node is dead. Its slot is then recovered and its vote skipped, which corrupts data if the
 * node still writes.
 *
 * So a death needs a proof, such as a verdict of fencing or a reboot (protocol/FENCING), and then silence of
 * the node's heartbeats (liveness_check.h). There are three paths:
 *
 *   - judge_by_fencing() declares a death after this node's own verdict of fencing, for all mirrors.
 *   - `confirm-dead` (node/confirmation.c) also does so for all mirrors. Only --force skips the check.
 *   - judge_by_proof() declares a death after any other proof, and only for this mirror.
 *
 * standing_is_proven_dead() combines their results. From it, compute() in standing.c assigns STANDING_DEAD;
 * no other place does.
 *
 * Example: node 3 leaves the group at 10 s, and its last new heartbeat is seen then. DLM grants its lock at
 * 12 s. A read at 14.5 s shows no further heartbeat, so node 3 is dead. A heartbeat written after 14 s would
 * have proved that fencing has failed.
 */
#ifndef DAEMON_CORE_MANAGED_METADATA_LIVENESS_H
#define DAEMON_CORE_MANAGED_METADATA_LIVENESS_H

#include "daemon/core/managed/condition.h"
#include "daemon/core/managed/metadata/context.h"
#include "daemon/core/managed/metadata/liveness_check.h"

/*
 * The times needed to judge, by its heartbeats, whether the activation (incarnation) in one slot header is
 * dead. track_slot() restarts them for each new incarnation. The last three are 0 while their condition does
 * not hold. For node 3:
 *
 *   time  event                                          found_ns  outside_ns  proof_ns  refutable_ns
 *    1 s  this node first reads the incarnation          1 s       0           0         0
 *   10 s  node 3 leaves the group                        1 s       10 s        0         0
 *   15 s  a member broadcasts that node 3 is dead        1 s       10 s        15 s      15 s
 *   20 s  a heartbeat from after 17 s refutes the proof  1 s       10 s        0         0
 *
 * Without such a heartbeat, node 3 is dead as soon as a read that began after 15 s shows silence.
 */
struct slot_watch {
	uint64_t incarnation;
	/*
	 * When this node first saw this activation (incarnation) in the slot header. A report that the node
	 * was fenced counts no sooner than HEARTBEAT_MISSED_NS later, because the first heartbeat may still
	 * be on its way.
	 */
	uint64_t found_ns;
	/*
	 * Since when the host that wrote the slot header, identified by its boot ID, is known to be outside
	 * the group. If that host writes a heartbeat after this time, this node's activation of the mirror
	 * waits.
	 */
	uint64_t outside_ns;
	/*
	 * Since when there is a proof that the node is dead, such as fencing or a reboot, or another node has
	 * taken over its slot. Only a later read of the heartbeats can confirm the death.
	 */
	uint64_t proof_ns;
	/*
	 * Since when the node is both outside the group and reported dead (`outside_ns` and `proof_ns` are
	 * set). A heartbeat written HEARTBEAT_NS or more after this time refutes the death. The time stays 0
	 * if the node counts as dead only because it has reported that it has left the mirror, since it may
	 * then activate the mirror again.
	 */
	uint64_t refutable_ns;
};

struct liveness {
	struct slot_watch slots[SLOTS_MAX];
	node_set_t revived; /* the nodes that have written a heartbeat after they counted as dead */
	/*
	 * While the alarm is raised that writes may have been lost: the nodes whose slot was taken over
	 * because they counted as dead, and whose heartbeats this daemon has not yet seen to have stopped.
	 * Such a node may have been declared dead wrongly.
	 */
	node_set_t doubted;
	unsigned false_deaths;
	/* The nodes that were outside the group, but not known to be dead, at the last liveness_advance(). */
	node_set_t unreachable;
	/*
	 * The unreachable nodes whose slot header was read again after they had left the group. That read
	 * shows that they did not release the slot in a clean shutdown, so the fence program may run for
	 * them.
	 */
	node_set_t confirmed;
	/*
	 * Only if fencing uses a fence program: when a node last became unreachable, and the ID of the read
	 * of the slot headers that was requested then (peers_ask()).
	 */
	uint64_t lost_ns, headers_ticket;
};

/* The nodes whose heartbeats this mirror checks for a pending `confirm-dead`. */
node_set_t liveness_being_confirmed(const struct context *context);

/*
 * For a node that an administrator is declaring dead with `confirm-dead`: whether it still writes heartbeats,
 * as far as is known yet.
 */
enum liveness_result liveness_of_confirmed(const struct context *context, node_id_t node);

/*
 * Before an activation, check whether any node outside the group whose slot is in use still writes
 * heartbeats. Returns the worst result among these nodes (the last in enum liveness_result), and sets
 * `*ret_node` to that node, or to NODE_NONE if all are silent.
 */
enum liveness_result liveness_watch_outsiders(const struct context *context, node_id_t *ret_node);

/*
 * True if another machine has replaced the one that wrote the node's slot: the slot is in use under a boot ID
 * that no group member has, and another machine has had the node ID since.
 */
bool liveness_is_replaced(const struct context *context, node_id_t node);

/*
 * Another member that has the machine ID in the slot header of `node`, or NODE_NONE. That member may be a
 * clone, so use the result only for messages.
 */
node_id_t liveness_successor(const struct context *context, node_id_t node);

/* The nodes that have written after they counted as dead, and have neither returned nor died since. */
static inline node_set_t liveness_revived(const struct context *context)
{
	return context->liveness->revived;
}

/* How often a node, including this one, was found to be running after it had been declared dead. */
static inline unsigned liveness_false_deaths(const struct context *context)
{
	return context->liveness->false_deaths;
}

static inline bool liveness_allows_copying(const struct context *context)
{
	return (context->liveness->revived | context->liveness->doubted) == 0;
}

/*
 * Call when this node finds that another one has wrongly declared it dead and taken over its slot. A resync
 * may have run during this node's writes, so the event is counted, which raises the alarm that writes may
 * have been lost. This node must do so itself, since the other nodes may have seen none of its heartbeats
 * before it rejoined.
 */
void liveness_note_own_revival(const struct context *context);

/*
 * Request the fencing of lost nodes, and check reported deaths against the heartbeats. Call this in every
 * phase of the mirror (phase.h), because each phase may have to wait until another node has voted on a leg
 * change or is dead.
 */
void liveness_advance(const struct context *context);

/* True if this mirror waits for proof that the host with the node ID and boot ID in `watch` is dead. */
bool liveness_awaits(const struct context *context, const struct fence_watch *watch);

/*
 * Add detail for the status to `wait`, which says that the mirror waits for a node that has left the group.
 * The result shows whether fencing has reported the node dead, whether its heartbeats have refuted that, or
 * whether fencing cannot work.
 */
struct condition liveness_explain(const struct context *context, struct condition wait);

void liveness_check_waits(const struct context *context);

#endif
