/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/metadata/liveness.h"

#include <sys/param.h>
#include <syslog.h>

#include "common/invariant.h"
#include "daemon/core/managed/metadata/disks.h"
#include "daemon/core/managed/metadata/nodes.h"
#include "daemon/core/managed/metadata/service.h"
#include "daemon/core/timers.h"

static struct fence_watch *watch_of(const struct context *context, node_id_t node)
{
	const struct slot_header *header = peers_header(context->peers, node);

	return host_suspect(context->host, node, header->machine, header->boot);
}

/* True if `boot` may be the boot ID in the node's slot header. An unreadable header matches every boot. */
static bool matches_header(const struct context *context, node_id_t node, uint64_t boot)
{
	return boot == peers_header(context->peers, node)->boot || peers_unreadable(context->peers, node);
}

static struct slot_watch *slot_of(const struct context *context, node_id_t node)
{
	return &context->liveness->slots[node - 1];
}

/*
 * The fencing modes (the values of --fencing) in the node's last heartbeats. A heartbeat counts only if it
 * shows the mirror as active, and has the boot ID that is in the node's slot header.
 */
static fencing_set_t modes_of_writer(const struct context *context, node_id_t node)
{
	fencing_set_t modes = 0;

	for (unsigned leg = 0; leg < LEGS; leg++) {
		const struct heartbeats *disk = liveness_disk(context, leg);

		if (disk != NULL && disk->nodes[node - 1].newest.active &&
		    matches_header(context, node, disk->nodes[node - 1].newest.boot))
			modes |= disk->nodes[node - 1].newest.fencing;
	}
	return modes;
}

/* --- requesting fencing --- */

static void track_unreachable(const struct context *context)
{
	struct liveness *liveness = context->liveness;
	node_set_t nodes = standing_nodes(context, STANDING_ABSENT);

	if ((nodes & ~liveness->unreachable) != 0 && context->host->config.fencing == FENCING_PROGRAM) {
		liveness->headers_ticket = peers_ask(context->peers);
		liveness->lost_ns = context->host->now_ns;
	}
	liveness->unreachable = nodes;
	liveness->confirmed = peers_answered(context->peers, liveness->headers_ticket)
				  ? nodes
				  : liveness->confirmed & nodes;
}

/*
 * True if the node has no proof of death yet, and fencing can provide one. Fencing hits whichever machine has
 * the node ID now, so it is of no use once another machine has taken that ID.
 */
static bool needs_fencing(const struct context *context, node_id_t node)
{
	return !liveness_is_replaced(context, node) && !standing_has_proof(context, node);
}

/* A node with another mode holds no DLM lock, so its free lock would prove nothing. */
static bool can_fence(const struct host *host, node_id_t node)
{
	return host->config.fencing != FENCING_NONE && host->other_modes[node - 1] == 0;
}

/*
 * True if fencing of the node may be requested now. The fence program must spare a node that has released its
 * slot in a clean shutdown, so it runs only after a new read of the slot header. If that header is
 * unreadable, a new read of the heartbeats must show the mirror as active on the node. This node's superblock
 * must also be current, because a disk that other nodes have failed would not show the release of the slot
 * (rule 8 of protocol/FENCING).
 */
static bool may_ask(const struct context *context, node_id_t node)
{
	const struct liveness *liveness = context->liveness;

	if (context->host->config.fencing != FENCING_PROGRAM)
		return true;
	if (!node_set_has(liveness->confirmed, node) || context_superblock_is_old(context))
		return false;
	return !peers_unreadable(context->peers, node) ||
	       (modes_of_writer(context, node) != 0 &&
		liveness_leg(context, peers_leg(context->peers))->reading.begun_ns >= liveness->lost_ns);
}

/*
 * This node's place in the order in which the surviving nodes run the fence program: the number of members
 * with a lower ID that use the mirror. They are counted by their slot headers, because their broadcasts
 * after the change of membership may not have arrived.
 */
static unsigned rank(const struct context *context)
{
	return node_set_count(peers_in_use(context->peers) & nodes_members(context) & nodes_lower(context));
}

/* --- judging --- */

/*
 * The parameters for checking the node's heartbeats after it was reported dead at `proof_ns`. Only a
 * heartbeat written more than HEARTBEAT_NS later refutes the death, because the last write of a powered-off
 * node may land late.
 */
