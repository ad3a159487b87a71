/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/metadata/standing.h"

#include <string.h>

#include "common/invariant.h"

/* --- deciding --- */

bool standing_has_proof(const struct context *context, node_id_t node)
{
	const struct slot_header *header = peers_header(context->peers, node);

	return !peers_awaits_rewrite(context->peers, node) &&
	       (host_hears_dead(context->host, node, header->machine, header->boot) ||
		(header->life != 0 && context->standings->ended[node - 1] == header->life));
}

/*
 * A proof of death, such as fencing or a reboot, counts only once the node's heartbeats have been seen to
 * stop, either by this mirror or by a check that holds for all mirrors. There are two exceptions. A slot that
 * its node has released needs no check. And heartbeats under this node's own ID are checked when it activates
 * the mirror (discovery/admission.c). Without a proof, a slot stays in use until its node releases it.
 */
bool standing_is_proven_dead(const struct context *context, node_id_t node)
{
	const struct slot_header *header = peers_header(context->peers, node);

	return standing_has_proof(context, node) && (context->standings->checked[node - 1] == header->life ||
						     host_knows_dead(context->host, node, header->boot) ||
						     header->state != SLOT_IN_USE || node == context->node);
}

/*
 * True if the node is a group member, and has not reported another boot ID than the one in its slot header.
 * An unreadable header has no boot ID, so it counts as the member's if the member is known to use, to be
 * joining or to have left the mirror.
 */
static bool is_in_group(const struct context *context, node_id_t node)
{
	const struct replica *replica = &context->host->replica;
	uint64_t boot = replica->nodes[node - 1].boot;
	node_set_t known = replica_announced(context->reports) | standing_departed(context);

	return replica_is_member(replica, node) &&
	       (boot == 0 || boot == peers_header(context->peers, node)->boot ||
		node_set_has(known & peers_all_unreadable(context->peers), node));
}

static bool reports_running(const struct context *context, node_id_t node, uint64_t life)
{
	return node_set_has(nodes_running(context), node) &&
	       context_report(context, node)->record.life == life;
}

/*
 * True if the node has broadcast that it has stopped using the mirror, and that no write of its activation
 * with the ID `life` is still in flight.
 *
 * The result is false for a node that has stopped while writes may still be queued in the suspended devices
 * of its legs. Such a node leaves the activation's ID out of the report that is read here, and sends it in a
 * separate broadcast (replica_is_frozen()).
 */
static bool reports_drained(const struct context *context, node_id_t node, uint64_t life)
{
	const struct report *report = context_report(context, node);

	if (!node_set_has(context->reports->users & ~nodes_running(context), node))
		return false;
	for (unsigned leg = 0; leg < LEGS && life != 0; leg++)
		if (report->ended.lives[leg] == life)
			return true;
	return report->record.life == life;
}

/* The state of the activation in the node's slot header, judged only by that node's own broadcasts. */
static enum standing reported(const struct context *context, node_id_t node)
{
	uint64_t life = peers_header(context->peers, node)->life;

	if (reports_drained(context, node, life))
		return STANDING_DRAINED;
	if (replica_is_frozen(&context->host->replica, node, life))
		return STANDING_FROZEN;
	return reports_running(context, node, life) ? STANDING_VOTING : STANDING_JOINING;
}

/* Decide the state (enum standing) of every node. This is the only place that assigns STANDING_DEAD. */
static struct standing_sets compute(const struct context *context)
{
	node_set_t in_use = peers_in_use(context->peers), slots = in_use | peers_released(context->peers);
	struct standing_sets sets = {0};

	NODE_FOREACH (node, slots | context->host->replica.members) {
		enum standing standing = reported(context, node);

		node_set_put(&sets.void_marks, node, standing == STANDING_DRAINED);
		node_set_put(&sets.void_locks, node, (standing & STANDING_HALTED) != 0);
		if (!node_set_has(slots, node))
			continue;
		if (standing_is_proven_dead(context, node))
			standing = STANDING_DEAD;
		else if (node != context->node && !is_in_group(context, node))
			standing = STANDING_ABSENT;
		if (node_set_has(in_use, node) || (standing & STANDING_FINISHED) != 0)
			sets.nodes[__builtin_ctz(standing)] |= node_bit(node);
	}
	return sets;
}

