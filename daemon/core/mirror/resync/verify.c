/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/mirror/resync/verify.h"

#include <stdlib.h>
#include <syslog.h>

#include "common/memory.h"
#include "daemon/core/mirror/metadata/regions.h"

struct verify {
	struct job job;
	const struct context *context;
	struct schedule *schedule;
	struct bad_blocks *bad;
	struct read_repair *read_repair;

	struct verify_progress progress;
	struct region_set differences;
	bool repair, is_held;
	uint64_t single_until; /* regions before this one are compared one by one, to count the differences */

	uint64_t mismatched_regions; /* of these disks; kept until a later run is complete */
	struct uuid mismatched_disks[LEGS];
};

void verify_start(struct verify *verify, bool repair)
{
	verify->progress = (struct verify_progress){.running = true};
	region_set_clear(&verify->differences);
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

void verify_set_mismatches(struct verify *verify, uint64_t regions)
{
	verify->mismatched_regions = regions;
	for (unsigned leg = 0; leg < LEGS; leg++)
		verify->mismatched_disks[leg] = verify->context->label.legs[leg].disk;
}

uint64_t verify_mismatched_regions(const struct verify *verify)
{
	for (unsigned leg = 0; leg < LEGS; leg++)
		if (!uuid_equal(&verify->mismatched_disks[leg], &verify->context->label.legs[leg].disk))
			return 0;
	return verify->mismatched_regions;
}

/* --- the job --- */

static bool has_work(const struct job *job)
{
	const struct verify *verify = (const struct verify *)job;

	return verify->progress.running && !verify->is_held && context_legs_are_in_sync(verify->context);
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

static enum job_step compared(struct job *job, struct window window, uint64_t different_bytes)
{
	struct verify *verify = (struct verify *)job;

	bad_blocks_remove(verify->bad, window);
	schedule_limit_rate(verify->schedule, window);
	if (!is_next(verify, window))
		return JOB_UNLOCK;
	if (different_bytes > 0 && window.count > 1) {
		verify->single_until = window_limit(window);
		return JOB_UNLOCK;
	}
	if (different_bytes > 0)
		(void)region_set_add(&verify->differences, window.first);
	verify->progress.different_regions = region_set_count(&verify->differences);
	if (!verify->repair && verify->progress.different_regions > verify_mismatched_regions(verify))
		verify_set_mismatches(verify, verify->progress.different_regions);
	if (verify->repair && different_bytes > 0) {
		struct region_set different = window_regions(window);

		area_add_dirt(verify->context->area, &different);
		region_set_fini(&different);
	}
	return JOB_CONFIRM;
}

static void failed(struct job *job, struct window window, const struct event *event)
{
	read_repair_source_copy_failed(((struct verify *)job)->read_repair, window, event);
}

static bool finish(struct job *job, struct window window)
{
	struct verify *verify = (struct verify *)job;
	const struct context *context = verify->context;
	unsigned long long different = verify->progress.different_regions, regions = context_regions(context);

	if (!is_next(verify, window))
		return true;
	verify->progress.verified_regions = window_limit(window);
	if (verify->progress.verified_regions < regions)
		return true;
	verify->progress.running = false;
	verify_set_mismatches(verify, verify->repair ? 0 : different);
	log_mirror(context, different == 0 ? LOG_NOTICE : LOG_WARNING,
		   "the legs were compared: %llu regions are different%s", different,
		   different > 0 && verify->repair ? ", and are being resynced" : "");
	return true;
}

struct verify *verify_new(const struct context *context, struct schedule *schedule, struct bad_blocks *bad,
			  struct read_repair *read_repair)
{
	struct verify *verify = memory_new(sizeof(*verify));

	verify->job = (struct job){.kind = COPY_COMPARE,
				   .has_work = has_work,
				   .choose = choose,
				   .copied = compared,
				   .failed = failed,
				   .finish = finish};
	verify->context = context;
	verify->schedule = schedule;
	verify->bad = bad;
	verify->read_repair = read_repair;
	return verify;
}

void verify_free(struct verify *verify)
{
	region_set_fini(&verify->differences);
	free(verify);
}

struct job *verify_job(struct verify *verify)
{
	return &verify->job;
}
