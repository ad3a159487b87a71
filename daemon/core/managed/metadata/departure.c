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
 * Call only for a member that has not announced the mirror. True if that silence proves that the member has
 * left the mirror: its report is complete, and it has no inherited devices of the mirror either.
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
 * True if the slot may belong to the member's present boot, the only one for which its report counts. An
 * unreadable header names no boot, and the liveness check then shows whether another boot writes.
 */
static bool may_own_slot(const struct context *context, node_id_t node)
{
	return peers_unreadable(context->peers, node) ||
	       host_has_member(context->host, node, peers_header(context->peers, node)->boot);
}

/*
 * Record the incarnation in a departed member's slot header as over, once a view check confirms the
 * departure. A node writes its slot only after its join was announced to the group. So if the member has not
 * announced the mirror in a view that was checked after the header was read, that incarnation is over. This
 * also holds for an unreadable header, whatever it contains.
 */
static void watch_node(const struct context *context, node_id_t node)
{
	struct departure *departure = &context->departures[node - 1];
	uint64_t incarnation = peers_header(context->peers, node)->life;

	/*
	 * A view check broadcasts that this node uses the mirror, so it must wait until this node's
	 * incarnation has begun.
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
	 * Forget the departure of a node that uses the mirror again. If its header is damaged in the same way
	 * later, it shows the same incarnation (a hash), which then needs a new view check.
	 */
	NODE_FOREACH (node, nodes_using(context))
		context->departures[node - 1].incarnation = 0;
	standing_note_departed(context, departed);
	NODE_FOREACH (node, departed)
		watch_node(context, node);
}
