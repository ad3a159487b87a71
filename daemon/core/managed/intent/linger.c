/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/intent/linger.h"

#include "common/invariant.h"
#include "daemon/core/backoff.h"
#include "daemon/core/managed/metadata/cleared.h"
#include "daemon/core/managed/metadata/disk_io.h"
#include "daemon/core/managed/metadata/disks.h"
#include "daemon/core/managed/metadata/nodes.h"
#include "daemon/core/timers.h"

#define ASSUMED_BYTES_PER_S (UINT64_C(256) << 20)

enum clearing_state { CLEARING_IDLE, CLEARING_FLUSHING, CLEARING_CONFIRMING };

static const struct machine_state STATES[] = {
    [CLEARING_IDLE] = {"idle", TO(CLEARING_FLUSHING)},
    [CLEARING_FLUSHING] = {"flushing", TO(CLEARING_CONFIRMING) | TO(CLEARING_IDLE)},
    [CLEARING_CONFIRMING] = {"checking that this node was not declared dead", TO(CLEARING_IDLE)},
};

void linger_init(struct linger *linger, const struct context *context, const struct active *active,
		 struct yield *yield, struct extents *extents)
{
	linger->context = context;
	linger->active = active;
	linger->yield = yield;
	linger->extents = extents;
	linger->resync_bytes_per_s = ASSUMED_BYTES_PER_S;
	linger->state.states = STATES;
}

void linger_fini(struct linger *linger)
{
	region_set_fini(&linger->checked);
	aging_set_fini(&linger->idle);
	region_set_fini(&linger->expired);
	region_set_fini(&linger->clearing);
}

/* --- lingering regions --- */

void linger_begin(struct linger *linger, region_t region)
{
	if (extents_touch(linger->extents, region))
		return;
	if (region_set_add(&linger->idle.current, region) && linger->recent_count < UINT64_MAX)
		linger->recent_count++;
}

void linger_begin_all(struct linger *linger, struct region_set *regions)
{
	extents_adopt(linger->extents, regions);
	region_set_union_with(&linger->idle.current, regions);
	region_set_clear(regions);
	if (linger->recent_count != UINT64_MAX)
		linger->recent_count = region_set_count(&linger->idle.current);
}

void linger_expire(struct linger *linger, const struct region_set *regions)
{
	region_set_union_with(&linger->expired, regions);
}

void linger_end(struct linger *linger, region_t region)
{
	region_set_remove(&linger->clearing, region);
}

static void remove_window(struct region_set *regions, struct window window)
{
	region_set_remove_range(regions, window.first, window_limit(window));
}

/*
 * Remove from `regions` the ranges that any node has locked for a copy, or in which it has asked for marks to
 * be cleared, so that no new mark blocks that copy.
 */
static void remove_resync_windows(const struct context *context, struct region_set *regions)
{
	remove_window(regions, slot_header(context->slot)->lock);
	NODE_FOREACH (node, nodes_using(context)) {
		const struct report *report = context_report(context, node);

		remove_window(regions, report->record.lock);
		remove_window(regions, report->record.wanted);
	}
}

void linger_widen(struct linger *linger, struct window span, struct region_set *marked)
{
	struct region_set regions = window_regions(span);

	remove_resync_windows(linger->context, &regions);
	for (uint64_t first = 0, end = 0; region_set_next_run(&regions, end, &first, &end);)
		slot_mark_all(linger->context->slot,
			      (struct window){.first = (region_t)first, .count = (uint32_t)(end - first)});
	region_set_subtract(&linger->clearing, &regions);
	remove_window(&linger->idle.current, span);
	remove_window(&linger->idle.previous, span);
	extents_add(linger->extents, span);
	region_set_union_with(marked, &regions);
	region_set_fini(&regions);
}

void linger_add_written(const struct linger *linger, struct region_set *regions)
{
	active_add_logged(linger->active, regions);
	aging_set_collect(&linger->idle, regions);
}

void linger_set_all_checked(struct linger *linger, struct window window)
{
	region_set_add_range(&linger->checked, window.first, window_limit(window));
}

void linger_set_checked(struct linger *linger, region_t region)
{
	region_set_add(&linger->checked, region);
}

bool linger_is_checked(const struct linger *linger, region_t region)
{
	return region_set_contains(&linger->checked, region);
}

/*
 * An extent in use is normally added as a whole. But its runs of regions whose marks are due to be cleared
 * (`expired`) are left out, unless `regions` shows new writes in the run. Such writes occur when only one leg
 * is left: no mark is cleared then, so regions stay in `expired`, and can be written again without a new
 * mark.
 */
void linger_select_routable(const struct linger *linger, struct region_set *regions)
{
	struct region_set used = REGION_SET_EMPTY;

	extents_add_used(linger->extents, &used);
	for (uint64_t first = 0, end = 0; region_set_next_run(&linger->expired, end, &first, &end);)
		if (region_set_count_range(regions, first, end) == 0)
			region_set_remove_range(&used, first, end);
	region_set_union_with(regions, &used);
	region_set_fini(&used);
	region_set_intersect(regions, &linger->checked);
	region_set_subtract(regions, &linger->clearing);
	INVARIANT(region_set_is_subset(regions, &linger->checked) &&
		  !region_set_meets(regions, &linger->clearing));
}

