/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/resync/schedule.h"

#include "common/invariant.h"
#include "daemon/core/backoff.h"
#include "daemon/core/managed/metadata/nodes.h"
#include "daemon/core/managed/metadata/progress.h"
#include "daemon/core/timers.h"

/* How many regions are examined at a time in the search for unmarked regions to copy. */
#define SEARCH_REGIONS ((uint64_t)REGIONS_IN_BLOCK)

/*
 * A resync doubles the number of regions that it copies at a time only if the mirror is at least this many
 * times as large as the new size.
 */
#define LARGE_WINDOWS_MIN 8

/*
 * A comparison of the legs (verify) asks the writers to clear their marks in a range of this many times
 * --copy-window.
 */
#define YIELD_WINDOWS 8
/*
 * After a comparison of the legs (verify) has made the writers keep a range free of marks for some time, it
 * pauses this many times as long before it asks them again.
 */
#define REST_FACTOR 3
/*
 * The pause between two requests that writers clear their marks is shortened if the last request covered less
 * than 1/REST_SHARE of all marks.
 */
#define REST_SHARE 32

/*
 * If the range that writers must keep free of marks moves on with the copy, the writers get no pause. So that
 * few writes meet that range, it then grows only to 1/STRIDE_SHARE of the number of regions that the busiest
 * node has marked.
 */
#define STRIDE_SHARE 512
/*
 * If locking regions is slow, the range that writers must keep free of marks may grow to 1/SLOW_STRIDE_SHARE
 * of the busiest node's marked regions, instead of 1/STRIDE_SHARE. A write that meets the range then waits
 * mostly for the locking, whatever the range's size. Two ranges of this size, the current and the next, still
 * meet less than 1 % of the writes.
 */
#define SLOW_STRIDE_SHARE 256

/* The schedule counts as blocked once marks or other nodes' locks have stopped this many windows in a row. */
#define BLOCKED_WINDOWS 16

/* The measured resync speed is used only once this much has been copied. */
#define SPEED_SAMPLE_BYTES (UINT64_C(64) << 20)

static uint64_t now_ns(const struct schedule *schedule)
{
	return schedule->context->host->now_ns;
}

static uint64_t rate_limit(const struct schedule *schedule)
{
	return schedule->context->host->copying.rate_bytes;
}

/* Returns how long the copy of that many regions takes at the rate limit; 0 if there is no limit. */
static uint64_t rate_ns(const struct schedule *schedule, uint32_t regions)
{
	double bytes = (double)regions * schedule->context->superblock.region_bytes;

	return rate_limit(schedule) == 0 ? 0
					 : (uint64_t)(bytes * CORE_NS_PER_S / (double)rate_limit(schedule));
}

static bool lock_was_slow(const struct schedule *schedule)
{
	return schedule->lock_ns > SLOW_LOCK_NS;
}

/* --- yield requests --- */

struct window schedule_yield_request(const struct schedule *schedule)
{
	return schedule->yield;
}

void schedule_renew_yield(struct schedule *schedule)
{
	schedule->yield_renewed_ns = now_ns(schedule);
}

static struct window window_from(const struct schedule *schedule, region_t region, uint64_t count)
{
	uint64_t remaining = context_regions(schedule->context) - region;

	return (struct window){.first = region, .count = (uint32_t)(count < remaining ? count : remaining)};
}

struct mark_counts {
	uint64_t total, largest; /* the marks of all nodes together, and of the node that has most */
};

static struct mark_counts count_marks(const struct context *context)
{
	struct mark_counts counts = {0};

	NODE_FOREACH (node, nodes_using(context) | node_bit(context->node)) {
		const struct region_set *marks = nodes_marks(context, node);
		uint64_t count = marks == NULL ? 0 : region_set_count(marks);

		counts.total += count;
		counts.largest = count > counts.largest ? count : counts.largest;
	}
	return counts;
}

/*
 * A copy asks the writers to clear their marks in a range. Either that range moves on with the copy, or each
 * request is followed by a pause for the writers. Returns the step, in regions, by which the range should
 * move, or 0 to choose pauses.
 *
 * Pauses are chosen if the writers use so few regions that they would meet a moving range too often. They are
 * also chosen if the rate limit is about to stop the copy, because writes to the range would wait meanwhile.
 */