static struct liveness_question after_proof(node_id_t node, uint64_t proof_ns)
{
	return (struct liveness_question){.node = node,
					  .since_ns = proof_ns + HEARTBEAT_NS,
					  .until_ns = proof_ns + 1,
					  .trusts_last = true};
}

static bool is_contradicted(const struct context *context, node_id_t node, uint64_t proof_ns)
{
	return liveness_has_written(context, after_proof(node, proof_ns)) &&
	       matches_header(context, node, liveness_sighting(context, node)->boot);
}

static void refute(const struct context *context, node_id_t node)
{
	struct fence_watch *watch = watch_of(context, node);

	if (watch->state != WATCH_REFUTED)
		log_mirror(context, LOG_ERR,
			   "fencing has not worked: node %u was reported dead, but still writes", node);
	host_refute(context->host, watch);
	standing_note_death_checked(context, node, false);
	slot_of(context, node)->proof_ns = slot_of(context, node)->refutable_ns = 0;
	context_wake(context, context->host->now_ns + 1);
}

/*
 * The earliest time at which missing heartbeats can show that the node is dead. An activation may write its
 * slot header before its first heartbeat, so silence just after a new activation has appeared in the header
 * proves nothing.
 */
static uint64_t first_heartbeat_missed_ns(const struct context *context, node_id_t node)
{
	return slot_of(context, node)->found_ns + HEARTBEAT_MISSED_NS;
}

/*
 * True once the node that fencing has reported dead has also written no heartbeat for long enough. The node
 * will then count as dead for all mirrors, so the silence is measured from its last heartbeat on any mirror
 * (`alive_ns`).
 */
static bool vet_verdict(const struct context *context, const struct fence_watch *watch)
{
	struct liveness_question question = after_proof(watch->node, watch->verdict_ns);

	/*
	 * With an outdated superblock, this node may not know the disks to which the fenced node still
	 * writes. Leave the check of its heartbeats to the nodes that read those disks.
	 */
	if (context_superblock_is_old(context) && nodes_others_can_serve(context))
		return false;
	liveness_poll_at(context, question.until_ns);
	question.until_ns = MAX(question.until_ns, watch->alive_ns + HEARTBEAT_MISSED_NS);
	question.until_ns = MAX(question.until_ns, first_heartbeat_missed_ns(context, watch->node));
	question.trusts_last = false;
	return liveness_watch(context, question) == LIVENESS_SILENT;
}

/*
 * Assert that fencing's report of a death may count: the fenced node uses the same fencing mode as this node,
 * and a read of a leg in sync that began after the report shows that its heartbeats have stopped (rules 3 and
 * 6 of protocol/FENCING).
 */
static void check_verdict(const struct context *context, const struct fence_watch *watch)
{
	leg_set_t witnesses = 0;

	for (unsigned leg = 0; leg < LEGS; leg++) {
		uint64_t read_ns = liveness_leg(context, leg)->reading.begun_ns;

		if (read_ns > watch->verdict_ns &&
		    read_ns >= liveness_leg(context, leg)->since_ns + HEARTBEAT_MISSED_NS &&
		    read_ns >= liveness_sighting(context, watch->node)->seen_ns + HEARTBEAT_MISSED_NS)
			witnesses |= leg_bit(leg);
	}
	assert(watch->state == WATCH_ANSWERED && (witnesses & superblock_in_sync(&context->superblock)) != 0);
	INVARIANT((witnesses & disks_present(context)) != 0);
	INVARIANT(context->host->other_modes[watch->node - 1] == 0);
	INVARIANT(watch->node != context->node &&
		  peers_header(context->peers, watch->node)->boot == watch->boot);
}

static void judge_by_fencing(const struct context *context, node_id_t node)
{
	struct fence_watch *watch = watch_of(context, node);

	if (!replica_has_reported(&context->host->replica, node))
		context->host->other_modes[node - 1] |= fencing_others(context->host->config.fencing,
								       modes_of_writer(context, node));
	watch->alive_ns = MAX(watch->alive_ns, liveness_sighting(context, node)->seen_ns);
	if (watch->state == WATCH_ANSWERED && is_contradicted(context, node, watch->verdict_ns))
		refute(context, node);
	if (!can_fence(context->host, node) ||
	    (watch->state != WATCH_ANSWERED && !needs_fencing(context, node))) {
		host_unwatch(context->host, watch);
		return;
	}
	if (watch->state == WATCH_REFUTED)
		return;
	if (may_ask(context, node))
		host_watch(context->host, watch, rank(context));
	if (watch->state == WATCH_ANSWERED && vet_verdict(context, watch)) {
		check_verdict(context, watch);
		host_set_dead(context->host, node, watch->boot);
		context_wake(context, context->host->now_ns + 1);
		return;
	}
	liveness_keep_polling(context);
}

