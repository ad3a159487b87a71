/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/resync/resync.h"

#include "common/invariant.h"
#include "daemon/core/managed/metadata/cleared.h"
#include "daemon/core/managed/metadata/disk_io.h"
#include "protocol/disk/ranking.h"

#define FLUSH_WINDOWS 8

void resync_drop_needless(struct resync *resync)
{
	const struct context *context = resync->context;

	if (superblock_rebuilding(&context->superblock) == 0)
		slot_clean_rebuild(context->slot, context_retains_bits(context));
}

bool resync_needs_flush(const struct resync *resync, bool continues)
{
	return !region_set_is_empty(slot_copied(resync->context->slot)) &&
	       (!continues || resync->unflushed_windows >= FLUSH_WINDOWS);
}

void resync_flush_begins(struct resync *resync)
{
	resync->unflushed_windows = 0;
	schedule_start_clock(resync->schedule);
}

/*
 * Regions that are postponed because no leg can read them do not count as work. Otherwise they would keep a
 * verify from running.
 */
static bool has_work(const struct job *job)
{
	const struct resync *resync = (const struct resync *)job;
	const struct slot *slot = resync->context->slot;

	return !region_set_is_empty(slot_copied(slot)) ||
	       (!region_set_is_empty(slot_resync_bits(slot)) &&
		!region_set_is_subset(slot_resync_bits(slot), bad_blocks_postponed(resync->bad)));
}

/*
 * Shorten the window so that either all or none of its regions are needed only by rebuilding legs, because
 * all regions of a window are copied to the same targets.
 */
static struct window cut_where_targets_change(const struct slot *slot, struct window window)
{
	uint64_t first, end;

	if (region_set_next_run_below(slot_rebuild_only(slot), window.first, window_limit(window), &first,
				      &end))
		window.count = (uint32_t)((first > window.first ? first : end) - window.first);
	return window;
}

/*
 * True if the window (run of regions) need be copied only to the rebuilding legs. All its regions were alike
 * in that respect when it was chosen, so one such region decides. If the legs in sync have come to need a
 * region since the window was locked, slot_note_copied() has the window copied again.
 */
static bool is_rebuild_only(const struct context *context, struct window window)
{
	return window_meets(window, slot_rebuild_only(context->slot));
}

/*
 * True if a rebuild should take each block from the majority of three legs in sync, not from the source. The
 * source may have a wrong block that no comparison has found yet. A plain copy would duplicate it, and a
 * later comparison could then prefer the two wrong copies to the sound ones.
 */
static bool takes_vote(const struct context *context, struct window window)
{
	return is_rebuild_only(context, window) &&
	       leg_set_count(superblock_in_sync(&context->superblock)) > 2;
}

/*
 * True if each block of the window must be taken from whichever leg in sync has the best copy (a merge),
 * instead of being copied from the source. Besides windows with known bad blocks, that applies if a target
 * leg is in sync and may have the only good copy of some block. A plain copy would fail that leg if one of
 * its bad sectors refused the write.
 */
static bool must_merge(const struct resync *resync, struct window window)
{
	const struct context *context = resync->context;
	const struct superblock *superblock = &context->superblock;

	if (known_flaws_meet(resync->flaws, window) || takes_vote(context, window))
		return true;
	if (bad_blocks_meet(resync->bad, window))
		return context_is_redundant(context) || bad_blocks_any_is_accepted(resync->bad);
	return !is_rebuild_only(context, window) &&
	       ranking_are_needed(superblock, leg_set_except(superblock->source));
}

static void check_window(const struct resync *resync, struct window window)
{
	const struct context *context = resync->context;
	uint64_t rebuild_only = region_set_count_range(slot_rebuild_only(context->slot), window.first,
						       window_limit(window));

	INVARIANT(!context->host->copying.paused && !window_meets(window, bad_blocks_postponed(resync->bad)));
	INVARIANT(rebuild_only == 0 ||
		  (rebuild_only == window.count && superblock_rebuilding(&context->superblock) != 0));
	INVARIANT(resync->job.merges || !known_flaws_meet(resync->flaws, window));
}

