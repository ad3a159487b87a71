/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/legs/rules.h"

#include "daemon/core/managed/discovery/degraded.h"
#include "daemon/core/managed/legs/reservation.h"
#include "daemon/core/managed/metadata/change.h"
#include "daemon/core/managed/metadata/disk_io.h"
#include "daemon/core/managed/metadata/disks.h"
#include "daemon/core/managed/metadata/nodes.h"
#include "daemon/core/managed/metadata/superblock.h"
#include "daemon/core/timers.h"

bool rules_is_new_disk(const struct context *context, const struct leg_change *change)
{
	return !uuid_equal(&change->disk, &context->superblock.legs[change->leg].disk);
}

/*
 * True if a new leg may replace the leg in `replaced`. That leg must be on the superblock's list of legs,
 * must have no replacement yet, and must not be a replacement itself.
 */
static bool may_be_replaced(const struct superblock *superblock, leg_set_t replaced)
{
	for (unsigned leg = 0; leg < LEGS; leg++)
		if (superblock->legs[leg].replaces != 0 &&
		    (replaced & (superblock->legs[leg].replaces | leg_bit(leg))) != 0)
			return false;
	return (replaced & ~superblock->listed) == 0;
}

bool rules_replaces_removed_disk(const struct context *context, const struct leg_change *change)
{
	return change->replaces != 0 &&
	       uuid_is_zero(&context->superblock.legs[leg_set_first(change->replaces)].disk);
}

bool rules_need_conversion(const struct context *context, const struct leg_change *change)
{
	return !leg_change_is_plain(change) && !context_is_converted(context);
}

leg_set_t rules_failable_legs(const struct context *context)
{
	return peers_reconnect_open(context->peers) && !degraded_forces(context)
		   ? leg_set_except(context->superblock.source)
		   : ALL_LEGS;
}

bool rules_allow(const struct context *context, const struct leg_change *change)
{
	const struct superblock *superblock = &context->superblock;
	enum leg_state state = superblock->legs[change->leg].state;
	bool same_disk = !rules_is_new_disk(context, change);
	bool is_listed = leg_set_has(superblock->listed, change->leg);

	/*
	 * Refuse a change that would leave no leg in sync, or would fail the source while it may be the only
	 * leg with all data.
	 */
	if (!change->wanted || superblock_kept(superblock, change) == 0 ||
	    (leg_change_legs(change) & ~rules_failable_legs(context)) != 0)
		return false;
	if (rules_need_conversion(context, change) ||
	    (change->others & ~superblock_members(superblock)) != 0 || uuid_is_zero(&change->disk) ||
	    (change->replaces != 0 && (is_listed || !may_be_replaced(superblock, change->replaces))))
		return false;
	if (rules_replaces_removed_disk(context, change))
		return false;
	for (unsigned leg = 0; leg < LEGS; leg++)
		if (leg != change->leg && uuid_equal(&change->disk, &superblock->legs[leg].disk))
			return false;
	switch (change->state) {
	case LEG_OUT: return (state != LEG_OUT || change->removes) && same_disk;
	case LEG_BUILDING: return state == LEG_OUT || (state == LEG_GOOD && same_disk);
	case LEG_GOOD: return state == LEG_BUILDING && same_disk;
	case LEG_STATES_END: break;
	}
	return false;
}

struct leg_change rules_failure_of(const struct context *context, leg_set_t legs)
{
	unsigned leg = leg_set_first(legs);

	return (struct leg_change){.wanted = true,
				   .leg = leg,
				   .state = LEG_OUT,
				   .disk = context->superblock.legs[leg].disk,
				   .others = legs & ~leg_bit(leg)};
}

struct leg_change rules_widen(const struct context *context, struct leg_change failure, leg_set_t legs)
{
	failure.others |= legs & superblock_members(&context->superblock) & ~leg_bit(failure.leg);
	return failure;
}

bool rules_slot_awaits_recovery(const struct context *context)
{
	NODE_FOREACH (node, peers_released(context->peers))
		if (!nodes_is_recovered(context, node))
			return true;
	return false;
}

bool rules_slots_are_accounted_for(const struct context *context)
{
	if (peers_in_use(context->peers) != standing_nodes(context, STANDING_VOTING))
		return false;
	return peers_released(context->peers) == 0 && !peers_reconnect_open(context->peers);
}

/*
 * True if the source must stay until another node has taken over the marks in a dead node's slot, because the
 * legs may differ in those regions. A source that hangs need not stay: it would hold up that takeover, and
 * `fail` is the remedy for it.
 */
static bool dead_node_needs_source(const struct context *context)
{
	return standing_nodes(context, STANDING_DEAD) != 0 &&
	       disk_io_stuck_legs(context, leg_bit(context->superblock.source), DISK_SLOW_NS) == 0;
}

bool rules_source_is_needed(const struct context *context)
{
	return disks_works(context, context->superblock.source) &&
	       (rules_slot_awaits_recovery(context) || standing_nodes(context, STANDING_ABSENT) != 0 ||
		dead_node_needs_source(context));
}

const struct leg_change *rules_request_of(const struct context *context, node_id_t node)
{
	const struct report *report = context_report(context, node);

	if (report == NULL || !context_shares_epoch(context, report->record.generation) ||
	    !rules_allow(context, &report->record.request) ||
	    !reservation_allows(context, node, &report->record.request))
		return NULL;
	return &report->record.request;
}