/*
 * True if the only proof of death is the node's own report that it has left the mirror. New heartbeats do not
 * refute that proof: the node may activate again, and its first heartbeat can precede its new slot header.
 */
static bool has_only_left(const struct context *context, node_id_t node)
{
	const struct slot_header *header = peers_header(context->peers, node);

	return standing_has_proof(context, node) && !peers_unreadable(context->peers, node) &&
	       !host_hears_dead(context->host, node, header->machine, header->boot);
}

static void track_slot(const struct context *context, node_id_t node)
{
	const struct slot_header *header = peers_header(context->peers, node);
	const struct replica *replica = &context->host->replica;
	struct slot_watch *slot = slot_of(context, node);
	uint64_t boot = replica->nodes[node - 1].boot;

	if (slot->incarnation != header->life) {
		slot->incarnation = header->life;
		slot->found_ns = context->host->now_ns;
		slot->outside_ns = slot->proof_ns = slot->refutable_ns = 0;
	}
	context_track_since(context, &slot->outside_ns,
			    !replica_is_member(replica, node) || (boot != 0 && boot != header->boot));
	context_track_since(context, &slot->proof_ns,
			    standing_has_proof(context, node) || peers_is_recovered(context->peers, node));
	context_track_since(context, &slot->refutable_ns,
			    slot->outside_ns != 0 && slot->proof_ns != 0 && !has_only_left(context, node));
	if (slot->proof_ns == 0 && boot == header->boot)
		standing_note_death_checked(context, node, false);
}

/*
 * Handle a heartbeat of a node that already counted as dead. A resync may have run during its writes, so stop
 * resync, and raise the alarm that writes may have been lost (rule 7 of protocol/FENCING). Do so only with
 * quorum and current, readable metadata. Otherwise this node may merely have missed that the other node has
 * rejoined.
 */
static void note_revival(const struct context *context, node_id_t node)
{
	if (!context->host->quorate || context_superblock_is_old(context) ||
	    peers_unreadable(context->peers, node))
		return;
	context->liveness->false_deaths += standing_is_proven_dead(context, node) &&
					   context_is_in_use(context);
	context->liveness->revived |= node_bit(node);
	refute(context, node);
}

/*
 * Check a proof of death, such as a reboot or another node's broadcast, against the node's heartbeats. Accept
 * the proof once they have stopped. Refute it after a new heartbeat, even if it was already accepted.
 * judge_by_fencing() handles the result of this node's own request for fencing.
 */
static void judge_by_proof(const struct context *context, node_id_t node)
{
	const struct slot_watch *slot = slot_of(context, node);
	bool is_dead = standing_is_proven_dead(context, node);

	if (slot->refutable_ns != 0 && is_contradicted(context, node, slot->refutable_ns)) {
		if (is_dead || peers_is_recovered(context->peers, node))
			note_revival(context, node);
		else
			refute(context, node);
	} else if (!is_dead && standing_has_proof(context, node) &&
		   liveness_watch(context, after_proof(node, slot->proof_ns)) == LIVENESS_SILENT) {
		standing_note_death_checked(context, node, true);
		context_wake(context, context->host->now_ns + 1);
	}
}

/*
 * The wrong declaration of this node's death is not counted if this node has no devices, or all its legs are
 * suspended, because it has then not written. Nor is it counted if this node's slot header is unreadable,
 * because the other node may have taken over the slot of an earlier activation.
 */
void liveness_note_own_revival(const struct context *context)
{
	context->liveness->false_deaths += context_devices_exist(context) && !service_is_frozen(context) &&
					   !peers_unreadable(context->peers, context->node);
}

static bool stays_revived(const struct context *context, node_id_t node)
{
	const struct slot_header *header = peers_header(context->peers, node);

	return header->state == SLOT_IN_USE && !standing_is_proven_dead(context, node) &&
	       host_watch_state(context->host, node, header->boot) == WATCH_REFUTED;
}

