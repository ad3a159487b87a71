/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/resync/schedule.h"

#include "common/invariant.h"
#include "daemon/core/backoff.h"
#include "daemon/core/managed/metadata/nodes.h"
#include "daemon/core/managed/metadata/progress.h"
#include "daemon/core/timers.h"

/* How many regions are examined at a time in the search for a free window. */
#define SEARCH_REGIONS ((uint64_t)REGIONS_IN_BLOCK)

/* Resync doubles its window size only if the mirror still has this many windows afterwards. */
#define LARGE_WINDOWS_MIN 8

/* A verify asks the writers to clear their marks in this many windows of --copy-window at once. */
#define YIELD_WINDOWS 8
/*
 * After a verify has had writers clear their marks, it pauses this many times as long before it asks again.
 */
#define REST_FACTOR 3
/*
 * The pause between two requests that writers clear their marks is shortened if the last request covered less
 * than 1/REST_SHARE of all marks.
 */
#define REST_SHARE 32

/*
 * If the range that writers must keep free of marks moves on with the copy, they get no pause. So the windows
 * then grow only to 1/STRIDE_SHARE of the marks of the node that has most.
 */
#define STRIDE_SHARE 512
/*
 * This replaces STRIDE_SHARE if locking a window is slow. Most of a write's wait for the resync then does not
 * depend on the window's size, and two windows of this size still meet less than 1 % of the writes.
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
 * Returns the step, in regions, by which the range that writers must keep free of marks moves on with the
 * copy. Returns 0 if each request to clear marks should be followed by a pause instead. That is so if the
 * writers have so few marks that they would meet the range too often, or if their writes would have to wait
 * through a pause of the rate limit.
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
 * Begin to ask the writers to clear their marks from `region` on. A resync asks for its next window, and
 * writes there are deferred. A verify or read repair normally asks for several windows, because the marks of
 * several take no longer to clear than those of one.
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
 * Call for a window that is about to be copied. If the range that writers must keep free of marks moves on
 * with a resync, and this window is all that is left of it, plan to add the next window to the range. The
 * nodes then clear their marks in the next window while this one is copied.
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
 * Adjust how long after the start of a window the writers are asked to clear their marks in the next one.
 * Writes to the next window wait from then on, so the request should be late: the delay grows with each
 * window, and shrinks when the marks were not cleared in time for the resync.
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
 * If the range that writers must keep free of marks moves on with the copy, advance it: its regions before
 * `next` are done. A resync drops that part from the range at once, because writes there are waiting. A
 * verify requests a new range when it is halfway through.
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
 * Returns when this node stops waiting for the writers to clear their marks, and locks the window although
 * they still broadcast marks there. On a very slow disk that is later, because the waiting writers must get
 * to read the slot headers while no node has locked the window.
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
 * True if the unmarked run from `first` to `end` - 1 is a small gap between marks, and should not be copied
 * on its own. That would cost a read of every node's bitmap, and split the copy of the surrounding regions
 * into more windows once the writers have cleared their marks. The gap is skipped only during the pause
 * between two requests to clear marks.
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
 * resync's request also defers writes there, so the resync waits, and copies the range in one piece as soon
 * as it is free.
 */
static bool awaits_yield(const struct schedule *schedule)
{
	return schedule->yield.count > 0 && nodes_marking(schedule->context, schedule->yield) != NODE_NONE &&
	       !context_is_due(schedule->context, schedule->yield_begun_ns +
						      (schedule->slides ? YIELD_SLIDING_NS : YIELD_WHOLE_NS));
}

/*
 * The range in which the writers were asked to clear their marks is tried first. The search for other regions
 * wraps around once.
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
	 * Return to small windows while a node is outside the group but may still write. Its marks are seen
	 * only once a window is locked, and it cannot be asked to clear them.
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
	 * A window in which most bytes needed no write says little about the speed, because unallocated
	 * blocks are read much faster than data is copied. So such a window doubles the configured window
	 * size at most once, and only if locking a window is slow.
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