void linger_restart(struct linger *linger)
{
	extents_forget(linger->extents);
	region_set_clear(&linger->checked);
	region_set_clear(&linger->idle.current);
	region_set_copy(&linger->idle.previous, slot_marks(linger->context->slot));
	linger->recent_count = UINT64_MAX; /* over the limit, so that `idle.previous` is cleared at once */
}

void linger_set_resync_speed(struct linger *linger, uint64_t bytes_per_s)
{
	linger->resync_bytes_per_s = bytes_per_s;
}

/*
 * Idle regions that are still marked are kept in two sets, the newer `idle.current` and the older
 * `idle.previous`. Returns how many regions each set may hold. Unless --linger-regions sets the number, it is
 * what can be resynced in half of CRASH_RESYNC_S.
 */
static uint64_t generation_limit(const struct linger *linger)
{
	const struct context *context = linger->context;
	uint64_t limit = context->host->config.linger_regions;

	return limit != 0
		   ? limit
		   : linger->resync_bytes_per_s * CRASH_RESYNC_S / 2 / context->superblock.region_bytes;
}

static bool is_over_limit(const struct linger *linger)
{
	return linger->recent_count > generation_limit(linger);
}

static bool generation_is_old(const struct linger *linger)
{
	return !aging_set_is_empty(&linger->idle) &&
	       context_is_due(linger->context, linger->idle.begun_ns + LINGER_NS);
}

bool linger_is_due(const struct linger *linger)
{
	return yield_is_owed(linger->yield) || is_over_limit(linger);
}

/* --- clearing --- */

bool linger_needs_resync(const struct linger *linger)
{
	const struct context *context = linger->context;

	return (superblock_failed(&context->superblock) != 0 && !context_retains_bits(context)) ||
	       standing_self_is_declared_dead(context);
}

bool linger_is_idle(const struct linger *linger)
{
	return linger->state.now == CLEARING_IDLE;
}

static bool may_clear(const struct linger *linger)
{
	const struct context *context = linger->context;
	const struct slot *slot = context->slot;

	return phase_has(context, TRAIT_CLEARING_MARKS) && disks_read_handle(context) != 0 &&
	       !context->superblock.proposal.wanted && slot_resync_is_durable(slot) &&
	       (!linger_needs_resync(linger) ||
		region_set_is_subset(slot_marks(slot), slot_resync_bits(slot)));
}

/*
 * Choose the marks to clear. At deactivation these are all marks. Otherwise they are those that a resync or
 * verify has asked for, those in `expired`, and those of extents that are no longer in use. If there are none
 * of these, the older idle marks (`idle.previous`) are chosen once they are old or too many idle regions are
 * marked. The mark of a region that the kernel may write to is never chosen.
 */
static void choose_regions(struct linger *linger)
{
	struct region_set active = REGION_SET_EMPTY;

	if (!context_is_active(linger->context))
		region_set_copy(&linger->clearing, slot_marks(linger->context->slot));
	extents_take_due(linger->extents, &linger->clearing);
	region_set_union_with(&linger->clearing, &linger->expired);
	region_set_clear(&linger->expired);
	region_set_intersect(&linger->clearing, slot_marks(linger->context->slot));
	yield_add_marks(linger->yield, &linger->clearing);
	if (region_set_is_empty(&linger->clearing) && (is_over_limit(linger) || generation_is_old(linger))) {
		aging_set_retire(&linger->idle, linger->context->host->now_ns, &linger->clearing);
		/*
		 * The number of idle regions that stay marked is limited (generation_limit()), to keep the
		 * resync after a crash short. But after a daemon restart, all marks of the previous daemon
		 * become idle at once, as single regions rather than extents. If they exceed twice that
		 * limit, make the next pass clear them, without waiting for further regions to become idle.
		 */
		linger->recent_count = linger->context->inherited &&
					       region_set_count(&linger->idle.previous) >
						   2 * generation_limit(linger)
					   ? UINT64_MAX
					   : 0;
	}
	if (region_set_is_empty(&linger->clearing))
		return;
	active_among(linger->active, &linger->clearing, &active);
	region_set_subtract(&linger->clearing, &active);
	region_set_fini(&active);
}

static bool clearing_begin(struct linger *linger)
{
	if (!may_clear(linger) || !context_is_due(linger->context, linger->retry_ns))
		return false;
	choose_regions(linger);
	if (region_set_is_empty(&linger->clearing))
		return false;
	if (context_retains_bits(linger->context))
		slot_retain(linger->context->slot, &linger->clearing);
	INVARIANT(!region_set_is_empty(&linger->clearing) &&
		  linger->context->host->now_ns >= linger->retry_ns);
	INVARIANT(phase_has(linger->context, TRAIT_CLEARING_MARKS) &&
		  !linger->context->superblock.proposal.wanted);
	disk_io_flush(linger->context, FOR_CLEARING_FLUSH, superblock_members(&linger->context->superblock));
	machine_move(&linger->state, CLEARING_FLUSHING);
	return true;
}

