/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/metadata/nodes.h"

node_set_t nodes_in_epoch(const struct context *context, node_set_t users)
{
	NODE_FOREACH (node, users)
		node_set_put(&users, node,
			     context_shares_epoch(context, context_report(context, node)->record.generation));
	return users;
}

node_set_t nodes_left_behind(const struct context *context)
{
	node_set_t nodes = nodes_resigned(context);

	NODE_FOREACH (node, nodes)
		node_set_put(&nodes, node,
			     context_report(context, node)->record.generation <
				 context_newest_epoch(context));
	return nodes;
}

node_set_t nodes_unaccounted(const struct context *context)
{
	node_set_t nodes = nodes_with_slot(context) & nodes_others(context) & ~nodes_members(context);

	NODE_FOREACH (node, nodes)
		node_set_put(&nodes, node, !context->host->probes[node - 1].idle);
	return nodes;
}

node_id_t nodes_leader(const struct context *context)
{
	return node_set_first(nodes_able_to_lead(context));
}

uint64_t nodes_highest_ballot(const struct context *context, node_set_t users)
{
	uint64_t highest = 0;

	NODE_FOREACH (node, users) {
		uint64_t generation = context_report(context, node)->record.generation;

		if (generation > highest &&
		    generation_decided(generation) == generation_base(context->superblock.generation))
			highest = generation;
	}
	return highest;
}

bool nodes_are_ahead(const struct context *context)
{
	return context_superblock_is_old(context) ||
	       nodes_highest_ballot(context, nodes_able_to_lead(context)) > context->superblock.generation;
}

/* The other nodes whose slot may have regions to resync. */
static node_set_t others_with_bitmaps(const struct context *context)
{
	return (peers_in_use(context->peers) | peers_released(context->peers)) & nodes_others(context);
}

node_set_t nodes_unreported(const struct context *context)
{
	return others_with_bitmaps(context) & ~nodes_using(context);
}

bool nodes_is_recovered(const struct context *context, node_id_t node)
{
	return peers_is_recovered(context->peers, node) ||
	       slot_header(context->slot)->adopted[node - 1] == peers_header(context->peers, node)->life;
}

bool nodes_others_are_present(const struct context *context)
{
	return (nodes_using(context) & nodes_others(context)) != 0;
}

bool nodes_others_are_running(const struct context *context)
{
	return (nodes_running(context) & nodes_others(context)) != 0;
}

bool nodes_others_can_serve(const struct context *context)
{
	NODE_FOREACH (node, nodes_able_to_lead(context) & nodes_others(context))
		if (context_report(context, node)->record.generation >= context_newest_epoch(context))
			return true;
	return false;
}

bool nodes_others_gain_by_stop(const struct context *context)
{
	return nodes_others_can_serve(context) || nodes_waiting_to_lead(context) != 0;
}

uint64_t nodes_check_view(const struct context *context)
{
	return slot_new_version(context->slot);
}

bool nodes_view_is_checked(const struct context *context, uint64_t ticket)
{
	const struct report *own = context_report(context, context->node);

	return own != NULL && own->record.stamp >= ticket;
}

/*
 * Another node's resync lock can be ignored while all legs but the source have failed and no leg change is
 * proposed: there is nothing to copy, and no leg can join without the vote of this active node. A lock that
 * remains from an earlier epoch is void, because a copy ends with its epoch. That does not hold if the lock's
 * holder runs an old release, which has no ballots.
 */
bool nodes_may_be_copying(const struct context *context, node_id_t node)
{
	const struct superblock *superblock = &context->superblock;

	if (context_is_active(context) && superblock_members(superblock) == leg_bit(superblock->source) &&
	    !superblock->proposal.wanted && !peers_header(context->peers, node)->is_older)
		return false;
	return node_set_has(peers_in_use(context->peers) & ~standing_void_locks(context), node);
}

node_id_t nodes_locking_among(const struct context *context, node_set_t nodes, struct window window)
{
	NODE_FOREACH (node, nodes & peers_in_use(context->peers) & nodes_others(context))
		if (windows_overlap(peers_header(context->peers, node)->lock, window) &&
		    nodes_may_be_copying(context, node))
			return node;
	return NODE_NONE;
}

const struct region_set *nodes_marks(const struct context *context, node_id_t node)
{
	const struct report *report = context_report(context, node);

	if (node == context->node)
		return slot_marks(context->slot);
	return report == NULL || node_set_has(standing_void_marks(context), node) ? NULL : &report->marks;
}

node_id_t nodes_marking(const struct context *context, struct window window)
{
	NODE_FOREACH (node, nodes_using(context) | node_bit(context->node)) {
		const struct region_set *marks = nodes_marks(context, node);

		if (marks != NULL && window_meets(window, marks))
			return node;
	}
	return NODE_NONE;
}

bool nodes_may_owe_resync(const struct context *context, struct window window)
{
	const struct slot *own = context->slot;

	NODE_FOREACH (node, others_with_bitmaps(context)) {
		const struct slot_header *header = peers_header(context->peers, node);

		if (resync_scope_meets(&header->scope, window) ||
		    standing_is(context, node, STANDING_FINISHED))
			return true;
	}
	return peers_reconnect_open(context->peers) ||
	       region_set_count_range(slot_resync_bits(own), window.first, window_limit(window)) >
		   region_set_count_range(slot_rebuild_only(own), window.first, window_limit(window));
}

void nodes_poll_headers(const struct context *context)
{
	if (!context->superblock.proposal.wanted || !context_is_active(context))
		(void)peers_ask(context->peers);
}

node_set_t nodes_reporting_role(const struct context *context, enum role role)
{
	node_set_t nodes = nodes_using(context);

	NODE_FOREACH (node, nodes)
		node_set_put(&nodes, node, context_report(context, node)->role == role);
	return nodes;
}

node_set_t nodes_writing_by_header(const struct context *context)
{
	node_set_t ended = nodes_reporting_role(context, ROLE_ENDED) &
			   standing_nodes(context, STANDING_VOTING | STANDING_DRAINED);
	node_set_t nodes = peers_in_use(context->peers) & ~ended;

	NODE_FOREACH (node, nodes)
		node_set_put(&nodes, node, !peers_header(context->peers, node)->is_standby);
	return nodes;
}

node_set_t nodes_other_writers(const struct context *context)
{
	return nodes_writing_by_header(context) & nodes_reporting_role(context, ROLE_WRITER) &
	       nodes_others(context) & ~standing_nodes(context, STANDING_JOINING);
}

node_set_t nodes_writing(const struct context *context)
{
	return nodes_reporting_role(context, ROLE_WRITER) | nodes_reporting_role(context, ROLE_CLAIMING) |
	       (nodes_writing_by_header(context) &
		standing_nodes(context, STANDING_ABSENT | STANDING_JOINING) & ~nodes_using(context));
}
