/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/metadata/departure.h"

#include "common/invariant.h"
#include "daemon/core/managed/metadata/nodes.h"
#include "daemon/core/timers.h"

bool departure_is_blocked(const struct record_standing *standing, const struct uuid *mirror)
{
	for (unsigned i = 0; i < standing->blocked_count && i < STANDING_BLOCKED_MAX; i++)
		if (uuid_equal(&standing->blocked[i], mirror))
			return true;
	return standing->blocked_count > STANDING_BLOCKED_MAX;
}

/*
 * True if a group member has provably left the mirror: its broadcast list of mirrors is complete, and it has
 * no devices of the mirror from a previous daemon either. Call this only for a member whose broadcasts do not
 * name the mirror.
 */
static bool has_left_mirror(const struct context *context, node_id_t node)
{
	const struct node_report *report = &context->host->replica.nodes[node - 1];

	return report->mirror_count < REPORTED_MIRRORS_MAX &&
	       report->heartbeat_count < REPORTED_MIRRORS_MAX && !report->standing.loading &&
	       !departure_is_blocked(&report->standing, &context->id) &&
	       replica_is_complete(&context->host->replica);
}

/*
 * True if the node's slot may have been written since that node's last reboot. Only then do the node's
 * broadcasts say anything about the slot. An unreadable slot header names no boot ID, so the heartbeats must
 * then show whether a host with another boot ID writes.
 */
static bool may_own_slot(const struct context *context, node_id_t node)
{
	return peers_unreadable(context->peers, node) ||
	       host_has_member(context->host, node, peers_header(context->peers, node)->boot);
}

/*
 * Record that the activation in a group member's slot header is over, because the member has left the mirror.
 * A node writes its slot only after it has told the group that it joins the mirror. So a member whose
 * broadcasts do not name the mirror has left it, provided that no broadcast is still on its way. A broadcast
 * of this node that is sent after the read of the header proves that by its delivery. This also holds for an
 * unreadable header, whatever it contains.
 */
static void watch_node(const struct context *context, node_id_t node)
{
	struct departure *departure = &context->departures[node - 1];
	uint64_t incarnation = peers_header(context->peers, node)->life;

	/*
	 * The check below, nodes_check_view(), broadcasts that this node uses the mirror. So do nothing until
	 * this node has begun to use its slot.
	 */
	if (context_phase(context) == PHASE_STOPPED || !context_is_in_use(context))
		return;
	if (departure->incarnation != incarnation)
		*departure = (struct departure){.incarnation = incarnation,
						.since_ns = context->host->now_ns};
	/* Wait briefly, so that a read of the headers can show a slot that the node has released normally. */
	if (!context_is_due(context, departure->since_ns + POLL_WATCH_NS))
		return;
	INVARIANT(node_set_has(nodes_members(context) & ~nodes_announced(context), node) &&
		  node != context->node);
	INVARIANT(replica_is_complete(&context->host->replica) &&
		  !context->host->replica.nodes[node - 1].standing.loading);
	INVARIANT(context->host->now_ns >= departure->since_ns + POLL_WATCH_NS);
	if (departure->view_ticket == 0)
		departure->view_ticket = nodes_check_view(context);
	if (nodes_view_is_checked(context, departure->view_ticket))
		standing_note_ended(context, node);
}

void departure_advance(const struct context *context)
{
	node_set_t unannounced = nodes_members(context) & nodes_others(context) & ~nodes_announced(context),
		   departed = 0;

	NODE_FOREACH (node, unannounced & peers_in_use(context->peers))
		node_set_put(&departed, node, may_own_slot(context, node) && has_left_mirror(context, node));
	/*
	 * Forget the departure of a node that uses the mirror again. For a damaged slot header, a hash of the
	 * sector stands in for the activation's ID. The same damage at a later time would give the same ID,
	 * and must not pass as a departure that is already confirmed.
	 */
	NODE_FOREACH (node, nodes_using(context))
		context->departures[node - 1].incarnation = 0;
	standing_note_departed(context, departed);
	NODE_FOREACH (node, departed)
		watch_node(context, node);
}
