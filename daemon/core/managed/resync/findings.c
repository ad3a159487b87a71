/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/resync/findings.h"

#include "daemon/core/managed/metadata/nodes.h"

void findings_fini(struct findings *findings)
{
	region_set_fini(&findings->located);
	region_set_fini(&findings->resyncing);
}

uint64_t findings_count(const struct findings *findings)
{
	uint64_t located = region_set_count(&findings->located);

	return located > findings->recorded ? located : findings->recorded;
}

void findings_update(struct findings *findings, struct window window, bool is_faulty)
{
	region_set_remove_range(&findings->resyncing, window.first, window_limit(window));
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
	region_set_clear(&findings->resyncing);
	if (!keep_located)
		region_set_clear(&findings->located);
}

/* Returns true if there are any. */
static bool note_resync_bits(struct findings *findings, const struct region_set *bits)
{
	region_set_union_with(&findings->resyncing, bits);
	return !region_set_is_empty(bits);
}

void findings_drop_resynced(struct findings *findings, const struct context *context)
{
	bool is_redundant = context_is_redundant(context), is_pending;

	/* A rebuild does not write to the legs in sync. */
	if (findings_count(findings) == 0 ||
	    (is_redundant &&
	     (context->superblock.proposal.wanted || superblock_rebuilding(&context->superblock) != 0)))
		return;
	is_pending = note_resync_bits(findings, slot_resync_bits(context->slot));
	NODE_FOREACH (node, nodes_using(context) & nodes_others(context))
		is_pending |= note_resync_bits(findings, &context_report(context, node)->resync_bits);
	if (is_pending || !is_redundant)
		return;
	region_set_subtract(&findings->located, &findings->resyncing);
	/* The bits of a `grow` precede its size. */
	if (region_set_count_range(&findings->resyncing, 0, context_regions(context)) ==
	    context_regions(context))
		findings->recorded = 0;
	region_set_clear(&findings->resyncing);
}
