/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/resync/verify.h"

#include <syslog.h>

void verify_start(struct verify *verify, bool repair)
{
	verify->progress = (struct verify_progress){.running = true};
	region_set_clear(&verify->differences);
	region_set_clear(&verify->unreadable);
	verify->awaits_repair = false;
	verify->repair = repair;
	verify->is_held = false;
	verify->single_until = 0;
}

bool verify_hold(struct verify *verify, bool is_held)
{
	bool changes = verify->is_held != is_held;

	verify->is_held = is_held;
	return changes;
}

void verify_stop(struct verify *verify)
{
	verify->progress.running = false;
}

const struct region_set *verify_differences(const struct verify *verify)
{
	return &verify->differences;
}

const struct verify_progress *verify_progress(const struct verify *verify)
{
	return &verify->progress;
}

const struct region_set *verify_unreadable(const struct verify *verify)
{
	return &verify->unreadable;
}

struct verify_findings *verify_findings(struct verify *verify)
{
	return &verify->findings;
}

/* --- the job --- */

static bool has_work(const struct job *job)
{
	const struct verify *verify = (const struct verify *)job;

	return verify->progress.running && !verify->is_held && context_is_redundant(verify->context);
}

/* The windows follow each other without a gap, so one number is the progress. */
static struct window choose(struct job *job)
{
	struct verify *verify = (struct verify *)job;
	uint64_t first = verify->progress.verified_regions;
	uint32_t max_regions = first < verify->single_until ? 1 : context_window_regions(verify->context);
	struct region_set next = REGION_SET_EMPTY;
	struct window window;

	region_set_add_range(&next, first, first + max_regions);
	region_set_truncate(&next, context_regions(verify->context));
	window = schedule_choose(verify->schedule, &next, (region_t)first, max_regions);
	region_set_fini(&next);
	if (window.first != first)
		window.count = 0;
	return window;
}

/* A run may have been stopped, or replaced by another, while a window was in flight. */
static bool is_next(const struct verify *verify, struct window window)
{
	return verify->progress.running && window.first == verify->progress.verified_regions;
}

static void begin_group(struct verify *verify, unsigned leg, leg_set_t legs)
{
	verify->job.from = leg;
	verify->job.rest = legs & ~leg_bit(leg);
	verify->job.to = job_take_leg(&verify->job);
	verify->equal = leg_bit(leg);
	verify->unequal = 0;
}

static void first_pair(struct job *job, struct window window)
{
	struct verify *verify = (struct verify *)job;
	const struct superblock *superblock = &verify->context->superblock;

	(void)window;
	verify->largest = 0;
	begin_group(verify, superblock->source, superblock_in_sync(superblock));
}

/* Each leg is compared with the source. In a single region, those that differ from it are then compared with each other. */
static enum job_pair next_pair(struct job *job, struct window window, const struct event *event)
{
	struct verify *verify = (struct verify *)job;
	bool differs = job_copy_has_failed(event) || event->io.different_bytes > 0;

	if (job_copy_has_failed(event) && verify->largest == 0)
		return PAIR_FAILED;
	*(differs ? &verify->unequal : &verify->equal) |= leg_bit(job->to);
	if (differs && window.count > 1)
		return PAIRS_DONE;
	if (job->rest != 0) {
		job->to = job_take_leg(job);
		return PAIR_NEXT;
	}
	if (leg_set_count(verify->equal) >= leg_set_count(verify->largest)) {
		verify->is_tied = leg_set_count(verify->equal) == leg_set_count(verify->largest);
		verify->largest = verify->equal;
	}
	if (leg_set_count(verify->unequal) < 2)
		return PAIRS_DONE;
	begin_group(verify, leg_set_first(verify->unequal), verify->unequal);
	return PAIR_NEXT;
}

/* Returns the legs that differ from the majority in the region that was compared last. */
static leg_set_t count_odd_legs(struct verify *verify, bool is_counted)
{
	leg_set_t odd = superblock_in_sync(&verify->context->superblock) & ~verify->largest;

	if (verify->is_tied || leg_set_count(verify->largest) < 2)
		return 0;
	for (unsigned leg = 0; leg < LEGS && !is_counted; leg++)
		verify->progress.odd_regions[leg] += leg_set_has(odd, leg);
	return odd;
}