/*
 * Returns the nodes whose heartbeats must be checked for a pending `confirm-dead`. They can include a group
 * member, because a member that has not reported its boot ID yet may be another machine with the same node
 * ID.
 */
node_set_t liveness_being_confirmed(const struct context *context)
{
	node_set_t nodes = context->host->confirming & nodes_others(context) &
			   (peers_in_use(context->peers) | context->liveness->revived);

	/*
	 * Check no node's heartbeats if the mirror needs a newer release, or if its devices are being removed
	 * while this node's slot is unreadable. Such a mirror reads no heartbeats.
	 */
	if (context_needs_upgrade(context) || context_phase(context) == PHASE_ABANDONING)
		return 0;
	NODE_FOREACH (node, nodes)
		if (host_has_member(context->host, node, peers_header(context->peers, node)->boot) ||
		    standing_is_proven_dead(context, node))
			nodes &= ~node_bit(node);
	return nodes;
}

static struct liveness_question after_confirmation(const struct context *context, node_id_t node)
{
	return after_proof(node, context->host->confirmations[node - 1].since_ns);
}

static struct liveness_question before_activation(const struct context *context, node_id_t node)
{
	const struct slot_watch *slot = slot_of(context, node);
	bool trusts_last = slot->proof_ns != 0 || peers_unreadable(context->peers, node);

	return (struct liveness_question){.node = node,
					  .since_ns = MAX(slot->outside_ns, slot->found_ns),
					  .until_ns = trusts_last ? 0
								  : first_heartbeat_missed_ns(context, node),
					  .trusts_last = trusts_last};
}

/*
 * Returns the nodes outside the group whose slots were taken over because they counted as dead, but only
 * while the alarm is raised that writes may have been lost. Their heartbeats must be checked again. The alarm
 * may mean that one of them was wrongly declared dead, without this daemon seeing it, and still writes.
 */
static node_set_t doubted_recoveries(const struct context *context)
{
	struct loss_alarm alarm = peers_alarm(context->peers);
	node_set_t nodes;

	if (alarm.raised_s == 0 || alarm.is_cleared)
		return 0;
	nodes = peers_unreleased(context->peers) & ~peers_in_use(context->peers) &
		~peers_all_unreadable(context->peers) & nodes_others(context);
	NODE_FOREACH (node, nodes) {
		const struct sighting *sighting = liveness_sighting(context, node);

		node_set_put(&nodes, node,
			     slot_of(context, node)->outside_ns != 0 &&
				 (sighting->seen_ns == 0 || matches_header(context, node, sighting->boot)));
	}
	return nodes;
}

void liveness_advance(const struct context *context)
{
	struct liveness *liveness = context->liveness;

	liveness_observe(context);
	NODE_FOREACH (node, peers_unreleased(context->peers) & nodes_others(context)) {
		track_slot(context, node);
		if (slot_of(context, node)->proof_ns != 0)
			judge_by_proof(context, node);
	}
	NODE_FOREACH (node, liveness->revived)
		node_set_put(&liveness->revived, node, stays_revived(context, node));
	liveness->doubted = 0;
	NODE_FOREACH (node, doubted_recoveries(context))
		node_set_put(&liveness->doubted, node,
			     liveness_watch(context, before_activation(context, node)) != LIVENESS_SILENT);
	track_unreachable(context);
	NODE_FOREACH (node, liveness->unreachable)
		judge_by_fencing(context, node);
	NODE_FOREACH (node, liveness_being_confirmed(context))
		(void)liveness_watch(context, after_confirmation(context, node));
}

/*
 * True if the slot header is a member's, but the last heartbeat under that node ID is another host's. Two
 * hosts with one ID share a slot, so the member may have overwritten the other host's header.
 */
static bool may_have_duplicate(const struct context *context, node_id_t node)
{
	return host_has_member(context->host, node, peers_header(context->peers, node)->boot) &&
	       liveness_shows_outsider(context, node);
}

enum liveness_result liveness_watch_outsiders(const struct context *context, node_id_t *ret_node)
{
	enum liveness_result worst = LIVENESS_SILENT;