static uint32_t choose_stride(const struct schedule *schedule)
{
	uint64_t marked = count_marks(schedule->context).largest;
	uint64_t basic = context_window_regions(schedule->context);
	uint64_t share = marked / (lock_was_slow(schedule) ? SLOW_STRIDE_SHARE : STRIDE_SHARE);
	uint64_t limit = share > basic ? share : basic;
	uint32_t regions = schedule_window_regions(schedule);

	if (marked < basic * schedule->context->host->config.sliding_windows ||
	    schedule->rate_until_ns + rate_ns(schedule, regions) > now_ns(schedule))
		return 0;
	return regions < limit ? regions : (uint32_t)limit;
}

static void set_yield(struct schedule *schedule, struct window window)
{
	schedule->yield = window;
	schedule->ahead.count = 0;
	schedule_renew_yield(schedule);
}

/*
 * Begin to ask the writers to clear their marks from `region` on. For a resync, the request covers the next
 * window (run of regions) to be copied, and writes there wait. For a comparison of the legs or a repair of
 * unreadable blocks, it normally covers several windows, because their marks take no longer to clear than
 * those of one.
 */
static void begin_yield(struct schedule *schedule, region_t region)
{
	uint32_t count = choose_stride(schedule);

	INVARIANT(schedule->slides ||
		  (schedule->yield.count == 0 && now_ns(schedule) >= schedule->rest_until_ns));
	schedule->has_priority = region_set_contains(slot_resync_bits(schedule->context->slot), region);
	schedule->slides = count > 0;
	if (!schedule->has_priority && (schedule->slides || rate_limit(schedule) == 0))
		count = YIELD_WINDOWS * context_window_regions(schedule->context);
	else if (!schedule->slides)
		count = schedule_window_regions(schedule);
	set_yield(schedule, window_from(schedule, region, count));
	schedule->yield_begun_ns = now_ns(schedule);
}

/*
 * Ask the writers to clear their marks from `region` on, unless there is such a request already, or the pause
 * after the last one still lasts. If nothing in the range of an existing request could be copied for
 * YIELD_NARROW_NS, narrow the range to the size of --copy-window.
 */
void schedule_request_yield(struct schedule *schedule, region_t region)
{
	uint32_t basic = context_window_regions(schedule->context);

	if (schedule->yield.count == 0 && now_ns(schedule) >= schedule->rest_until_ns) {
		begin_yield(schedule, region);
	} else if (schedule->yield.count > basic &&
		   now_ns(schedule) >= schedule->yield_renewed_ns + YIELD_NARROW_NS) {
		set_yield(schedule, window_from(schedule, region, basic));
		schedule->slides = false;
	}
}

/*
 * Call for a window (run of regions) that is about to be copied. During a resync, the range that writers must
 * keep free of marks can move on with the copy. If it does, and this window is all that is left of the range,
 * plan to add the next window to it. The writers then clear their marks in the next window while this one is
 * copied.
 */
static void plan_ahead(struct schedule *schedule, const struct region_set *work, struct window window)
{
	uint64_t end = window_limit(window);

	schedule->ahead.count = 0;
	if (!schedule->slides || !schedule->has_priority || window.first != schedule->yield.first ||
	    end != window_limit(schedule->yield) || !region_set_contains(work, (region_t)end))
		return;
	schedule->ahead = window_from(schedule, (region_t)end, choose_stride(schedule));
	schedule->ahead_ns = now_ns(schedule) + schedule->ahead_delay_ns;
}

void schedule_look_ahead(struct schedule *schedule)
{
	if (schedule->ahead.count == 0 || !context_is_due(schedule->context, schedule->ahead_ns))
		return;
	if (nodes_marking(schedule->context, schedule->ahead) != NODE_NONE)
		schedule->yield.count += schedule->ahead.count;
	schedule->ahead.count = 0;
}

/*
 * While a resync copies one window (run of regions), it asks the writers to clear their marks in the next.
 * Adjust how long after the start of the current window it asks. Writes to the next window wait from then on,
 * so the request should come as late as possible. The delay therefore grows with each window, and shrinks
 * when the marks were not cleared in time.
 */