static enum job_step compared(struct job *job, struct window window, uint64_t different_bytes)
{
	struct verify *verify = (struct verify *)job;
	leg_set_t odd = 0;

	bad_blocks_remove(verify->bad, window);
	schedule_limit_rate(verify->schedule, window);
	if (!is_next(verify, window))
		return JOB_UNLOCK;
	if (different_bytes > 0 && window.count > 1) {
		verify->single_until = window_limit(window);
		return JOB_UNLOCK;
	}
	if (different_bytes > 0)
		odd = count_odd_legs(verify, !region_set_add(&verify->differences, window.first));
	verify->progress.different_regions = region_set_count(&verify->differences);
	findings_update(&verify->findings.different, window, different_bytes > 0);
	findings_update(&verify->findings.unreadable, window, false);
	/* A resync copies from the source, and would overwrite the majority. */
	if (verify->repair && different_bytes > 0 && !leg_set_has(odd, verify->context->superblock.source)) {
		struct region_set different = window_regions(window);

		area_add_dirt(verify->context->area, &different);
		region_set_fini(&different);
	}
	return JOB_CONFIRM;
}

static bool finish(struct job *job, struct window window)
{
	struct verify *verify = (struct verify *)job;
	const struct context *context = verify->context;
	unsigned long long different = verify->progress.different_regions, regions = context_regions(context);

	if (!is_next(verify, window))
		return true;
	verify->awaits_repair = false;
	verify->progress.verified_regions = window_limit(window);
	if (verify->progress.verified_regions < regions)
		return true;
	verify->progress.running = false;
	findings_complete(&verify->findings.different);
	findings_complete(&verify->findings.unreadable);
	log_mirror(context, different == 0 ? LOG_NOTICE : LOG_WARNING,
		   "the legs were compared: %llu regions are different%s", different,
		   different > 0 && verify->repair &&
			   verify->progress.odd_regions[context->superblock.source] == 0
		       ? ", and are being resynced"
		       : "");
	if (verify->progress.unreadable_regions > 0)
		log_mirror(context, LOG_ERR, "%llu regions were not compared, because no leg can read them",
			   (unsigned long long)verify->progress.unreadable_regions);
	return true;
}

static void skip_unreadable(struct verify *verify, struct window window, uint64_t offset_bytes)
{
	if (verify->progress.unreadable_regions == 0)
		verify->progress.unreadable_bytes = offset_bytes;
	(void)region_set_add(&verify->unreadable, window.first);
	verify->progress.unreadable_regions = region_set_count(&verify->unreadable);
	findings_update(&verify->findings.unreadable, window, true);
	schedule_limit_rate(verify->schedule, window);
	(void)finish(&verify->job, window);
}

/* A read error is narrowed down to one region, which gets one read repair. */
static void failed(struct job *job, struct window window, const struct event *event)
{
	struct verify *verify = (struct verify *)job;
	bool is_read_error = event->io.errors[1] == 0 && is_next(verify, window);
	uint64_t offset_bytes;

	if (is_read_error && window.count > 1) {
		verify->single_until = window_limit(window);
	} else if (is_read_error && verify->awaits_repair &&
		   read_repair_has_failed(verify->read_repair, window.first, &offset_bytes)) {
		skip_unreadable(verify, window, offset_bytes);
	} else {
		verify->awaits_repair = is_read_error;
		read_repair_source_copy_failed(verify->read_repair, window, job->to, event);
	}
}

void verify_init(struct verify *verify, const struct context *context, struct schedule *schedule,
		 struct bad_blocks *bad, struct read_repair *read_repair)
{
	verify->job = (struct job){.kind = COPY_COMPARE,
				   .has_work = has_work,
				   .choose = choose,
				   .first_pair = first_pair,
				   .next_pair = next_pair,
				   .copied = compared,
				   .failed = failed,
				   .finish = finish};
	verify->context = context;
	verify->schedule = schedule;
	verify->bad = bad;
	verify->read_repair = read_repair;
}

void verify_fini(struct verify *verify)
{
	region_set_fini(&verify->differences);
	region_set_fini(&verify->unreadable);
	findings_fini(&verify->findings.different);
	findings_fini(&verify->findings.unreadable);
}
