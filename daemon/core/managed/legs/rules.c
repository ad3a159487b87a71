/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/legs/rules.h"

#include "daemon/core/managed/legs/reservation.h"
#include "daemon/core/managed/metadata/change.h"
#include "daemon/core/managed/metadata/degraded.h"
#include "daemon/core/managed/metadata/heartbeat.h"
#include "daemon/core/managed/metadata/nodes.h"
#include "daemon/core/managed/metadata/superblock.h"

#define LATE_NS CORE_NS_PER_S

bool rules_is_new_disk(const struct context *context, const struct leg_change *change)
{
	return !uuid_equal(&change->disk, &context->superblock.legs[change->leg].disk);
}

bool rules_allow(const struct context *context, const struct leg_change *change)
{
	const struct superblock *superblock = &context->superblock;
	enum leg_state state = superblock->legs[change->leg].state;
	bool same_disk = !rules_is_new_disk(context, change);

	/* A kept leg must have all data. */
	if (!change->wanted || superblock_kept(superblock, change) == 0 ||
	    (change->leg == superblock->source && degraded_keeps_source(context)))
		return false;
	for (unsigned leg = 0; leg < LEGS; leg++)
		if (leg != change->leg && uuid_equal(&change->disk, &superblock->legs[leg].disk))
			return false;
	switch (change->state) {
	case LEG_OUT: return state != LEG_OUT && same_disk;
	case LEG_BUILDING: return state == LEG_OUT || (state == LEG_GOOD && same_disk);
	case LEG_GOOD: return state == LEG_BUILDING && same_disk;
	case LEG_STATES_END: break;
	}
	return false;
}

const struct leg_change *rules_request_of(const struct context *context, node_id_t node)
{
	const struct said_mirror *said = context_said(context, node);

	if (said == NULL || !context_shares_epoch(context, said->said.generation) ||
	    !rules_allow(context, &said->said.request) ||
	    !reservation_allows(context, node, &said->said.request))
		return NULL;
	return &said->said.request;
}

const struct leg_change *rules_failure_request(const struct context *context, unsigned leg)
{
	for (node_id_t node = 1; node <= context_last_requester(context); node++) {
		const struct leg_change *request = rules_request_of(context, node);

		if (request != NULL && request->state == LEG_OUT && request->leg == leg)
			return request;
	}
	return NULL;
}

leg_set_t rules_failing_legs(const struct context *context)
{
	leg_set_t legs = 0;

	for (unsigned leg = 0; leg < LEGS; leg++)
		legs |= rules_failure_request(context, leg) != NULL ? leg_bit(leg) : 0;
	return legs;
}

enum failure_cause rules_failure_cause(const struct context *context, unsigned leg)
{
	enum failure_cause cause = CAUSE_NONE;

	for (node_id_t node = 1; node <= context_last_user(context); node++) {
		const struct said_mirror *said = context_said(context, node);

		if (said != NULL && said->upkeep.causes[leg] > cause)
			cause = said->upkeep.causes[leg];
	}
	return cause;
}

const struct record_upkeep *rules_upkeep_request(const struct context *context)
{
	for (node_id_t node = 1; node <= context_last_user(context); node++) {
		const struct said_mirror *said = context_said(context, node);

		if (said != NULL && said->upkeep.generation == context->superblock.generation)
			return &said->upkeep;
	}
	return NULL;
}

bool rules_resync_is_pending(const struct context *context)
{
	for (node_id_t node = 1; node <= context_last_user(context); node++) {
		const struct said_mirror *said = context_said(context, node);

		if (said != NULL && !region_set_is_empty(&said->dirt))
			return true;
	}
	return !region_set_is_empty(&context->area->dirt);
}

bool rules_has_acknowledged(const struct context *context, node_id_t node)
{
	return peers_bar(context->peers, node) &&
	       context->peers->headers[node - 1].vote == context->superblock.generation;
}

/*
 * Nodes that are dead or have stopped need not acknowledge, except that a leg becomes in sync only after their slots were
 * recovered. The leader always votes itself: that binds it, and some resync bitmap then covers all that a joining disk lacks.
 */
node_id_t rules_missing_node(const struct context *context)
{
	enum leg_state proposed = context->superblock.proposal.state;
	node_id_t leader = generation_node(context->superblock.generation);

	for (node_id_t node = 1; node <= context->superblock.slots; node++)
		if (peers_bar(context->peers, node) && !rules_has_acknowledged(context, node) &&
		    (proposed == LEG_GOOD || !nodes_is_finished(context, node)))
			return node;
	return leader == context->node && !rules_has_acknowledged(context, leader) ? leader : NODE_NONE;
}

bool rules_leg_hangs(const struct context *context, unsigned leg, uint64_t for_ns)
{
	uint64_t begun_ns;

	return heartbeat_pending_ns(context, leg) >= for_ns ||
	       (superblock_read_is_pending(context, leg, &begun_ns) &&
		context_is_due(context, begun_ns + for_ns));
}

node_id_t rules_late_node(const struct context *context)
{
	bool is_late = context->superblock.proposal.wanted &&
		       context->host->now_ns >= change_proposal_ns(context) + LATE_NS;

	return is_late ? rules_missing_node(context) : NODE_NONE;
}