static void adapt_ahead_delay(struct schedule *schedule, uint64_t took_ns)
{
	if (schedule->ahead.count > 0 || nodes_marking(schedule->context, schedule->yield) != NODE_NONE)
		schedule->ahead_delay_ns -= schedule->ahead_delay_ns / 4;
	else
		schedule->ahead_delay_ns += took_ns / 8;
	if (schedule->ahead_delay_ns > took_ns - took_ns / 4)
		schedule->ahead_delay_ns = took_ns - took_ns / 4;
}

/*
 * If the range that writers must keep free of marks moves on with the copy, advance it past the regions
 * before `next`, which are done. A resync drops those regions from the range at once, because writes to them
 * are waiting. A comparison of the legs (verify) requests a new range when it is halfway through the present
 * one.
 */
static void slide_yield(struct schedule *schedule, region_t next)
{
	uint32_t done = next - schedule->yield.first, left = schedule->yield.count - done;

	if (!schedule->slides || done == 0)
		return;
	if (schedule->has_priority) {
		set_yield(schedule, window_from(schedule, next, left));
		schedule->yield_begun_ns = now_ns(schedule);
	} else if (done >= left && choose_stride(schedule) > 0 &&
		   nodes_marking(schedule->context, window_from(schedule, next, done + left)) != NODE_NONE) {
		begin_yield(schedule, next);
	}
}

/*
 * Returns the pause between this request that writers clear their marks and the next one, which leaves the
 * writers their share of the time. It is as long as the request lasted for a resync, and REST_FACTOR times as
 * long for a verify. It is shorter if the request covered so few of the marked regions that the writers have
 * hardly met it.
 */
static uint64_t rest_after_yield_ns(const struct schedule *schedule)
{
	uint64_t marked = count_marks(schedule->context).total;
	uint64_t rest_ns = (schedule->has_priority ? 1 : REST_FACTOR) *
			   (now_ns(schedule) - schedule->yield_begun_ns);
	uint64_t weight = (uint64_t)REST_SHARE * schedule->yield.count;

	return weight < marked ? rest_ns / marked * weight : rest_ns;
}

void schedule_withdraw_yield(struct schedule *schedule)
{
	uint64_t rest_ns;

	if (schedule->yield.count == 0)
		return;
	rest_ns = rest_after_yield_ns(schedule);
	schedule->yield.count = schedule->ahead.count = 0;
	schedule->slides = false;
	schedule->rest_until_ns = now_ns(schedule) + (rest_ns < RETRY_LATER_NS ? rest_ns : RETRY_LATER_NS);
}

/*
 * Returns when this node stops waiting for the writers to clear their marks, and locks the regions although
 * marks there are still broadcast. On a very slow disk it waits longer. A write can proceed only after its
 * node has read slot headers that show no lock on its region, so each node needs time for such a read between
 * two locks.
 */
static uint64_t overdue_ns(const struct schedule *schedule)
{
	return schedule->yield_renewed_ns + REACTION_NS +
	       node_set_count(nodes_using(schedule->context)) * progress_pace_ns(schedule->context);
}

bool schedule_yield_is_overdue(const struct schedule *schedule)
{
	return schedule->yield.count > 0 && now_ns(schedule) >= overdue_ns(schedule);
}

/* --- where --- */

/* Find the first region of `work` at or after `from` that was not copied since the last flush. */
static bool next_region(const struct schedule *schedule, const struct region_set *work, uint64_t from,
			region_t *ret_region)
{
	uint64_t first, end;

	while (from <= UINT32_MAX && region_set_next(work, (region_t)from, ret_region)) {
		if (!region_set_next_run(slot_copied(schedule->context->slot), *ret_region, &first, &end) ||
		    first > *ret_region)
			return true;
		from = end;
	}
	return false;
}

/*
 * True if the unmarked regions from `first` to `end` - 1 are a small gap between marked ones, and should be
 * copied later together with those. Copying the gap now would cost a read of every node's bitmap, and would
 * split the later copy in two. This applies only while the copier pauses between two requests that writers
 * clear their marks.
 */