static struct window choose(struct job *job)
{
	struct resync *resync = (struct resync *)job;
	const struct context *context = resync->context;
	const struct region_set *work = slot_resync_bits(context->slot);
	struct region_set rest = REGION_SET_EMPTY;
	struct window window;

	if (context->host->copying.paused) {
		schedule_stop(resync->schedule);
		return (struct window){0};
	}
	if (!region_set_is_empty(bad_blocks_postponed(resync->bad))) {
		region_set_copy(&rest, work);
		region_set_subtract(&rest, bad_blocks_postponed(resync->bad));
		work = &rest;
	}
	window = schedule_choose(resync->schedule, work, schedule_cursor(resync->schedule),
				 schedule_window_regions(resync->schedule));
	region_set_fini(&rest);
	window = cut_where_targets_change(context->slot, window);
	job->merges = must_merge(resync, window);
	if (invariants_are_checked())
		check_window(resync, window);
	return window;
}

static leg_set_t targets(const struct job *job, struct window window)
{
	const struct context *context = ((const struct resync *)job)->context;

	return is_rebuild_only(context, window) ? superblock_rebuilding(&context->superblock)
						: superblock_members(&context->superblock);
}

static bool copied(struct job *job, struct window window)
{
	struct resync *resync = (struct resync *)job;

	schedule_count_window(resync->schedule, window);
	slot_note_copied(resync->context->slot);
	resync->unflushed_windows++;
	schedule_skip(resync->schedule, window);
	return false;
}

static void needs_merge(struct job *job, struct window window, uint64_t unreadable_bytes)
{
	struct resync *resync = (struct resync *)job;

	if (context_is_redundant(resync->context))
		bad_blocks_add(resync->bad, window);
	else
		bad_blocks_add_lost(resync->bad, window, unreadable_bytes);
}

static void plan(const struct job *job, struct window window, struct merge_plan *merge)
{
	const struct resync *resync = (const struct resync *)job;
	const struct context *context = resync->context;

	merge->targets = targets(job, window);
	merge->votes = takes_vote(context, window);
	merge->accepted = *bad_blocks_accepted(resync->bad);
	/*
	 * Read only the source while some node's kernel is reconnecting its log to the daemon. That kernel
	 * may have written to the source alone (hazard K2).
	 */
	if (peers_reconnect_open(context->peers))
		merge->inputs = leg_bit(context->superblock.source);
}

static void merged(struct job *job, struct window window, const struct merge_result *result)
{
	struct resync *resync = (struct resync *)job;

	if (result->lost_bytes == 0)
		(void)copied(job, window);
	resync_flush_begins(resync);
}

/*
 * Clear the resync bits of the regions that were copied and flushed. It does no harm if another node has
 * meanwhile declared this one dead and taken over its bitmaps, because that node only copies those regions
 * once more.
 */
static void finish(struct job *job, struct window window)
{
	const struct context *context = ((struct resync *)job)->context;

	assert(!disk_io_is_flushing(context));
	INVARIANT(((struct resync *)job)->unflushed_windows == 0);
	(void)window;
	cleared_add(context, slot_copied(context->slot));
	cleared_check_added(context, slot_copied(context->slot));
	slot_clean_copied(context->slot, context_retains_bits(context));
}

struct job *resync_job_init(struct resync *resync, const struct context *context, struct schedule *schedule,
			    struct bad_blocks *bad, const struct known_flaws *flaws)
{
	resync->job = (struct job){.clears_bits = true,
				   .kind = COPY_ALL,
				   .has_work = has_work,
				   .choose = choose,
				   .targets = targets,
				   .copied = copied,
				   .needs_merge = needs_merge,
				   .plan = plan,
				   .merged = merged,
				   .finish = finish};
	resync->context = context;
	resync->schedule = schedule;
	resync->bad = bad;
	resync->flaws = flaws;
	return &resync->job;
}
