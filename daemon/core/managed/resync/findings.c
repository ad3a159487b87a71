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

void findings_begin(struct findings *findings)
{
	findings->is_newer_than_run = false;
}

void findings_complete(struct findings *findings, bool has_repaired)
{
	if (has_repaired || !findings->is_newer_than_run)
		findings->recorded = 0;
}

void findings_adopt(struct findings *findings, uint64_t count, bool keep_located)
{
	findings->is_newer_than_run |= count > findings_count(findings);
	findings->recorded = count;
	region_set_clear(&findings->resyncing);
	if (!keep_located)
		region_set_clear(&findings->located);
}

static bool any_node_has_resync_bits(const struct context *context)
{
	NODE_FOREACH (node, nodes_using(context) & nodes_others(context))
		if (!region_set_is_empty(&context_report(context, node)->resync_bits))
			return true;
	return !region_set_is_empty(slot_resync_bits(context->slot));
}

/*
 * Add to `resyncing` the regions that another node reports as needing a resync. With two or more legs in
 * sync, add only the regions that its slot header lists as differing between those legs. A node that has just
 * joined may also have bits for a leg that has gone, and those cause no repair.
 */
static void note_bits_of(struct findings *findings, const struct context *context, node_id_t node)
{
	struct region_set bits = REGION_SET_EMPTY, outside = REGION_SET_EMPTY;

	region_set_copy(&bits, &context_report(context, node)->resync_bits);
	if (context_is_redundant(context))
		resync_scope_split(&peers_header(context->peers, node)->scope, &bits, &outside);
	region_set_union_with(&findings->resyncing, &bits);
	region_set_fini(&bits);
	region_set_fini(&outside);
}

/*
 * Add the resync bits of all nodes to `resyncing`, the regions whose faults will count as repaired when the
 * resync ends. Add none while some bits may serve only the rebuild of a third or fourth leg, because that
 * causes no copy between the legs that differ. Such bits can remain after that leg has gone. The slot headers
 * say which bits the legs in sync need, but they lag behind, and so cannot settle the doubt.
 */
static void note_resync_bits(struct findings *findings, const struct context *context)
{
	const struct superblock *superblock = &context->superblock;

	if (context_is_redundant(context)
		? !findings->bits_are_for_all || superblock->proposal.wanted
		: leg_set_count(superblock->listed | leg_change_legs(&superblock->proposal)) > LEGS_MIN)
		return;
	region_set_union_with(&findings->resyncing, slot_resync_bits(context->slot));
	/*
	 * Skip nodes that report an older or newer superblock than this node's. One with a newer superblock
	 * may have resync bits that are only for a leg that is about to join.
	 */
	NODE_FOREACH (node, nodes_using(context) & nodes_others(context))
		if (context_report(context, node)->record.generation == superblock->generation)
			note_bits_of(findings, context, node);
}

void findings_drop_resynced(struct findings *findings, const struct context *context)
{
	bool is_whole = context_is_active(context) && context_legs_are_in_sync(context);
	bool is_clean = is_whole && !any_node_has_resync_bits(context);

	findings->bits_are_for_all = is_clean || (is_whole && findings->bits_are_for_all);
	if (findings_count(findings) == 0)
		return;
	note_resync_bits(findings, context);
	if (!is_clean || context->superblock.proposal.wanted)
		return;
	region_set_subtract(&findings->located, &findings->resyncing);
	/*
	 * A resync of all regions also repairs the faulty regions that another daemon has found, of which the
	 * superblock records only the number. To detect such a resync, count only the bits within the present
	 * size, because a `grow` sets its bits before the size changes.
	 */
	if (region_set_count_range(&findings->resyncing, 0, context_regions(context)) ==
	    context_regions(context))
		findings->recorded = 0;
	region_set_clear(&findings->resyncing);
}