static bool is_left_to_yield(const struct schedule *schedule, const struct region_set *work, uint64_t first,
			     uint64_t end)
{
	return schedule->yield.count == 0 && now_ns(schedule) < schedule->rest_until_ns &&
	       end - first < context_window_regions(schedule->context) && first > 0 &&
	       region_set_contains(work, (region_t)(first - 1)) && region_set_contains(work, (region_t)end);
}

/*
 * Returns the first run of `work` between `first` and `end` - 1 that is neither marked nor already copied.
 * With `own_only`, only the marks of this node count.
 */
static struct window free_run(const struct schedule *schedule, const struct region_set *work, uint64_t first,
			      uint64_t end, bool own_only)
{
	const struct context *context = schedule->context;
	struct region_set regions = REGION_SET_EMPTY;
	struct window window = {0};
	uint64_t run_first, run_end = 0;

	region_set_copy_range(&regions, work, first, end);
	region_set_subtract(&regions, slot_copied(context->slot));
	NODE_FOREACH (node, nodes_using(context) | node_bit(context->node)) {
		const struct region_set *marks = nodes_marks(context, node);

		if (marks != NULL && (!own_only || node == context->node))
			region_set_subtract(&regions, marks);
	}
	while (window.count == 0 && region_set_next_run(&regions, run_end, &run_first, &run_end))
		if (!is_left_to_yield(schedule, work, run_first, run_end))
			window = (struct window){.first = (region_t)run_first,
						 .count = (uint32_t)(run_end - run_first)};
	region_set_fini(&regions);
	return window;
}

/*
 * True if this node has recently asked the writers to clear their marks in a range, and some are still set. A
 * resync then copies nothing else, so that it can copy the range in one piece as soon as it is free. That
 * matters because writes to the range wait for the resync.
 */
static bool awaits_yield(const struct schedule *schedule)
{
	return schedule->yield.count > 0 && nodes_marking(schedule->context, schedule->yield) != NODE_NONE &&
	       !context_is_due(schedule->context, schedule->yield_begun_ns +
						      (schedule->slides ? YIELD_SLIDING_NS : YIELD_WHOLE_NS));
}

/*
 * Look first in the range in which the writers were asked to clear their marks. Then search from `cursor` to
 * the end of the mirror, and from its start up to `cursor`.
 */
struct window schedule_choose(struct schedule *schedule, const struct region_set *work, region_t cursor,
			      uint32_t max_regions)
{
	struct window window = {0};
	uint64_t from = cursor;
	bool wrapped = false;
	region_t first;

	if (!next_region(schedule, work, schedule->yield.first, &first) ||
	    !window_contains(schedule->yield, first))
		schedule_withdraw_yield(schedule);
	else
		slide_yield(schedule, first);
	if (schedule->has_priority && awaits_yield(schedule))
		return window;
	if (schedule->yield.count > 0)
		window = free_run(schedule, work, schedule->yield.first, window_limit(schedule->yield),
				  schedule_yield_is_overdue(schedule));
	while (window.count == 0) {
		if (!next_region(schedule, work, from, &first)) {
			if (wrapped)
				break;
			wrapped = true;
			from = 0;
			continue;
		}
		if (wrapped && first >= cursor)
			break;
		from = first + SEARCH_REGIONS;
		window = free_run(schedule, work, first, from, false);
		if (window.count == 0 || window.first != first)
			schedule_request_yield(schedule, first);
		if (schedule->has_priority && awaits_yield(schedule))
			return (struct window){0};
	}
	if (window.count > max_regions)
		window.count = max_regions;
	INVARIANT(window.count <= max_regions &&
		  region_set_count_range(work, window.first, window_limit(window)) == window.count);
	INVARIANT(!window_meets(window, slot_copied(schedule->context->slot)));
	INVARIANT(nodes_marking(schedule->context, window) == NODE_NONE ||
		  (windows_overlap(window, schedule->yield) && schedule_yield_is_overdue(schedule)));
	plan_ahead(schedule, work, window);
	return window;
}

region_t schedule_cursor(const struct schedule *schedule)
{
	return schedule->cursor;
}

void schedule_skip(struct schedule *schedule, struct window window)
{
	schedule->cursor = window.first + window.count;
}