	*ret_node = NODE_NONE;
	NODE_FOREACH (node,
		      (peers_in_use(context->peers) | context->liveness->doubted) & nodes_others(context)) {
		enum liveness_result result = slot_of(context, node)->outside_ns == 0 &&
						      !may_have_duplicate(context, node)
						  ? LIVENESS_SILENT
						  : liveness_watch(context, before_activation(context, node));

		if (result > worst) {
			worst = result;
			*ret_node = node;
		}
	}
	return worst;
}

/* --- queries --- */

enum liveness_result liveness_of_confirmed(const struct context *context, node_id_t node)
{
	return liveness_answer(context, after_confirmation(context, node));
}

bool liveness_is_replaced(const struct context *context, node_id_t node)
{
	const struct slot_header *header = peers_header(context->peers, node);

	return host_is_replaced(context->host, node, header->machine, header->boot);
}

bool liveness_awaits(const struct context *context, const struct fence_watch *watch)
{
	return standing_is(context, watch->node, STANDING_ABSENT) &&
	       peers_header(context->peers, watch->node)->boot == watch->boot;
}

node_id_t liveness_successor(const struct context *context, node_id_t node)
{
	uint64_t machine = peers_header(context->peers, node)->machine;

	NODE_FOREACH (member, nodes_members(context) & ~node_bit(node))
		if (machine != 0 && context->host->replica.nodes[member - 1].machine == machine)
			return member;
	return NODE_NONE;
}

/*
 * Set the advice that the status gives while the mirror waits for a node, if the cause may be a machine that
 * was cloned, replaced, given another node ID or dropped from corosync's node list. Another member may have
 * the awaited node's machine ID. The advice calls it the same machine with a new node ID only if the awaited
 * node does not write, and can no longer return under its old ID. Otherwise the member may be a clone.
 */
static void explain_identity(const struct context *context, enum watch_state state, struct condition *wait)
{
	bool is_replaced = liveness_is_replaced(context, wait->node);

	if (state == WATCH_REFUTED && node_set_has(nodes_members(context), wait->node))
		wait->advice = ADVICE_CLONED;
	if (!is_replaced && node_set_has(context->host->configured, wait->node))
		return;
	wait->count = liveness_successor(context, wait->node);
	if (wait->count != NODE_NONE && state != WATCH_REFUTED)
		wait->advice = ADVICE_RENUMBERED;
	else
		wait->advice = is_replaced ? ADVICE_FORMER_MACHINE : ADVICE_UNLISTED;
}

struct condition liveness_explain(const struct context *context, struct condition wait)
{
	const struct host *host = context->host;
	enum watch_state state = host_watch_state(host, wait.node,
						  peers_header(context->peers, wait.node)->boot);

	if (state != WATCH_ANSWERED)
		explain_identity(context, state, &wait);
	if (state == WATCH_REFUTED)
		wait.code = wait.code == WAIT_UNREACHABLE_NODE ? WAIT_UNFENCED_NODE : CONDITION_UNFENCED_NODE;
	else if ((state == WATCH_ANSWERED || standing_has_proof(context, wait.node)) &&
		 wait.code == WAIT_UNREACHABLE_NODE)
		wait.code = WAIT_SILENCE;
	if (!disks_can_serve(context))
		wait.advice = ADVICE_UNREAD_HEARTBEATS;
	return wait;
}

/* --- invariants --- */

void liveness_check_waits(const struct context *context)
{
	const struct liveness *liveness = context->liveness;
	const struct host *host = context->host;

	INVARIANT((liveness->confirmed & ~liveness->unreachable) == 0 &&
		  !node_set_has(liveness->unreachable, context->node));
	if (context_needs_upgrade(context) || context_phase(context) == PHASE_ABANDONING)
		return;
	NODE_FOREACH (node, liveness->unreachable) {
		uint64_t boot = peers_header(context->peers, node)->boot;
		enum watch_state state = host_watch_state(host, node, boot);

		INVARIANT(IMPLIES(state == WATCH_SUSPECTED && needs_fencing(context, node),
				  !can_fence(host, node) || host->config.fencing == FENCING_PROGRAM));
		INVARIANT(IMPLIES(state == WATCH_ASKED || state == WATCH_ANSWERED,
				  can_fence(host, node) && liveness_is_polling(context)));
		INVARIANT(IMPLIES(state == WATCH_DEAD && standing_is_proven_dead(context, node),
				  context_awaits(context, host->now_ns + 1)));
	}
}
