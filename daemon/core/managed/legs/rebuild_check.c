/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/legs/rebuild_check.h"

#include "common/invariant.h"
#include "daemon/core/backoff.h"
#include "daemon/core/managed/legs/rules.h"
#include "daemon/core/managed/metadata/disks.h"
#include "daemon/core/managed/metadata/nodes.h"
#include "daemon/core/timers.h"

enum check_state { CHECK_IDLE, CHECK_READING_HEADERS, CHECK_READING_BITMAPS };

/*
 * The check for regions left to resync reads the slot headers before the bitmaps, so that it misses none that
 * a node takes over from a dead node's slot meanwhile. Either the headers still show the dead node's slot in
 * use, or the bitmaps show the regions in their new slot.
 */
static const struct machine_state STATES[] = {
    [CHECK_IDLE] = {"idle", TO(CHECK_READING_HEADERS)},
    [CHECK_READING_HEADERS] = {"reading the slot headers", TO(CHECK_IDLE) | TO(CHECK_READING_BITMAPS)},
    [CHECK_READING_BITMAPS] = {"reading the bitmaps", TO(CHECK_IDLE)},
};

void rebuild_check_init(struct rebuild_check *check, const struct context *context)
{
	check->context = context;
	check->state.states = STATES;
}

void rebuild_check_fini(struct rebuild_check *check)
{
	bitmaps_fini(&check->bitmaps);
}

void rebuild_check_bitmaps_read(struct rebuild_check *check, const uint8_t *bytes, size_t size)
{
	bitmaps_take(&check->bitmaps, check->context->host, &check->context->superblock, bytes, size);
}

uint64_t rebuild_check_retry_ns(const struct rebuild_check *check)
{
	return check->bitmaps.retry_ns;
}

void rebuild_check_back_off(struct rebuild_check *check)
{
	check->pause_ns = backoff_double(check->pause_ns, DISRUPTION_NS, 16 * DISRUPTION_NS);
	check->next_ns = check->context->host->now_ns + check->pause_ns;
}

void rebuild_check_reset(struct rebuild_check *check)
{
	check->pause_ns = check->next_ns = 0;
}

static enum rebuild_result move(struct rebuild_check *check, enum check_state next)
{
	context_move(check->context, &check->state, "rebuild check", next);
	return REBUILD_STEPPED;
}

void rebuild_check_restart(struct rebuild_check *check)
{
	check->generation = 0;
}

static enum rebuild_result begin(struct rebuild_check *check)
{
	const struct context *context = check->context;

	if (rules_resync_is_pending(context) || !context_is_due(context, check->next_ns))
		return REBUILD_WAITING;
	check->generation = context->superblock.generation;
	check->next_ns = context->host->now_ns + RETRY_LATER_NS;
	check->ticket = peers_ask(context->peers);
	bitmaps_begin(&check->bitmaps, 1);
	return move(check, CHECK_READING_HEADERS);
}

static enum rebuild_result read_bitmaps(struct rebuild_check *check)
{
	const struct context *context = check->context;
	node_id_t node = check->bitmaps.node;

	INVARIANT(check->generation == context->superblock.generation &&
		  peers_answered(context->peers, check->ticket));
	INVARIANT(!check->bitmaps.reading && node_set_has(nodes_with_slot(context), node));
	if (!rules_slots_are_accounted_for(context))
		return move(check, CHECK_IDLE);
	/*
	 * Read the node's resync bitmap, unless a leg has failed. The bitmaps on the disks then also list the
	 * regions that the failed leg lacks, and so do not show whether a resync is pending. In that case the
	 * daemon relies on the nodes' broadcasts, and on the rule that a node votes to end a rebuild only if
	 * it has nothing left to resync.
	 */
	if (peers_bar(context->peers, node) && superblock_failed(&context->superblock) == 0) {
		if (!bitmaps_advance(&check->bitmaps, context, FOR_REBUILD_CHECK))
			return REBUILD_WAITING;
		if (!region_set_is_empty(&check->bitmaps.resync_bits))
			return move(check, CHECK_IDLE);
	}
	if (node < context->superblock.slots) {
		bitmaps_begin(&check->bitmaps, node + 1);
		return REBUILD_STEPPED;
	}
	(void)move(check, CHECK_IDLE);
	/*
	 * Check again that no node broadcasts regions to resync, because regions may have moved from a slot
	 * that was still to be read to one that was read already.
	 */
	return rules_resync_is_pending(context) ? REBUILD_WAITING : REBUILD_COMPLETE;
}

enum rebuild_result rebuild_check_advance(struct rebuild_check *check)
{
	if (check->bitmaps.reading)
		return REBUILD_WAITING;
	if (check->generation != check->context->superblock.generation)
		(void)move(check, CHECK_IDLE);
	if (check->state.now == CHECK_IDLE)
		return begin(check);
	if (!peers_answered(check->context->peers, check->ticket))
		return REBUILD_WAITING;
	(void)move(check, CHECK_READING_BITMAPS);
	return read_bitmaps(check);
}
