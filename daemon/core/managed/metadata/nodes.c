/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/metadata/nodes.h"

node_id_t nodes_leader(const struct context *context)
{
	for (node_id_t node = 1; node <= context_last_user(context); node++) {
		const struct report *report = context_report(context, node);

		if (report != NULL && report->record.role == MEMBER_CAN_LEAD)
			return node;
	}
	return NODE_NONE;
}

uint64_t nodes_highest_ballot(const struct context *context, enum member_role least)
{
	uint64_t highest = 0;

	for (node_id_t node = 1; node <= context_last_user(context); node++) {
		const struct report *report = context_report(context, node);

		if (report != NULL && report->record.role >= least && report->record.generation > highest &&
		    generation_decided(report->record.generation) ==
			generation_base(context->superblock.generation))
			highest = report->record.generation;
	}
	return highest;
}

bool nodes_are_ahead(const struct context *context)
{
	return context_superblock_is_old(context) ||
	       nodes_highest_ballot(context, MEMBER_CAN_LEAD) > context->superblock.generation;
}

bool nodes_is_dead(const struct context *context, node_id_t node)
{
	const struct slot_header *header = &context->peers->headers[node - 1];

	return !peers_awaits_rewrite(context->peers, node) &&
	       (host_knows_dead(context->host, node, header->machine, header->boot) ||
		(header->life != 0 && context->peers->ended[node - 1] == header->life));
}

/* An unreadable header names no boot. It counts as the member's if that one is known to use, to join or to have left the mirror. */
static bool member_accounts_for_damage(const struct context *context, node_id_t node)
{
	return peers_unreadable(context->peers, node) &&
	       (context_report(context, node) != NULL || context->peers->has_left[node - 1] ||
		context->reports->heartbeats[node - 1].record.role != HEARTBEAT_INACTIVE);
}

static bool is_unreachable(const struct context *context, node_id_t node)
{
	const struct slot_header *header = &context->peers->headers[node - 1];
	const struct node_report *report = &context->host->replica.nodes[node - 1];
	bool is_member = report->member && (report->boot == 0 || report->boot == header->boot ||
					    member_accounts_for_damage(context, node));

	return !is_member && node != context->node && peers_bar(context->peers, node) &&
	       !host_knows_dead(context->host, node, header->machine, header->boot);
}

node_id_t nodes_unreachable(const struct context *context, node_id_t first)
{
	for (node_id_t node = first; node <= context->superblock.slots; node++)
		if (is_unreachable(context, node))
			return node;
	return NODE_NONE;
}

static bool names_incarnation(const struct record_ended *ended, uint64_t life)
{
	for (unsigned leg = 0; leg < LEGS; leg++)
		if (ended->lives[leg] == life)
			return life != 0;
	return false;
}

static bool names_life(const struct report *report, uint64_t life)
{
	return report->record.life == life || names_incarnation(&report->ended, life);
}

bool nodes_has_stopped(const struct context *context, node_id_t node)
{
	const struct report *report = context_report(context, node);

	return report != NULL && report->record.role <= MEMBER_STOPPED_CAN_LEAD &&
	       names_life(report, context->peers->headers[node - 1].life);
}

bool nodes_is_finished(const struct context *context, node_id_t node)
{
	return nodes_has_stopped(context, node) || nodes_is_dead(context, node);
}

bool nodes_is_recovered(const struct context *context, node_id_t node)
{
	return peers_adopted(context->peers, node) ||
	       context->slot->header.adopted[node - 1] == context->peers->headers[node - 1].life;
}

bool nodes_self_is_declared_dead(const struct context *context)
{
	const struct peers *peers = context->peers;
	node_id_t node = context->node;

	/* Other nodes know an unreadable header only by its hash. */
	return peers_adopted_life(peers, node, context->slot->header.life) ||
	       (peers_unreadable(peers, node) &&
		peers_adopted_life(peers, node, peers->headers[node - 1].life));
}

bool nodes_others_are_present(const struct context *context)
{
	for (node_id_t node = 1; node <= context_last_user(context); node++)
		if (node != context->node && context_report(context, node) != NULL)
			return true;
	return false;
}

bool nodes_others_are_running(const struct context *context)
{
	for (node_id_t node = 1; node <= context_last_user(context); node++) {
		const struct report *report = context_report(context, node);

		if (node != context->node && report != NULL && report->record.role > MEMBER_STOPPED_CAN_LEAD)
			return true;
	}
	return false;
}

bool nodes_others_can_serve(const struct context *context)
{
	for (node_id_t node = 1; node <= context_last_user(context); node++) {
		const struct report *report = context_report(context, node);

		if (node != context->node && report != NULL && report->record.role == MEMBER_CAN_LEAD &&
		    report->record.generation >= context->reports->generation)
			return true;
	}
	return false;
}

bool nodes_stopped_one_would_lead(const struct context *context)
{
	for (node_id_t node = 1; node <= context_last_user(context); node++) {
		const struct report *report = context_report(context, node);

		if (report != NULL && report->record.role == MEMBER_STOPPED_CAN_LEAD)
			return true;
	}
	return false;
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
 * Nothing is copied while the mirror has one member, and no leg joins without this node's vote. A range lock lasts only for its
 * epoch, except that of an older daemon.
 */
bool nodes_may_be_copying(const struct context *context, node_id_t node)
{
	const struct superblock *superblock = &context->superblock;

	if (context_is_active(context) && superblock_members(superblock) == leg_bit(superblock->source) &&
	    !superblock->proposal.wanted && !context->peers->headers[node - 1].is_older)
		return false;
	return peers_bar(context->peers, node) && !nodes_has_stopped(context, node);
}

node_id_t nodes_locking(const struct context *context, struct window window)
{
	for (node_id_t node = 1; node <= context->peers->count; node++)
		if (windows_overlap(context->peers->headers[node - 1].lock, window) &&
		    node != context->node && nodes_may_be_copying(context, node))
			return node;
	return NODE_NONE;
}

const struct region_set *nodes_marks(const struct context *context, node_id_t node)
{
	const struct report *report = context_report(context, node);

	if (node == context->node)
		return &context->slot->marks;
	return report == NULL || nodes_has_stopped(context, node) ? NULL : &report->marks;
}

node_id_t nodes_marking(const struct context *context, struct window window)
{
	for (node_id_t node = 1; node <= SLOTS_MAX; node++) {
		const struct region_set *marks = nodes_marks(context, node);

		if (marks != NULL && window_meets(window, marks))
			return node;
	}
	return NODE_NONE;
}

bool nodes_may_owe_resync(const struct context *context, struct window window)
{
	const struct slot *own = context->slot;

	for (node_id_t node = 1; node <= context->superblock.slots; node++) {
		const struct slot_header *header = &context->peers->headers[node - 1];

		if (node != context->node && header->state != SLOT_EMPTY &&
		    !peers_adopted(context->peers, node) &&
		    (resync_scope_meets(&header->scope, window) || nodes_is_finished(context, node)))
			return true;
	}
	return peers_reconnect_open(context->peers) ||
	       region_set_count_range(&own->resync_bits, window.first, window_limit(window)) >
		   region_set_count_range(&own->rebuild_only, window.first, window_limit(window));
}