/* --- storing --- */

/*
 * A number that changes with the nodes' broadcasts, the known deaths and the slot headers. It is never 0, and
 * never repeats, because each term only grows.
 */
static uint64_t input_version(const struct context *context)
{
	return 1 + context->host->replica.version + context->host->deaths_version +
	       peers_version(context->peers);
}

static struct standing_sets current(const struct context *context)
{
	return context->standings->version == input_version(context) ? context->standings->sets
								     : compute(context);
}

/*
 * Forget that a node's activation was found to be over, and that its heartbeats had stopped, once its slot
 * header has changed or is about to be rewritten. For an unreadable header, a hash of the sector stands in
 * for the activation's ID. So the same damage at a later time could otherwise make an old proof of death
 * apply to a running node.
 */
static void forget_old_proofs(const struct context *context)
{
	struct standings *standings = context->standings;

	for (node_id_t node = 1; node <= context->superblock.slots; node++) {
		uint64_t life = peers_awaits_rewrite(context->peers, node)
				    ? 0
				    : peers_header(context->peers, node)->life;

		if (standings->ended[node - 1] != life)
			standings->ended[node - 1] = 0;
		if (standings->checked[node - 1] != life)
			standings->checked[node - 1] = 0;
	}
}

void standing_update(const struct context *context)
{
	if (context->standings->version == input_version(context))
		return;
	forget_old_proofs(context);
	context->standings->sets = compute(context);
	context->standings->version = input_version(context);
}

void standing_note_departed(const struct context *context, node_set_t nodes)
{
	if (context->standings->departed != nodes)
		context->standings->version = 0;
	context->standings->departed = nodes;
}

void standing_note_ended(const struct context *context, node_id_t node)
{
	context->standings->ended[node - 1] = peers_header(context->peers, node)->life;
	context->standings->version = 0;
}

void standing_note_death_checked(const struct context *context, node_id_t node, bool is_dead)
{
	uint64_t life = is_dead ? peers_header(context->peers, node)->life : 0;

	if (context->standings->checked[node - 1] != life)
		context->standings->version = 0;
	context->standings->checked[node - 1] = life;
}

/* --- queries --- */

node_set_t standing_nodes(const struct context *context, unsigned standings)
{
	const struct standing_sets sets = current(context);
	node_set_t nodes = 0;

	for (; standings != 0; standings &= standings - 1)
		nodes |= sets.nodes[__builtin_ctz(standings)];
	return nodes;
}

node_set_t standing_void_locks(const struct context *context)
{
	return current(context).void_locks;
}

node_set_t standing_void_marks(const struct context *context)
{
	return current(context).void_marks;
}

/*
 * A proposal to put a leg in sync needs the vote of every slot in use. Nodes that are dead or have ended
 * their writes (STANDING_DRAINED) cannot vote, so another node must take over their slots first.
 */
node_set_t standing_voters(const struct context *context, enum leg_state proposed)
{
	if (proposed == LEG_GOOD)
		return peers_in_use(context->peers);
	if (proposed == LEG_OUT)
		return standing_nodes(context, STANDING_AWAITED);
	return standing_nodes(context, STANDING_AWAITED | STANDING_FROZEN);
}

bool standing_self_is_announced(const struct context *context)
{
	return reports_running(context, context->node, slot_header(context->slot)->life);
}

bool standing_self_is_declared_dead(const struct context *context)
{
	const struct peers *peers = context->peers;
	node_id_t node = context->node;

	/*
	 * The takeover of a slot is recorded with the activation ID from the slot's header. If this node's
	 * header is unreadable, the other nodes use a hash of the sector in place of that ID, so look for
	 * both.
	 */
	return peers_recovered_incarnation(peers, node, slot_header(context->slot)->life) ||
	       (peers_unreadable(peers, node) &&
		peers_recovered_incarnation(peers, node, peers_header(peers, node)->life));
}

node_set_t standing_departed(const struct context *context)
{
	return context->standings->departed;
}

/*
 * Check that the cached states of the nodes equal freshly computed ones. Otherwise an input has changed
 * without a change of its version.
 */
void standing_check_invariants(const struct context *context)
{
	const struct standing_sets used = current(context), truth = compute(context);

	INVARIANT(memcmp(&used, &truth, sizeof(truth)) == 0);
}