leg_set_t rules_legs_failed_by(const struct context *context, node_id_t node)
{
	const struct leg_change *request = rules_request_of(context, node);

	return request != NULL ? leg_change_failing(request) : 0;
}

node_set_t rules_requesting(const struct context *context)
{
	node_set_t nodes = nodes_requesting(context);

	NODE_FOREACH (node, nodes)
		node_set_put(&nodes, node, rules_request_of(context, node) != NULL);
	return nodes;
}

const struct leg_change *rules_failure_request(const struct context *context, unsigned leg)
{
	node_set_t nodes = change_nodes_failing(context, rules_requesting(context), leg_bit(leg));

	return nodes == 0 ? NULL : rules_request_of(context, node_set_first(nodes));
}

leg_set_t rules_failing_legs(const struct context *context)
{
	return change_legs_failed_by(context, rules_requesting(context));
}

bool rules_is_command(const struct context *context, node_id_t node)
{
	const struct report *report = context_report(context, node);

	return report->upkeep.causes[report->record.request.leg] == CAUSE_ADMINISTRATOR;
}

enum failure_cause rules_failure_cause(const struct context *context, unsigned leg)
{
	enum failure_cause cause = CAUSE_NONE;

	NODE_FOREACH (node, nodes_using(context)) {
		const struct report *report = context_report(context, node);

		if (report->upkeep.causes[leg] > cause)
			cause = report->upkeep.causes[leg];
	}
	return cause;
}

const struct record_upkeep *rules_upkeep_request(const struct context *context)
{
	NODE_FOREACH (node, nodes_using(context)) {
		const struct report *report = context_report(context, node);

		if (report->upkeep.generation == context->superblock.generation)
			return &report->upkeep;
	}
	return NULL;
}

bool rules_have_resync_bits(const struct context *context, node_set_t nodes)
{
	NODE_FOREACH (node, nodes & nodes_using(context)) {
		const struct report *report = context_report(context, node);

		if (!region_set_is_empty(&report->resync_bits))
			return true;
	}
	return node_set_has(nodes, context->node) && !region_set_is_empty(slot_resync_bits(context->slot));
}

bool rules_resync_is_pending(const struct context *context)
{
	return rules_have_resync_bits(context, ALL_NODES);
}

bool rules_has_voted(const struct context *context, node_id_t node)
{
	return peers_bar(context->peers, node) &&
	       peers_header(context->peers, node)->vote == context->superblock.generation;
}

/*
 * The leader always needs its own vote, for two reasons. The vote binds the leader: its later proposals in
 * this epoch must keep in sync one of the legs that this proposal keeps. And before a node votes for a disk
 * to join, it adds what that disk lacks to its resync bitmap, so at least one node will copy those regions.
 */
node_set_t rules_missing_voters(const struct context *context)
{
	node_set_t nodes = standing_voters(context, context->superblock.proposal.state);

	if (generation_node(context->superblock.generation) == context->node)
		nodes |= node_bit(context->node);
	NODE_FOREACH (node, nodes)
		node_set_put(&nodes, node, !rules_has_voted(context, node));
	return nodes;
}

node_id_t rules_missing_voter(const struct context *context)
{
	return node_set_first(rules_missing_voters(context));
}

node_id_t rules_late_node(const struct context *context)
{
	bool is_late = context->superblock.proposal.wanted &&
		       context->host->now_ns >= change_proposal_ns(context) + REACTION_NS;

	return is_late ? rules_missing_voter(context) : NODE_NONE;
}

/* --- the end of the shared mode (protocol/WRITER) --- */

bool rules_one_writer_is_requested(const struct context *context)
{
	NODE_FOREACH (node, nodes_using(context))
		if (context_report(context, node)->upkeep.generation != 0 &&
		    context_report(context, node)->upkeep.settings.values[SETTING_ONE_WRITER] != 0)
			return true;
	return false;
}

bool rules_all_know_one_writer(const struct context *context)
{
	const struct replica *replica = &context->host->replica;

	NODE_FOREACH (node, nodes_members(context))
		if ((replica->nodes[node - 1].features.compatible & FEATURE_SETTING(SETTING_ONE_WRITER)) == 0)
			return false;
	return true;
}

const char *rules_settings_obstacle(const struct context *context, const struct upkeep_settings *settings)
{
	node_set_t writers = nodes_writing(context);

	if (settings->values[SETTING_ONE_WRITER] == 0 || superblock_has_one_writer(&context->superblock))
		return NULL;
	if (!replica_is_complete(&context->host->replica) || standing_nodes(context, STANDING_ABSENT) != 0)
		return "a node is unreachable, and may have the device. Next: mirrorlogctl status";
	if (!rules_all_know_one_writer(context))
		return "a node has an older release, which could not use the mirror any more. Next: upgrade "
		       "all nodes";
	if (node_set_count(writers) < 2)
		return NULL;
	return effect_text(
	    &context->host->effects,
	    "more than one node has the device, such as nodes %u and %u. Next, on all but the future "
	    "writer: mirrorlogctl demote %s",
	    node_set_first(writers), node_set_first(writers & (writers - 1)), context->name);
}