/* --- the window size --- */

uint32_t schedule_window_regions(const struct schedule *schedule)
{
	return context_window_regions(schedule->context)
	       << (rate_limit(schedule) == 0 ? schedule->doublings : 0);
}

/*
 * Adapt the window size to the time that the last copy took. A copy that took longer than RESYNC_SLICE_NS
 * shrinks it. The size doubles if a window of twice the size would still be fast enough, judged only by a
 * copy of more than half of the current size.
 */
static void adapt_windows(struct schedule *schedule, struct window window, uint64_t copy_ns)
{
	uint64_t regions = (uint64_t)context_window_regions(schedule->context) << schedule->doublings;
	uint64_t doubled = 2 * regions;

	if (copy_ns > RESYNC_SLICE_NS)
		schedule->doublings = copy_ns > 2 * RESYNC_SLICE_NS || schedule->doublings == 0
					  ? 0
					  : schedule->doublings - 1;
	else if (window.count > regions / 2 && copy_ns * doubled < RESYNC_SLICE_NS * window.count &&
		 doubled <= (uint64_t)REGIONS_IN_BLOCK &&
		 doubled <= context_regions(schedule->context) / LARGE_WINDOWS_MIN)
		schedule->doublings++;
}

/* --- when --- */

uint64_t schedule_start_ns(struct schedule *schedule, bool incoherent)
{
	uint64_t start_ns;

	/*
	 * Retry at once if a node that was outside the group has come back or is now dead. Its marks or its
	 * lock were probably what blocked the windows.
	 */
	if (schedule_is_blocked(schedule) &&
	    schedule->unreachable != node_set_first(standing_nodes(schedule->context, STANDING_ABSENT))) {
		schedule_window_was_free(schedule);
		schedule->retry_ns = 0;
	}
	/* If the rate limit has changed, end the pause that the previous limit has caused. */
	if (schedule->rate_bytes != rate_limit(schedule))
		schedule->rate_until_ns = now_ns(schedule);
	if (!schedule->is_working && schedule->rate_until_ns < now_ns(schedule))
		schedule->rate_until_ns = now_ns(schedule);
	schedule->rate_bytes = rate_limit(schedule);
	start_ns = schedule->rate_until_ns > schedule->retry_ns ? schedule->rate_until_ns
								: schedule->retry_ns;
	return incoherent && start_ns < overdue_ns(schedule) ? overdue_ns(schedule) : start_ns;
}

void schedule_delay(struct schedule *schedule, uint64_t delay_ns)
{
	schedule->retry_ns = now_ns(schedule) + delay_ns;
}

uint64_t schedule_retry_ns(const struct schedule *schedule)
{
	return schedule->retry_ns;
}

void schedule_wait(struct schedule *schedule, uint64_t start_ns)
{
	if (now_ns(schedule) < schedule->rate_until_ns)
		schedule_withdraw_yield(schedule);
	context_wake(schedule->context, start_ns);
	INVARIANT(context_awaits(schedule->context, start_ns));
}

void schedule_stop(struct schedule *schedule)
{
	schedule_withdraw_yield(schedule);
	schedule->is_working = false;
}

void schedule_wait_for_writers(struct schedule *schedule)
{
	if (schedule->yield.count == 0 && now_ns(schedule) >= schedule->rest_until_ns)
		return;
	if (awaits_yield(schedule))
		return;
	schedule_delay(schedule, RETRY_SOON_NS);
	if (schedule->yield.count == 0 && schedule->rest_until_ns < schedule->retry_ns)
		schedule->retry_ns = schedule->rest_until_ns;
	context_wake(schedule->context, schedule->retry_ns);
	INVARIANT(context_awaits(schedule->context, schedule->retry_ns));
}

