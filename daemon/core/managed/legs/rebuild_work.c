/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/legs/rebuild_work.h"

#include "common/invariant.h"
#include "daemon/core/managed/discovery/unreadable.h"
#include "daemon/core/managed/legs/rules.h"
#include "daemon/core/managed/metadata/disks.h"
#include "daemon/core/managed/metadata/nodes.h"

void rebuild_work_fini(struct rebuild_work *work)
{
	bitmaps_fini(&work->proposer);
}

static bool keeps_its_resync_bitmap(const struct context *context, node_id_t node)
{
	return standing_is(context, node, STANDING_AWAITED | STANDING_FROZEN) &&
	       !nodes_is_recovered(context, node);
}

/*
 * On the node that has proposed that a leg join, add the marks and resync bits that the other nodes have
 * broadcast to this node's resync bitmap. The broadcasts may be outdated. That is safe, because each node
 * keeps any of its regions that the proposing node has not taken.
 */
static void take_work_of_members(const struct context *context)
{
	struct region_set regions = REGION_SET_EMPTY;

	NODE_FOREACH (node, nodes_using(context) & nodes_others(context)) {
		const struct report *report = context_report(context, node);

		region_set_union_with(&regions, &report->resync_bits);
		region_set_union_with(&regions, &report->marks);
	}
	region_set_truncate(&regions, context_regions(context));
	slot_add_resync(context->slot, &regions);
	region_set_fini(&regions);
}

/*
 * Read the resync bitmap of `proposer`, the node that has proposed that a leg join, from the disk. Drop its
 * regions from this node's bitmap, so that they are copied only once. Only the disk shows what the proposer
 * has taken durably. If that bitmap is unreadable, nothing is dropped. Returns false while the read is
 * pending.
 */
static bool leave_work_to(struct rebuild_work *work, const struct context *context, node_id_t proposer)
{
	if (work->proposer.reading)
		return false;
	if (work->generation != context->superblock.generation) {
		work->generation = context->superblock.generation;
		work->is_unreadable = false;
		bitmaps_begin(&work->proposer, proposer);
	}
	if (work->is_unreadable || disks_read_handle(context) == 0)
		return true;
	if (!bitmaps_advance(&work->proposer, context, FOR_REBUILD_WORK))
		return false;
	/* The proposing node has stored these resync bits before its vote, and will copy their regions. */
	assert(proposer != context->node && !work->is_unreadable);
	INVARIANT(work->proposer.node == proposer &&
		  peers_header(context->peers, proposer)->vote == work->generation);
	INVARIANT(!standing_is(context, proposer, STANDING_FINISHED) &&
		  !nodes_is_recovered(context, proposer));
	slot_drop_resync(context->slot, &work->proposer.resync_bits);
	bitmaps_fini(&work->proposer);
	return true;
}

/*
 * Handle the completed read of the bitmaps of the node that has proposed that a leg join. This node will drop
 * the regions in that resync bitmap from its own. So a read with unreadable blocks (`salvaged`) counts as
 * failed. Such blocks are returned with all bits set, and this node would drop regions that no node then
 * copies.
 */
void rebuild_work_bitmaps_read(struct rebuild_work *work, const struct context *context,
			       const struct event *event)
{
	const uint8_t *bytes = unreadable_filter(context, event);

	work->is_unreadable |= bytes == NULL || event->io.salvaged;
	bitmaps_take(&work->proposer, context->host, &context->superblock, bytes, event->io.size);
}

static void schedule_for_joining_leg(const struct context *context, bool is_new)
{
	struct region_set all = REGION_SET_EMPTY;

	region_set_add_range(&all, 0, context_regions(context));
	slot_add_rebuild(context->slot, is_new ? &all : slot_marks(context->slot));
	region_set_fini(&all);
}

bool rebuild_work_schedule(struct rebuild_work *work, const struct context *context)
{
	const struct superblock *superblock = &context->superblock;
	node_id_t proposer = generation_node(superblock->generation);
	bool is_new = rules_is_new_disk(context, &superblock->proposal);
	bool may_leave = proposer != context->node && keeps_its_resync_bitmap(context, proposer);
	/*
	 * True if the joining leg, a failed or new one, joins two or more legs that are in sync. Its rebuild
	 * then copies only to the joining leg. So this node may leave only the regions of that rebuild to the
	 * node that has proposed the change. It must keep its other resync bits, because they stand for
	 * copies between the legs in sync.
	 */
	bool is_further = context_is_redundant(context) &&
			  superblock->legs[superblock->proposal.leg].state == LEG_OUT;
	struct slot *slot = context->slot;

	slot_resume_retained(slot);
	if (is_new && may_leave) {
		if (!rules_has_voted(context, proposer))
			return false;
		slot_drop_resync(slot, is_further ? slot_rebuild_only(slot) : slot_resync_bits(slot));
		return true;
	}
	if (is_further) {
		schedule_for_joining_leg(context, is_new);
		return true;
	}
	if (is_new)
		slot_resync_all(slot, context_regions(context));
	slot_add_resync(slot, slot_marks(slot));
	/*
	 * While the superblock has the old version 1, the proposing node may run release 0.7, which does not
	 * take over the other nodes' resync bits. So no node may drop any.
	 */
	if (!context_is_converted(context))
		return true;
	if (proposer == context->node)
		take_work_of_members(context);
	return !may_leave || region_set_is_empty(slot_resync_bits(slot)) ||
	       (rules_has_voted(context, proposer) && leave_work_to(work, context, proposer));
}