static void clearing_abort(struct linger *linger)
{
	region_set_union_with(&linger->idle.current, &linger->clearing);
	linger->recent_count = region_set_count(&linger->idle.current);
	region_set_clear(&linger->clearing);
	machine_move(&linger->state, CLEARING_IDLE);
}

void linger_flushed(struct linger *linger, bool success)
{
	if (success) {
		linger->failing_since_ns = 0;
		linger->ticket = peers_ask(linger->context->peers);
		machine_move(&linger->state, CLEARING_CONFIRMING);
		return;
	}
	/*
	 * The flush has failed, so keep the marks, although their regions are in the resync bitmap by now.
	 * Another node may resync them, and its flush does not cover this node's writes (hazard B7, write
	 * caches).
	 */
	clearing_abort(linger);
	linger->retry_ns = backoff_retry_ns(&linger->failing_since_ns, linger->context->host->now_ns);
}

/*
 * Check the third safety rule of protocol/DATA-PATH: a mark is cleared only after a flush of the legs. If a
 * leg has failed or this node was declared dead, the resync bitmap must also have the region.
 */
static void check_clearing(const struct linger *linger)
{
	const struct context *context = linger->context;
	const struct superblock *superblock = &context->superblock;

	assert(linger->state.now == CLEARING_CONFIRMING && !disk_io_is_flushing(context));
	INVARIANT(peers_answered(context->peers, linger->ticket));
	INVARIANT(phase_has(context, TRAIT_CLEARING_MARKS) && !superblock->proposal.wanted);
	INVARIANT(IMPLIES(superblock_failed(superblock) != 0, slot_covers(context->slot, &linger->clearing)));
	INVARIANT(IMPLIES(standing_self_is_declared_dead(context),
			  region_set_is_subset(&linger->clearing, slot_resync_bits(context->slot))));
}

static bool clearing_finish(struct linger *linger)
{
	const struct context *context = linger->context;

	if (!peers_answered(context->peers, linger->ticket) || disk_io_is_flushing(context))
		return false;
	if (context_retains_bits(context)) {
		slot_retain(context->slot, &linger->clearing);
		if (disks_all_work(context) && !context->superblock.proposal.wanted &&
		    !slot_resync_is_durable(context->slot))
			return false;
	}
	if (!may_clear(linger)) {
		clearing_abort(linger);
		return true;
	}
	check_clearing(linger);
	machine_move(&linger->state, CLEARING_IDLE);
	slot_unmark(context->slot, &linger->clearing);
	cleared_add(context, &linger->clearing);
	region_set_subtract(&linger->checked, &linger->clearing);
	region_set_subtract(&linger->idle.current, &linger->clearing);
	if (linger->recent_count != UINT64_MAX)
		linger->recent_count = region_set_count(&linger->idle.current);
	region_set_subtract(&linger->idle.previous, &linger->clearing);
	yield_cleared(linger->yield, &linger->clearing);
	cleared_check_added(context, &linger->clearing);
	INVARIANT(!region_set_meets(&linger->clearing, &linger->idle.current) &&
		  !region_set_meets(&linger->clearing, &linger->idle.previous));
	region_set_clear(&linger->clearing);
	return true;
}

bool linger_advance(struct linger *linger)
{
	/*
	 * If the ranges in which nodes ask for marks to be cleared have changed, have the core's step
	 * repeated before anything is cleared. The code that defers writes and the code that lets writes
	 * bypass the daemon depend on those ranges, and have already run in this step.
	 */
	if (yield_update(linger->yield))
		return true;
	switch (linger->state.now) {
	case CLEARING_IDLE: return clearing_begin(linger);
	case CLEARING_CONFIRMING: return clearing_finish(linger);
	default: return false;
	}
}

/* --- invariants --- */

void linger_check_invariants(const struct linger *linger)
{
	const struct context *context = linger->context;

	INVARIANT((linger->state.now == CLEARING_FLUSHING) ==
		  disk_io_is_pending(context, FOR_CLEARING_FLUSH, ALL_LEGS));
	INVARIANT(IMPLIES(linger->state.now == CLEARING_IDLE, region_set_is_empty(&linger->clearing)));
	INVARIANT(region_set_is_subset(&linger->checked, slot_marks(context->slot)));
	active_check_invariants(linger->active, slot_marks(context->slot), &linger->clearing);
}

void linger_check_waits(const struct linger *linger)
{
	const struct context *context = linger->context;

	if (linger->state.now == CLEARING_CONFIRMING)
		INVARIANT(peers_are_awaited(context->peers) || disk_io_is_flushing(context) ||
			  (context_retains_bits(context) && !slot_resync_is_durable(context->slot) &&
			   disks_all_work(context) && !context->superblock.proposal.wanted));
}