void schedule_window_was_busy(struct schedule *schedule, struct window window)
{
	schedule->busy_pause_ns = backoff_double(schedule->busy_pause_ns, POLL_LOCK_NS, 256 * POLL_LOCK_NS);
	/*
	 * Return to the configured size of a copy while a node is outside the CPG group but may still write.
	 * That node's marks are found only on the disk, after the regions were locked, and it cannot be asked
	 * to clear them. Fewer regions at a time are less likely to contain one.
	 */
	if (standing_nodes(schedule->context, STANDING_ABSENT) != 0)
		schedule->doublings = 0;
	schedule_skip(schedule, window);
	schedule_delay(schedule, schedule_is_blocked(schedule) ? RETRY_REGION_NS : schedule->busy_pause_ns);
	schedule->busy_windows += !schedule_is_blocked(schedule);
	schedule->unreachable = node_set_first(standing_nodes(schedule->context, STANDING_ABSENT));
}

bool schedule_is_blocked(const struct schedule *schedule)
{
	return schedule->busy_windows >= BLOCKED_WINDOWS;
}

void schedule_window_was_free(struct schedule *schedule)
{
	schedule->busy_windows = 0;
	schedule->busy_pause_ns = 0;
}

/* --- accounting --- */

void schedule_start_clock(struct schedule *schedule)
{
	schedule->clock_ns = now_ns(schedule);
	schedule->is_working = true;
}

static void count_time(struct schedule *schedule)
{
	schedule->copying_ns += now_ns(schedule) - schedule->clock_ns;
	if (schedule->measured_bytes >= SPEED_SAMPLE_BYTES)
		linger_set_resync_speed(schedule->linger, schedule->measured_bytes /
							      (schedule->copying_ns / NS_PER_MS + 1) * 1000);
}

static uint64_t window_bytes(const struct schedule *schedule, struct window window)
{
	return (uint64_t)window.count * schedule->context->superblock.region_bytes;
}

void schedule_limit_rate(struct schedule *schedule, struct window window)
{
	if (schedule->rate_until_ns + 2 * RESYNC_SLICE_NS < schedule->clock_ns)
		schedule->rate_until_ns = schedule->clock_ns - 2 * RESYNC_SLICE_NS;
	schedule->rate_until_ns += rate_ns(schedule, window.count);
}

void schedule_note_locked(struct schedule *schedule)
{
	schedule->lock_ns = now_ns(schedule) - schedule->clock_ns;
}

void schedule_note_skipped(struct schedule *schedule, uint64_t skipped_bytes)
{
	schedule->skipped_bytes = skipped_bytes;
}

void schedule_count_window(struct schedule *schedule, struct window window)
{
	uint64_t bytes = window_bytes(schedule, window), took_ns = now_ns(schedule) - schedule->clock_ns;
	uint64_t copy_ns = took_ns - schedule->lock_ns;

	schedule->copied_bytes += bytes;
	schedule_limit_rate(schedule, window);
	adapt_ahead_delay(schedule, took_ns);
	/*
	 * If most bytes of the window (run of regions) needed no write, its time says little about the speed,
	 * because unallocated blocks are read much faster than data is copied. So such a window is left out
	 * of the measured speed. It may raise the window size only to twice the configured one, and only if
	 * locking is slow.
	 */
	if (schedule->skipped_bytes > bytes / 2 && copy_ns <= RESYNC_SLICE_NS) {
		if (schedule->doublings == 0 && lock_was_slow(schedule))
			adapt_windows(schedule, window, copy_ns);
		return;
	}
	schedule->measured_bytes += bytes;
	count_time(schedule);
	adapt_windows(schedule, window, copy_ns);
}

void schedule_count_flush(struct schedule *schedule)
{
	count_time(schedule);
}

uint64_t schedule_copied_bytes(const struct schedule *schedule)
{
	return schedule->copied_bytes;
}

/* --- invariants --- */

void schedule_check_invariants(const struct schedule *schedule)
{
	INVARIANT(IMPLIES(schedule->slides, schedule->yield.count > 0));
	INVARIANT(IMPLIES(schedule->yield.count > 0,
			  window_limit(schedule->yield) <= context_regions(schedule->context)));
	INVARIANT(IMPLIES(schedule->ahead.count > 0,
			  schedule->slides && schedule->has_priority &&
			      schedule->ahead.first == window_limit(schedule->yield)));
	INVARIANT(schedule->busy_windows <= BLOCKED_WINDOWS &&
		  (schedule->busy_windows == 0) == (schedule->busy_pause_ns == 0));
}
