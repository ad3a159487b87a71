/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/legs/request.h"

#include "daemon/core/managed/legs/reservation.h"
#include "daemon/core/managed/legs/rules.h"
#include "daemon/core/managed/metadata/change.h"
#include "daemon/core/managed/metadata/disks.h"
#include "daemon/core/managed/metadata/nodes.h"
#include "daemon/core/managed/metadata/progress.h"
#include "protocol/leg_word.h"

static bool other_leg_is_failing(const struct context *context, unsigned leg)
{
	return change_nodes_failing(context, ~nodes_left_behind(context), leg_set_except(leg)) != 0;
}

/*
 * True if the change would fail a source that works and must stay: it may have data that the other legs lack,
 * or another leg is failing.
 */
static bool source_is_needed(const struct context *context, const struct leg_change *change)
{
	return change->state == LEG_OUT && change->leg == context->superblock.source &&
	       (rules_source_is_needed(context) ||
		(disks_works(context, change->leg) && other_leg_is_failing(context, change->leg)));
}

/* Returns another leg than `leg` to name in a message, preferably one that is in sync. */
static unsigned first_besides(const struct context *context, unsigned leg)
{
	leg_set_t others = context->superblock.listed & ~leg_bit(leg);
	leg_set_t in_sync = others & superblock_in_sync(&context->superblock);

	return leg_set_first(in_sync != 0 ? in_sync : others);
}

static const char *source_is_needed_text(const struct context *context, const struct leg_change *change)
{
	return effect_text(&context->host->effects,
			   "leg %u of %s may be incomplete, because regions remain to be resynced. Next: "
			   "mirrorlogctl status",
			   context_number(context, first_besides(context, change->leg)), context->name);
}

/* Returns the message for the administrator about a change that rules_allow() has refused. */
static const char *impossible_text(const struct context *context, const struct leg_change *change)
{
	const struct superblock *superblock = &context->superblock;
	struct effect_list *effects = &context->host->effects;
	unsigned other = first_besides(context, change->leg);

	if (superblock_kept(superblock, change) == 0)
		return effect_text(effects, "leg %u of %s is %s: leg %u is the only good one",
				   context_number(context, other), context->name,
				   leg_state_name(superblock->legs[other].state),
				   context_number(context, change->leg));
	if (rules_need_conversion(context, change))
		return UNCONVERTED_TEXT;
	if (rules_replaces_removed_disk(context, change))
		return effect_text(
		    effects, "that disk has been removed meanwhile. Next: mirrorlogctl add %s DISK --wipe",
		    context->name);
	if (change->replaces != 0 && !leg_set_has(superblock->listed, change->leg))
		return "that leg is part of a replacement already. Next: mirrorlogctl wait";
	if (change->leg == superblock->source && !rules_is_new_disk(context, change))
		return source_is_needed_text(context, change);
	return "the legs have changed meanwhile. Next: mirrorlogctl status";
}

static const char *refusal(const struct context *context, const struct leg_change *change)
{
	const struct leg_disk *disk = disks_get(context, change->leg);
	enum leg_state state = context->superblock.legs[change->leg].state;
	struct effect_list *effects = &context->host->effects;
	bool is_out_already = change->state == LEG_OUT && state == LEG_OUT && !change->removes;
	unsigned number = context_number(context, change->leg);

	if (!context->host->quorate)
		return "without quorum no leg can be changed";
	/*
	 * Refuse the command during another leg change. A proposal that only makes another leg the source
	 * does not count, because the leader aborts that proposal for this request.
	 */
	if (leg_change_legs(&context->superblock.proposal) != 0 || change_request(context)->wanted)
		return effect_text(effects, "another leg change of %s is in progress", context->name);
	if (is_out_already && upkeep_heals(&context->superblock.upkeep) &&
	    leg_set_has(context->superblock.upkeep.failed_by_error, change->leg))
		return effect_text(
		    effects,
		    "that leg is out already, and will be healed. To keep it out: mirrorlogctl set %s "
		    "--re-add-after off --spare-after off",
		    context->name);
	if (is_out_already)
		return effect_text(effects, "that leg of %s is out already", context->name);
	if (change->state == LEG_BUILDING && state != LEG_OUT)
		return effect_text(effects, "that leg of %s is %s; `mirrorlogctl fail` takes it out",
				   context->name, leg_state_name(state));
	if (change->state == LEG_BUILDING && disk_health_rejection(&disk->health) != DISK_INTACT &&
	    disk->mapped && uuid_equal(&disk->id, &change->disk))
		return effect_text(
		    effects, "leg %u needs a full rebuild: %s. Next: mirrorlogctl replace %s %s DISK --wipe",
		    number, disk_fault_text(disk_health_rejection(&disk->health)), context->name,
		    superblock_leg_word(&context->superblock, change->leg).text);
	if (!rules_allow(context, change))
		return impossible_text(context, change);
	if (change->state == LEG_BUILDING && standing_nodes(context, STANDING_FROZEN) != 0)
		return effect_text(effects,
				   "node %u has lost its disks with writes in flight, so no disk can join. "
				   "Next, on that node: mirrorlogctl status",
				   node_set_first(standing_nodes(context, STANDING_FROZEN)));
	if (change->removes && standing_nodes(context, STANDING_ABSENT) != 0)
		return effect_text(
		    effects,
		    "node %u is unreachable, and all writes would wait for it. Next: mirrorlogctl status",
		    node_set_first(standing_nodes(context, STANDING_ABSENT)));
	if (change->state == LEG_OUT && change->leg == context->superblock.source &&
	    (source_is_needed(context, change) || rules_resync_is_pending(context)))
		return source_is_needed_text(context, change);
	return NULL;
}

