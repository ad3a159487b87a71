/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/resync/findings.h"

#include "daemon/core/managed/metadata/nodes.h"

void findings_fini(struct findings *findings)
{
	region_set_fini(&findings->located);
}

uint64_t findings_count(const struct findings *findings)
{
	uint64_t located = region_set_count(&findings->located);

	return located > findings->recorded ? located : findings->recorded;
}

void findings_update(struct findings *findings, struct window window, bool is_faulty)
{
	if (is_faulty)
		region_set_add_range(&findings->located, window.first, window_limit(window));
	else
		region_set_remove_range(&findings->located, window.first, window_limit(window));
}

void findings_complete(struct findings *findings)
{
	findings->recorded = 0;
}

void findings_adopt(struct findings *findings, uint64_t count, bool keep_located)
{
	findings->recorded = count;
	if (!keep_located)
		region_set_clear(&findings->located);
}

static void drop_regions(struct findings *findings, const struct region_set *regions, uint64_t all)
{
	region_set_subtract(&findings->located, regions);
	/* The bits of a `grow` precede its size. */
	if (region_set_count_range(regions, 0, all) == all)
		findings->recorded = 0;
}

void findings_drop_resynced(struct findings *findings, const struct context *context)
{
	/* A rebuild does not write to the legs in sync. */
	if (findings_count(findings) == 0 ||
	    (context_is_redundant(context) &&
	     (context->superblock.proposal.wanted ||
	      superblock_members(&context->superblock) != superblock_in_sync(&context->superblock))))
		return;
	drop_regions(findings, slot_resync_bits(context->slot), context_regions(context));
	NODE_FOREACH (node, nodes_using(context) & nodes_others(context))
		drop_regions(findings, &context_report(context, node)->resync_bits, context_regions(context));
}
