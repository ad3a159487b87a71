/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/legs/sites.h"

#include "daemon/core/managed/metadata/disks.h"

_Static_assert(SETTING_LEG3_NODES == SETTING_LEG0_NODES + LEGS - 1, "each leg has a setting, in order");

/* Bit (node ID - 1). */
static uint32_t site_nodes(const struct context *context, unsigned leg)
{
	return leg_set_has(context->superblock.listed, leg)
		   ? context->superblock.upkeep.settings
			 .values[SETTING_LEG0_NODES + context_number(context, leg)]
		   : 0;
}

static leg_set_t tie_leg(const struct context *context)
{
	uint32_t value = context->superblock.upkeep.settings.values[SETTING_TIE_LEG];

	return value == 0 || value > leg_set_count(context->superblock.listed)
		   ? 0
		   : leg_bit(superblock_leg_of(&context->superblock, value - 1));
}

leg_set_t sites_local_legs(const struct context *context, node_id_t node)
{
	leg_set_t legs = 0;

	for (unsigned leg = 0; leg < LEGS && node <= AREAS_MAX; leg++)
		legs |= (site_nodes(context, leg) >> (node - 1) & 1) != 0 ? leg_bit(leg) : 0;
	return legs;
}

uint32_t sites_nodes_without_data(const struct context *context)
{
	leg_set_t complete = superblock_kept(&context->superblock, &context->superblock.proposal);
	uint32_t with = 0, without = 0;

	for (unsigned leg = 0; leg < LEGS; leg++)
		*(leg_set_has(complete, leg) ? &with : &without) |= site_nodes(context, leg);
	return without & ~with;
}

/* As a quorum device ranks partitions: by their size, then by `mirrorlogctl check-site`, then by the lowest node ID. */
static unsigned site_rank(const struct context *context, unsigned leg, uint32_t without_data)
{
	unsigned merit = 2 * ((site_nodes(context, leg) & without_data) == 0) +
			 leg_set_has(tie_leg(context), leg);
	unsigned members = 0, lowest = 0;

	for (node_id_t node = AREAS_MAX; node >= 1; node--)
		if (leg_set_has(sites_local_legs(context, node), leg) &&
		    replica_is_member(&context->host->replica, node)) {
			members++;
			lowest = node;
		}
	return members == 0 ? 0 : (4 * members + merit) * AREAS_MAX - lowest;
}

unsigned sites_favoured_leg(const struct context *context, uint32_t without_data)
{
	unsigned favoured = LEGS, best = 0;

	for (unsigned leg = 0; leg < LEGS; leg++)
		if (context->superblock.legs[leg].state == LEG_GOOD &&
		    site_rank(context, leg, without_data) > best) {
			best = site_rank(context, leg, without_data);
			favoured = leg;
		}
	return favoured;
}

enum site_state sites_state(const struct context *context, leg_set_t hung)
{
	const struct superblock *superblock = &context->superblock;
	leg_set_t local = sites_local_legs(context, context->node);
	leg_set_t complete = superblock_kept(superblock, &superblock->proposal);

	if (local == 0)
		return SITE_NONE;
	/* The source cannot be failed during a log reconnect (hazard K2). */
	if (peers_reconnect_open(context->peers))
		complete &= leg_bit(superblock->source);
	if (!context_is_active(context) || (local & complete & disks_serving(context) & ~hung) == 0)
		return SITE_LACKS_DATA;
	if ((complete & ~local) == 0)
		return SITE_ONLY_COPY;
	return (tie_leg(context) & complete & ~local) != 0 ? SITE_LOSES_TIE : SITE_IN_SYNC;
}
