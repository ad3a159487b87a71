/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/resync/verify.h"

#include <syslog.h>

#include "common/invariant.h"
#include "daemon/core/managed/metadata/nodes.h"

void verify_start(struct verify *verify, bool repair)
{
	verify->progress = (struct verify_progress){.running = true};
	findings_begin(&verify->findings.different);
	findings_begin(&verify->findings.unreadable);
	region_set_clear(&verify->differences);
	region_set_clear(&verify->unreadable);
	verify->step = VERIFY_COMPARING;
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

const struct known_flaws *verify_flaws(const struct verify *verify)
{
	return verify->flaws;
}

struct verify_findings *verify_findings(struct verify *verify)
{
	return &verify->findings;
}

uint64_t verify_mismatched_regions(const struct verify *verify, uint64_t found_max)
{
	uint64_t found = findings_count(&verify->findings.different),
		 flawed = known_flaws_regions(verify->flaws);

	found = found < found_max ? found : found_max;
	return flawed > found ? flawed : found;
}

uint64_t verify_unreadable_regions(const struct verify *verify)
{
	return findings_count(&verify->findings.unreadable);
}

/*
 * Returns the highest count of different regions that this node knows: its own, the superblock's, or one that
 * another node asks the leader to record. Such a request arrives before the superblock that has the count.
 */
static uint64_t known_differences(const struct verify *verify)
{
	const struct context *context = verify->context;
	uint64_t count = findings_count(&verify->findings.different);

	NODE_FOREACH (node, nodes_using(context)) {
		uint64_t reported = context_report(context, node)->upkeep.verify.mismatched_regions;

		count = reported > count ? reported : count;
	}
	return count > context->superblock.upkeep.verify.mismatched_regions
		   ? count
		   : context->superblock.upkeep.verify.mismatched_regions;
}

bool verify_knows_difference(const struct verify *verify)
{
	return known_differences(verify) > 0;
}

/*
 * The superblock records only how many regions differ, not where. So compare that number with the number of
 * regions in which a leg is known to have unreadable or wrong blocks. If more regions differ, then no
 * majority shows the wrong leg in some of them. There are two special cases:
 * - If no leg in sync is known to differ from the majority, no difference counts as explained. The list then
 *   has only unreadable blocks, which an ordinary read may have found anywhere.
 * - If the list of bad blocks is full, its ranges have been joined, and it gives no usable number. All
 *   differences then count as explained.
 */
bool verify_source_decides(const struct verify *verify)
{
	const struct flaws *flaws = known_flaws_get(verify->flaws);

	if ((flaws_legs_with(flaws, FLAW_ODD, ALL_BYTES) &
	     superblock_in_sync(&verify->context->superblock)) == 0)
		return verify_knows_difference(verify);
	return known_differences(verify) > known_flaws_regions(verify->flaws) && flaws->count < FLAWS_MAX;
}

bool verify_runs_anywhere(const struct verify *verify)
{
	NODE_FOREACH (node, nodes_using(verify->context))
		if (context_report(verify->context, node)->upkeep.claims[TASK_VERIFY])
			return true;
	return verify->progress.running;
}

bool verify_is_repairing(const struct verify *verify)
{
	return verify->progress.running && verify->repair;
}

/* --- the job --- */

static bool has_work(const struct job *job)
{
	const struct verify *verify = (const struct verify *)job;

	return verify->progress.running && !verify->is_held && context_is_redundant(verify->context);
}

/*
 * Returns the window that begins at `verified_regions`, or an empty one while that region is marked. A verify
 * skips nothing, so this one number describes its progress.
 */
static struct window choose(struct job *job)
{
	struct verify *verify = (struct verify *)job;
	uint64_t first = verify->progress.verified_regions;
	uint32_t max_regions = first < verify->single_until ? 1 : context_window_regions(verify->context);
	struct region_set next = REGION_SET_EMPTY;
	struct window window;

	INVARIANT(verify->progress.running && !verify->is_held && context_is_redundant(verify->context));
	region_set_add_range(&next, first, first + max_regions);
	region_set_truncate(&next, context_regions(verify->context));
	window = schedule_choose(verify->schedule, &next, (region_t)first, max_regions);
	region_set_fini(&next);
	if (window.first != first)
		window.count = 0;
	if (verify->step != VERIFY_OVERWRITING)
		verify->step = VERIFY_COMPARING;
	job->merges = first < verify->single_until || known_flaws_meet(verify->flaws, window);
	return window;
}

/*
 * True if the window is still the one that the running verify needs next. The verify may have been stopped,
 * or replaced by another, while the window was in flight.
 */
static bool is_next(const struct verify *verify, struct window window)
{
	return verify->progress.running && window.first == verify->progress.verified_regions;
}

static leg_set_t targets(const struct job *job, struct window window)
{
	(void)window;
	return superblock_in_sync(&((const struct verify *)job)->context->superblock);
}

static bool compared(struct job *job, struct window window)
{
	struct verify *verify = (struct verify *)job;

	schedule_limit_rate(verify->schedule, window);
	if (!is_next(verify, window))
		return false;
	findings_update(&verify->findings.unreadable, window, false);
	verify->step = VERIFY_EQUAL;
	return true;
}

static void needs_merge(struct job *job, struct window window, uint64_t unreadable_bytes)
{
	struct verify *verify = (struct verify *)job;

	(void)unreadable_bytes;
	schedule_limit_rate(verify->schedule, window);
	if (is_next(verify, window))
		verify->single_until = window_limit(window);
}

/*
 * The first pass over a run of regions only compares the legs, and finds the wrong blocks by majority. A
 * repair overwrites them in a second pass. It must wait for a read of the slot headers, which shows whether a
 * pending resync may explain the difference (merger_keep_findings()).
 */
static void plan(const struct job *job, struct window window, struct merge_plan *merge)
{
	const struct verify *verify = (const struct verify *)job;

	(void)window;
	merge->accepts_equal = verify->repair;
	merge->votes = verify->step != VERIFY_OVERWRITING;
	merge->targets = merge->votes ? 0 : superblock_members(&verify->context->superblock);
	/* A verify overwrites a readable block only if the administrator has asked for a repair. */
	assert(merge->targets == 0 || verify->repair);
}

static void count_unreadable(struct verify *verify, struct window window, uint64_t disk_offset_bytes)
{
	INVARIANT(window.count == 1);
	if (verify->progress.unreadable_regions == 0)
		verify->progress.unreadable_bytes = disk_offset_bytes -
						    verify->context->superblock.data_offset_bytes;
	(void)region_set_add(&verify->unreadable, window.first);
	verify->progress.unreadable_regions = region_set_count(&verify->unreadable);
	findings_update(&verify->findings.unreadable, window, true);
}

static void count_different(struct verify *verify, struct window window, leg_set_t outvoted)
{
	INVARIANT(window.count == 1);
	verify->step = leg_set_has(outvoted, verify->context->superblock.source) ? VERIFY_SOURCE_OUTVOTED
										 : VERIFY_DIFFERENT;
	if (!region_set_add(&verify->differences, window.first))
		return;
	verify->progress.different_regions++;
	for (unsigned leg = 0; leg < LEGS; leg++)
		verify->progress.odd_regions[leg] += leg_set_has(outvoted, leg);
}

static void merged(struct job *job, struct window window, const struct merge_result *result)
{
	struct verify *verify = (struct verify *)job;

	if (verify->step == VERIFY_OVERWRITING) {
		verify->step = result->is_different ? VERIFY_OVERWRITTEN_IN_PART : VERIFY_EQUAL;
	} else if (window.count > 1 && (result->is_different || result->lost_bytes != 0)) {
		needs_merge(job, window, 0);
	} else if (compared(job, window)) {
		if (result->lost_bytes != 0)
			count_unreadable(verify, window, result->lost_bytes);
		if (result->is_different)
			count_different(verify, window, result->outvoted);
	}
}

/*
 * Begin to overwrite a region in which the legs differ, if a repair was requested. Returns true if so.
 *
 * The repair is postponed if the source differs from the majority and the region may await a resync. The
 * source may then have the newer data, so its blocks are not recorded as wrong, and the repair would copy
 * them over the majority.
 */
static bool begin_repair(struct verify *verify, struct window window)
{
	const struct context *context = verify->context;

	if (!verify->repair || (verify->step != VERIFY_DIFFERENT && verify->step != VERIFY_SOURCE_OUTVOTED))
		return false;
	if (verify->step == VERIFY_SOURCE_OUTVOTED && nodes_may_owe_resync(context, window)) {
		verify->progress.postponed_regions++;
		return false;
	}
	if (verify->single_until < window_limit(window))
		verify->single_until = window_limit(window);
	verify->step = VERIFY_OVERWRITING;
	return true;
}

static void complete(struct verify *verify)
{
	unsigned long long different = verify->progress.different_regions;

	verify->progress.running = false;
	findings_complete(&verify->findings.different, verify->repair && different > 0);
	findings_complete(&verify->findings.unreadable, verify->repair);
	log_mirror(verify->context, different == 0 ? LOG_NOTICE : LOG_WARNING,
		   "the legs were compared: %llu regions are different%s", different,
		   different > 0 && findings_count(&verify->findings.different) == 0 ? ", and were repaired"
										     : "");
	if (verify->progress.unreadable_regions > 0)
		log_mirror(verify->context, LOG_ERR,
			   "%llu regions were not compared, because no leg can read them",
			   (unsigned long long)verify->progress.unreadable_regions);
}

static void finish(struct job *job, struct window window)
{
	struct verify *verify = (struct verify *)job;

	if (!is_next(verify, window) || verify->step == VERIFY_COMPARING)
		return;
	findings_update(&verify->findings.different, window, verify->step != VERIFY_EQUAL);
	if (begin_repair(verify, window))
		return;
	INVARIANT(verify->progress.running && window.first == verify->progress.verified_regions &&
		  verify->step != VERIFY_COMPARING);
	verify->progress.verified_regions = window_limit(window);
	if (verify->progress.verified_regions >= context_regions(verify->context))
		complete(verify);
}

struct job *verify_init(struct verify *verify, const struct context *context, struct schedule *schedule,
			const struct known_flaws *flaws)
{
	verify->job = (struct job){.kind = COPY_COMPARE,
				   .has_work = has_work,
				   .choose = choose,
				   .targets = targets,
				   .copied = compared,
				   .needs_merge = needs_merge,
				   .plan = plan,
				   .merged = merged,
				   .finish = finish};
	verify->context = context;
	verify->schedule = schedule;
	verify->flaws = flaws;
	return &verify->job;
}

void verify_fini(struct verify *verify)
{
	region_set_fini(&verify->differences);
	region_set_fini(&verify->unreadable);
	findings_fini(&verify->findings.different);
	findings_fini(&verify->findings.unreadable);
}

/* --- invariants --- */

void verify_check_invariants(const struct verify *verify)
{
	const struct verify_progress *progress = &verify->progress;

	if (!progress->running)
		return;
	INVARIANT(progress->verified_regions < context_regions(verify->context));
	INVARIANT(progress->different_regions == region_set_count(&verify->differences));
	INVARIANT(progress->unreadable_regions == region_set_count(&verify->unreadable));
	INVARIANT(IMPLIES(progress->postponed_regions > 0, verify->repair));
}
