/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/faults/lost_writers.h"

#include <syslog.h>

#include "daemon/core/managed/metadata/change.h"
#include "daemon/core/managed/metadata/cleared.h"
#include "daemon/core/managed/metadata/disks.h"
#include "daemon/core/managed/metadata/nodes.h"
#include "daemon/core/timers.h"

void lost_writers_suspect(struct lost_writers *writers, const struct context *context, unsigned leg,
			  uint64_t error_ns)
{
	/* The other legs get whatever was written to the only member. */
	if (superblock_members(&context->superblock) == leg_bit(leg))
		return;
	if (writers->legs == 0) {
		writers->error_ns = error_ns;
		writers->generation = generation_decided(context->superblock.generation);
	}
	writers->unexplained |= leg_bit(leg) & ~writers->legs;
	writers->legs |= leg_bit(leg);
	writers->headers_ticket = 0;
}

/* A node can also come and go between two reads, or while no daemon runs. */
static void track_incarnations(struct lost_writers *writers, const struct context *context)
{
	node_set_t in_use = peers_in_use(context->peers) & nodes_others(context), changed = 0, ended;

	NODE_FOREACH (node, nodes_with_slot(context) & nodes_others(context)) {
		uint64_t incarnation = peers_header(context->peers, node)->life;

		node_set_put(&changed, node, incarnation != writers->incarnations[node - 1]);
		writers->incarnations[node - 1] = incarnation;
	}
	ended = (writers->in_use & changed) | ((writers->in_use | changed) & ~in_use);
	if (ended != 0 && (writers->headers_version != 0 || context->inherited))
		writers->recent_until_ns = context->host->now_ns + ERROR_KNOWN_NS;
	writers->in_use = in_use;
	writers->headers_version = peers_version(context->peers);
}

static bool lacks_vote(const struct lost_writers *writers, const struct context *context, node_set_t nodes)
{
	NODE_FOREACH (node, nodes & writers->in_use)
		if (peers_header(context->peers, node)->vote <= writers->generation)
			return true;
	return false;
}

static void schedule_all(struct lost_writers *writers, const struct context *context)
{
	struct region_set all = REGION_SET_EMPTY;

	log_mirror(context, LOG_WARNING,
		   "a disk may have lost cached writes of a node that is gone, so it needs a full resync");
	region_set_add_range(&all, 0, context_regions(context));
	cleared_add(context, &all);
	region_set_fini(&all);
	cleared_invalidate(context, writers->legs);
	writers->legs = 0;
}

/* Each leg is out or back in use. */
static bool is_decided(const struct lost_writers *writers, const struct context *context)
{
	return (writers->legs & superblock_members(&context->superblock) &
		(~disks_working(context) | disks_suspects(context) | change_pending_failures(context))) == 0;
}

/* A conflict does not explain an error from before a write that met none. */
static void excuse_conflicts(struct lost_writers *writers, const struct context *context)
{
	for (leg_set_t legs = writers->unexplained; legs != 0; legs &= legs - 1)
		if (disks_has_conflict(context, leg_set_first(legs)))
			writers->legs &= ~leg_bit(leg_set_first(legs));
}

void lost_writers_advance(struct lost_writers *writers, const struct context *context, bool knows_conflicts)
{
	node_set_t gone;
	bool is_final;

	if (writers->headers_version != peers_version(context->peers))
		track_incarnations(writers, context);
	excuse_conflicts(writers, context);
	if (knows_conflicts || phase_has(context, TRAIT_DEACTIVATING))
		writers->unexplained = 0;
	if ((writers->legs & ~writers->unexplained) == 0)
		return;
	if (writers->headers_ticket == 0 && is_decided(writers, context))
		writers->headers_ticket = peers_ask(context->peers);
	is_final = writers->headers_ticket != 0 && peers_answered(context->peers, writers->headers_ticket);
	gone = is_final || phase_has(context, TRAIT_DEACTIVATING) ? ~standing_nodes(context, STANDING_VOTING)
								  : standing_nodes(context, STANDING_DEAD);
	if (lost_writers_are_recent(writers, writers->error_ns) || lacks_vote(writers, context, gone))
		schedule_all(writers, context);
	else if (is_final)
		writers->legs = 0;
}
