/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/resync/resync.h"

#include "daemon/core/managed/metadata/cleared.h"
#include "daemon/core/managed/metadata/disks.h"

#define FLUSH_WINDOWS 8

static leg_set_t rebuilding_legs(const struct context *context)
{
	return superblock_members(&context->superblock) & ~superblock_in_sync(&context->superblock);
}

void resync_drop_needless(struct resync *resync)
{
	const struct context *context = resync->context;

	if (rebuilding_legs(context) == 0)
		area_clean_rebuild(context->area, context_retains_bits(context));
}

bool resync_needs_flush(const struct resync *resync, bool continues)
{
	return !region_set_is_empty(&resync->context->area->copied) &&
	       (!continues || resync->unflushed_windows >= FLUSH_WINDOWS);
}

void resync_flush_begins(struct resync *resync)
{
	resync->unflushed_windows = 0;
}

/* Regions that cannot be read must not keep a verify from running. */
static bool has_work(const struct job *job)
{
	const struct resync *resync = (const struct resync *)job;
	const struct area *area = resync->context->area;

	return !region_set_is_empty(&area->copied) ||
	       (!region_set_is_empty(&area->dirt) &&
		!region_set_is_subset(&area->dirt, bad_blocks_postponed(resync->bad)));
}

static struct window choose(struct job *job)
{
	struct resync *resync = (struct resync *)job;
	const struct context *context = resync->context;
	const struct region_set *work = &context->area->dirt;
	struct region_set rest = REGION_SET_EMPTY;
	struct window window;

	if (context->host->copying.paused) {
		schedule_withdraw_yield(resync->schedule);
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
	return window;
}

static void first_pair(struct job *job, struct window window)
{
	const struct context *context = ((struct resync *)job)->context;
	bool is_rebuild_only = region_set_count_range(&context->area->rebuild_only, window.first,
						      window_limit(window)) == window.count;

	job->from = context->superblock.source;
	job->rest = is_rebuild_only ? rebuilding_legs(context)
				    : superblock_members(&context->superblock) & ~leg_bit(job->from);
	job->to = job_take_leg(job);
}

static enum job_pair next_pair(struct job *job, struct window window, const struct event *event)
{
	(void)window;
	if (job_copy_has_failed(event))
		return PAIR_FAILED;
	if (job->rest == 0)
		return PAIRS_DONE;
	job->to = job_take_leg(job);
	return PAIR_NEXT;
}

static enum job_step copied(struct job *job, struct window window, uint64_t different_bytes)
{
	struct resync *resync = (struct resync *)job;

	(void)different_bytes;
	bad_blocks_remove(resync->bad, window);
	schedule_count_window(resync->schedule, window);
	area_note_copied(resync->context->area);
	resync->unflushed_windows++;
	schedule_skip(resync->schedule, window);
	return JOB_UNLOCK;
}

static void failed(struct job *job, struct window window, const struct event *event)
{
	read_repair_source_copy_failed(((struct resync *)job)->repair, window, job->to, event);
}

/* If another node has recovered these regions meanwhile, it only copies them once more. */
static bool finish(struct job *job, struct window window)
{
	const struct context *context = ((struct resync *)job)->context;

	(void)window;
	if (disks_flush_any_is_pending(context))
		return false;
	cleared_add(context, &context->area->copied);
	area_clean_copied(context->area, context_retains_bits(context));
	return true;
}

void resync_job_init(struct resync *resync, const struct context *context, struct schedule *schedule,
		     struct bad_blocks *bad, struct read_repair *repair)
{
	resync->job = (struct job){.kind = COPY_ALL,
				   .has_work = has_work,
				   .choose = choose,
				   .first_pair = first_pair,
				   .next_pair = next_pair,
				   .copied = copied,
				   .failed = failed,
				   .finish = finish};
	resync->context = context;
	resync->schedule = schedule;
	resync->bad = bad;
	resync->repair = repair;
}