/*
 * Returns why a command must not fail a leg, if some node's I/O is stuck on a disk; otherwise NULL. To fail a
 * leg, each node must either vote or halt its I/O, and a node with stuck I/O can do neither. The ballot has
 * no timeout, so all writes would wait (LEG-CHANGES 6.6).
 */
static const char *refusal_for_hang(const struct context *context, const struct leg_change *change)
{
	leg_set_t members = superblock_members(&context->superblock);
	node_id_t node = node_set_first(progress_stuck_voters(context, leg_change_failing(change)));
	leg_set_t hanging;
	bool is_expelled;

	if ((leg_change_failing(change) & members) == 0 || node == NODE_NONE)
		return NULL;
	hanging = context_report(context, node)->draining.hanging & members;
	is_expelled = context->host->config.fence_timeout_ns != NEVER_NS &&
		      (nodes_running(context) & ~node_bit(node)) != 0;
	return effect_text(&context->host->effects,
			   "leg %u of %s hangs on node %u, so nothing was changed. A node with stuck I/O "
			   "cannot vote for a leg change: all writes would wait%s. Next: end the "
			   "hang as `mirrorlogctl status` advises on that node, or reboot it. --force "
			   "proceeds anyway",
			   context_number(context, leg_set_has(hanging, change->leg)
						       ? change->leg
						       : leg_set_first(hanging)),
			   context->name, node,
			   is_expelled ? ", and that node would be fenced" : " until the disk answers");
}

/*
 * Translate the leg numbers in a command, as users know them, to indexes into the superblock's legs. Returns
 * false if there is no such leg, or the fields of the change contradict each other.
 */
static bool resolve_numbers(const struct superblock *superblock, struct leg_change *change)
{
	unsigned replaced = change->replaces != 0
				? superblock_leg_of(superblock, leg_set_first(change->replaces))
				: 0;

	change->leg = superblock_leg_of(superblock, change->leg);
	if (change->leg == LEGS || replaced == LEGS)
		return false;
	change->replaces = change->replaces != 0 ? leg_bit(replaced) : 0;
	change->others = 0;
	return (change->state == LEG_BUILDING || leg_set_has(superblock->listed, change->leg)) &&
	       (change->state == LEG_OUT || !change->removes) &&
	       (change->state == LEG_BUILDING || change->replaces == 0);
}

const char *leg_request_start(const struct context *context, const struct control_request *command,
			      uint64_t token)
{
	struct leg_change change = command->change;
	const char *why;

	if (!resolve_numbers(&context->superblock, &change))
		return effect_text(&context->host->effects, "%s has no such leg. Next: mirrorlogctl status",
				   context->name);
	why = refusal(context, &change);
	if (why == NULL && !command->force)
		why = refusal_for_hang(context, &change);
	if (why != NULL)
		return why;
	if (command->type == CONTROL_HEAL_LEG &&
	    !leg_set_has(context->superblock.upkeep.failed_by_error, change.leg))
		return "an administrator has failed that leg, so it is left alone";
	if (change.state == LEG_OUT && context->superblock.legs[change.leg].state != LEG_OUT)
		disks_note_command(context, change.leg);
	change_set(context, &change);
	change_set_command(context, token);
	return NULL;
}

void leg_request_check(const struct context *context)
{
	const struct leg_change *request = change_request(context);

	/*
	 * Withdraw a request to fail the source while a node's kernel is reconnecting its log to the daemon,
	 * because that kernel may write to the source alone (hazard K2). The command is told that its outcome
	 * is unknown: the leader may have proposed the failure already, and the reconnect may end before the
	 * leader gives up that proposal.
	 */
	if (request->wanted && (leg_change_legs(request) & ~rules_failable_legs(context)) != 0)
		change_abandon(
		    context,
		    "a node is reconnecting its log, so the source is needed. Next: mirrorlogctl status");
	if (request->wanted && !rules_allow(context, request))
		change_end(context,
			   "the requested leg change is no longer possible. Next: mirrorlogctl status");
	if (!reservation_allows(context, context->node, request) && !context->superblock.proposal.wanted)
		change_end(context, effect_text(&context->host->effects, RESERVATION_HELD_TEXT,
						reservation_holder(context)));
	if (!request->wanted || !change_has_command(context) || context->superblock.proposal.wanted)
		return;
	if (request->state == LEG_OUT && disks_works(context, request->leg) &&
	    other_leg_is_failing(context, request->leg))
		change_abandon(context,
			       effect_text(&context->host->effects,
					   "leg %u of %s is needed, because %s one has just failed. Next: "
					   "mirrorlogctl status",
					   context_number(context, request->leg), context->name,
					   leg_set_count(context->superblock.listed) > 2 ? "another"
											 : "the other"));
	else if (source_is_needed(context, request))
		change_abandon(context, source_is_needed_text(context, request));
}
