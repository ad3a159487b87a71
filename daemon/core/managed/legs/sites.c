/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/legs/sites.h"

#include "daemon/core/managed/metadata/disks.h"
#include "daemon/core/managed/metadata/nodes.h"
#include "protocol/disk/ranking.h"

/*
 * The setting `tie-leg` names the leg whose site should win a tie for the quorum. Returns all legs at that
 * site, so that the site wins for as long as any of its legs is in sync; 0 if the setting names no leg.
 */
static leg_set_t tie_legs(const struct context *context)
{
	uint32_t value = context->superblock.upkeep.settings.values[SETTING_TIE_LEG];

	return value == 0 || value > leg_set_count(context->superblock.listed)
		   ? 0
		   : superblock_legs_at_site_of(&context->superblock,
						superblock_leg_of(&context->superblock, value - 1));
}

leg_set_t sites_local_legs(const struct context *context, node_id_t node)
{
	leg_set_t legs = 0;

	for (unsigned leg = 0; leg < LEGS; leg++)
		legs |= node_set_has(superblock_site(&context->superblock, leg), node) ? leg_bit(leg) : 0;
	return legs;
}

node_set_t sites_nodes_without_data(const struct context *context)
{
	leg_set_t complete = superblock_kept(&context->superblock, &context->superblock.proposal);
	node_set_t with = 0, without = 0;

	for (unsigned leg = 0; leg < LEGS; leg++)
		*(leg_set_has(complete, leg) ? &with : &without) |= superblock_site(&context->superblock,
										    leg);
	return without & ~with;
}

/*
 * Returns the rank of the leg's site, where higher is better; 0 if no node of the CPG group is there. Sites
 * are ranked as a quorum device ranks partitions: by their size, then by what `mirrorlogctl check-site` tests
 * (having the data of the other mirrors, and the setting `tie-leg`), then by the lowest node ID.
 */
static unsigned site_rank(const struct context *context, unsigned leg, node_set_t without_data)
{
	unsigned merit = 2 * ((superblock_site(&context->superblock, leg) & without_data) == 0) +
			 leg_set_has(tie_legs(context), leg);
	node_set_t members = superblock_site(&context->superblock, leg) & nodes_members(context);

	return members == 0 ? 0 : (4 * node_set_count(members) + merit) * SLOTS_MAX - node_set_first(members);
}

unsigned sites_favoured_leg(const struct context *context, node_set_t without_data)
{
	leg_set_t favoured = 0;
	unsigned best = 1;

	for (unsigned leg = 0; leg < LEGS; leg++) {
		unsigned rank = context->superblock.legs[leg].state == LEG_GOOD
				    ? site_rank(context, leg, without_data)
				    : 0;

		if (rank < best)
			continue;
		favoured = (rank == best ? favoured : 0) | leg_bit(leg);
		best = rank;
	}
	return ranking_best(&context->superblock, favoured, RANKING_ANY_SITE);
}

leg_set_t sites_possible_sources(const struct context *context)
{
	leg_set_t near = 0;

	if (leg_set_has(tie_legs(context), context->superblock.source))
		return tie_legs(context);
	NODE_FOREACH (node, nodes_running(context))
		near |= sites_local_legs(context, node);
	return leg_set_has(near, context->superblock.source) ? near : ALL_LEGS;
}

void sites_note_reports(struct sites *sites, const struct context *context)
{
	node_set_t reported = nodes_members(context) & ~replica_incomplete(&context->host->replica);

	sites->inactive = (sites->inactive | reported) & ~nodes_able_to_lead(context);
}

/*
 * Returns the legs at sites where the mirror is active, or was when contact was lost. Any other site cannot
 * win a tie, because the quorum device's heuristic, `mirrorlogctl check-site`, fails there.
 */
static leg_set_t legs_at_active_sites(const struct sites *sites, const struct context *context)
{
	leg_set_t legs = 0;

	NODE_FOREACH (node, peers_in_use(context->peers) & ~sites->inactive &
				~standing_nodes(context, STANDING_DEAD))
		legs |= sites_local_legs(context, node);
	return legs;
}

enum site_state sites_state(const struct sites *sites, const struct context *context, leg_set_t hung)
{
	const struct superblock *superblock = &context->superblock;
	leg_set_t local = sites_local_legs(context, context->node);
	leg_set_t complete = superblock_kept(superblock, &superblock->proposal);

	if (local == 0)
		return SITE_NONE;
	/*
	 * While a node's kernel is reconnecting its log to the daemon, it may write to the source alone. So
	 * only the source counts as having all data, and it cannot be failed (hazard K2).
	 */
	if (peers_reconnect_open(context->peers))
		complete &= leg_bit(superblock->source);
	if (!context_is_active(context) || (local & complete & disks_serving(context) & ~hung) == 0)
		return SITE_LACKS_DATA;
	if ((complete & ~local) == 0)
		return SITE_ONLY_COPY;
	if ((tie_legs(context) & complete & ~local & legs_at_active_sites(sites, context)) != 0)
		return SITE_LOSES_TIE;
	return SITE_IN_SYNC;
}
