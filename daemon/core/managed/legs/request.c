/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/legs/request.h"

#include "daemon/core/managed/legs/reservation.h"
#include "daemon/core/managed/legs/rules.h"
#include "daemon/core/managed/metadata/change.h"
#include "daemon/core/managed/metadata/disks.h"
#include "daemon/core/managed/metadata/nodes.h"

static bool other_leg_is_failing(const struct context *context, unsigned leg)
{
	for (node_id_t node = 1; node <= AREAS_MAX; node++) {
		const struct said_mirror *said = context_said(context, node);

		if (said != NULL && said->said.request.wanted && said->said.request.state == LEG_OUT &&
		    said->said.request.leg != leg)
			return true;
	}
	return false;
}

/* A node has deactivated the mirror with regions left to resync. */
static bool slot_awaits_recovery(const struct context *context)
{
	for (node_id_t node = 1; node <= context->superblock.slots; node++)
		if (context->peers->headers[node - 1].state == AREA_LEFT &&
		    !nodes_is_recovered(context, node))
			return true;
	return false;
}

/* Failing a source that works could lose data that the other leg lacks. */
static bool source_is_needed(const struct context *context, const struct leg_change *change)
{
	return change->state == LEG_OUT && change->leg == context->superblock.source &&
	       disks_works(context, change->leg) &&
	       (other_leg_is_failing(context, change->leg) || slot_awaits_recovery(context) ||
		nodes_unreachable(context, 1) != NODE_NONE);
}

/* For messages. */
static unsigned first_besides(unsigned leg)
{
	return leg_set_first(ALL_LEGS & ~leg_bit(leg));
}

static const char *source_is_needed_text(const struct context *context, const struct leg_change *change)
{
	return effect_text(&context->host->effects,
			   "leg %u of %s may be incomplete, because regions remain to be resynced. Next: "
			   "mirrorlogctl status",
			   first_besides(change->leg), context->name);
}

static const char *refusal(const struct context *context, const struct leg_change *change)
{
	const struct leg_disk *disk = disks_get(context, change->leg);
	enum leg_state state = context->superblock.legs[change->leg].state;
	struct effect_list *effects = &context->host->effects;

	if (!context->host->quorate)
		return "without quorum no leg can be changed";
	if (context->superblock.proposal.wanted || change_request(context)->wanted)
		return effect_text(effects, "another leg change of %s is in progress", context->name);
	if (change->state == LEG_OUT && state == LEG_OUT && upkeep_heals(&context->superblock.upkeep))
		return effect_text(
		    effects,
		    "that leg is out already, and will be healed. To keep it out: mirrorlogctl set %s "
		    "--re-add-after off --spare-after off",
		    context->name);
	if (change->state == LEG_OUT && state == LEG_OUT)
		return effect_text(effects, "that leg of %s is out already", context->name);
	if (change->state == LEG_BUILDING && state != LEG_OUT)
		return effect_text(effects, "that leg of %s is %s; `mirrorlogctl fail` takes it out",
				   context->name, leg_state_name(state));
	if (change->state == LEG_BUILDING && disk->rejected != DISK_INTACT && disk->mapped &&
	    uuid_equal(&disk->id, &change->disk))
		return effect_text(
		    effects, "leg %u needs a full rebuild: %s. Next: mirrorlogctl replace %s %u DISK --wipe",
		    change->leg, disk_fault_text(disk->rejected), context->name, change->leg);
	if (!rules_allow(context, change))
		return effect_text(effects, "leg %u of %s is %s: leg %u is the only good one",
				   first_besides(change->leg), context->name,
				   leg_state_name(context->superblock.legs[first_besides(change->leg)].state),
				   change->leg);
	if (change->state == LEG_OUT && change->leg == context->superblock.source &&
	    (source_is_needed(context, change) || rules_resync_is_pending(context)))
		return source_is_needed_text(context, change);
	return NULL;
}

const char *leg_request_start(const struct context *context, const struct leg_change *change, bool automatic,
			      uint64_t command)
{
	const char *why = refusal(context, change);

	if (why != NULL)
		return why;
	if (automatic && !context->superblock.upkeep.failed_by_error)
		return "an administrator has failed that leg, so it is left alone";
	if (change->state == LEG_OUT)
		disks_set_failure(context, change->leg, "an administrator took it out");
	change_set(context, change);
	change_set_command(context, command);
	return NULL;
}

void leg_request_check(const struct context *context)
{
	const struct leg_change *request = change_request(context);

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
		change_end(context,
			   effect_text(&context->host->effects,
				       "leg %u of %s is needed, because the other one has just failed. Next: "
				       "mirrorlogctl status",
				       request->leg, context->name));
	else if (source_is_needed(context, request))
		change_end(context, source_is_needed_text(context, request));
}
