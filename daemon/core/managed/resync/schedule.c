/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/resync/schedule.h"

#include "daemon/core/backoff.h"
#include "daemon/core/managed/metadata/nodes.h"

#define SEARCH_REGIONS ((uint64_t)REGIONS_IN_BLOCK) /* examined at a time for a free window */

#define LARGE_NS	  (250 * NS_PER_MS) /* the largest window takes this long */
#define LARGE_WINDOWS_MIN 8		    /* and the mirror has at least so many of them */

#define YIELD_WINDOWS 8 /* requested at once by a verify */
#define PATIENT_NS                                                                                           \
	(50 * NS_PER_MS) /* a resync waits this long for all of its request, and copies nothing else */
#define URGENT_NS   (200 * NS_PER_MS) /* until a single one of them is requested */
#define OVERDUE_NS  CORE_NS_PER_S     /* a node has cleared its idle bits by then */
#define REST_FACTOR 3		      /* the pause after a request of a verify, relative to its duration */
#define REST_MAX_NS CORE_NS_PER_S
#define REST_SHARE  32 /* a resync rests less after a request for less than this part of the marked regions */

#define WRITERS_POLL_NS (50 * NS_PER_MS)
#define BUSY_NS		(5 * NS_PER_MS)
#define BUSY_MAX_NS	(1280 * NS_PER_MS)
#define BLOCKED_WINDOWS 16		    /* in a row */
#define BLOCKED_NS	(5 * CORE_NS_PER_S) /* an attempt takes about five requests */

#define SPEED_SAMPLE_BYTES (UINT64_C(64) << 20) /* the measured speed counts after this much */

static uint64_t now_ns(const struct schedule *schedule)
{
	return schedule->context->host->now_ns;
}

static uint64_t rate_limit(const struct schedule *schedule)
{
	return schedule->context->host->copying.rate_bytes;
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

static void set_yield(struct schedule *schedule, region_t region, uint64_t count)
{
	uint64_t remaining = context_regions(schedule->context) - region;

	schedule->yield = (struct window){.first = region,
					  .count = (uint32_t)(count < remaining ? count : remaining)};
	schedule_renew_yield(schedule);
}

/*
 * A resync requests its next window, and goes first there. A verify requests several, because that takes no longer than one. The
 * request narrows to a window of the basic size if nothing could be copied for a while, or if a rate limit makes it take long.
 */
void schedule_request_yield(struct schedule *schedule, region_t region)
{
	uint32_t basic = context_window_regions(schedule->context);

	if (schedule->yield.count == 0 && now_ns(schedule) >= schedule->rest_until_ns) {
		schedule->yield_begun_ns = now_ns(schedule);
		schedule->has_priority = region_set_contains(slot_resync_bits(schedule->context->slot),
							     region);
		set_yield(schedule, region,
			  schedule->has_priority || rate_limit(schedule) != 0
			      ? schedule_window_regions(schedule)
			      : (uint64_t)YIELD_WINDOWS * basic);
	} else if (schedule->yield.count > basic &&
		   now_ns(schedule) >= schedule->yield_renewed_ns + URGENT_NS) {
		set_yield(schedule, region, basic);
	}
}

static uint64_t regions_marked_by_all(const struct context *context)
{
	uint64_t marked = 0;

	NODE_FOREACH (node, nodes_using(context) | node_bit(context->node)) {
		const struct region_set *marks = nodes_marks(context, node);

		marked += marks == NULL ? 0 : region_set_count(marks);
	}
	return marked;
}

/* Writers get most of the time without a request of a verify. Of a resync they get up to half, as far as they are likely to
 * have waited for it. */
static uint64_t rest_after_yield_ns(const struct schedule *schedule)
{
	uint64_t marked = regions_marked_by_all(schedule->context);
	uint64_t took_ns = now_ns(schedule) - schedule->yield_begun_ns;
	uint64_t weight = (uint64_t)REST_SHARE * schedule->yield.count;

	if (!schedule->has_priority)
		return REST_FACTOR * took_ns;
	return weight < marked ? took_ns / marked * weight : took_ns;
}

void schedule_withdraw_yield(struct schedule *schedule)
{
	uint64_t rest_ns;

	if (schedule->yield.count == 0)
		return;
	rest_ns = rest_after_yield_ns(schedule);
	schedule->yield.count = 0;
	schedule->rest_until_ns = now_ns(schedule) + (rest_ns < REST_MAX_NS ? rest_ns : REST_MAX_NS);
}

bool schedule_yield_is_overdue(const struct schedule *schedule)
{
	return schedule->yield.count > 0 && now_ns(schedule) >= schedule->yield_renewed_ns + OVERDUE_NS;
}

/* --- where --- */

/* The first region of `work` from `from` on that was not copied since the last flush. */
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

/* The first run of `work` from `first` to `end` - 1 without write-intent bits, of all nodes or of this one alone. */
static struct window free_run(const struct schedule *schedule, const struct region_set *work, uint64_t first,
			      uint64_t end, bool own_only)
{
	const struct context *context = schedule->context;
	struct region_set regions = REGION_SET_EMPTY;
	struct window window = {0};
	uint64_t run_first, run_end;

	region_set_copy_range(&regions, work, first, end);
	region_set_subtract(&regions, slot_copied(context->slot));
	NODE_FOREACH (node, nodes_using(context) | node_bit(context->node)) {
		const struct region_set *marks = nodes_marks(context, node);

		if (marks != NULL && (!own_only || node == context->node))
			region_set_subtract(&regions, marks);
	}
	if (region_set_next_run(&regions, 0, &run_first, &run_end))
		window = (struct window){.first = (region_t)run_first,
					 .count = (uint32_t)(run_end - run_first)};
	region_set_fini(&regions);
	return window;
}

/* Writes wait for the requested window meanwhile, so it is copied as soon as it is free, and in one piece. */
static bool awaits_yield(const struct schedule *schedule)
{
	return schedule->has_priority && schedule->yield.count > 0 &&
	       nodes_marking(schedule->context, schedule->yield) != NODE_NONE &&
	       !context_is_due(schedule->context, schedule->yield_begun_ns + PATIENT_NS);
}

/* The regions of the yield request come first. The search for others wraps around once. */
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
	if (awaits_yield(schedule))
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
		if (awaits_yield(schedule))
			return (struct window){0};
	}
	if (window.count > max_regions)
		window.count = max_regions;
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

/* Windows grow only after a fast copy of one that had more than half of the full size. */
static void adapt_windows(struct schedule *schedule, struct window window, uint64_t took_ns)
{
	uint64_t regions = (uint64_t)context_window_regions(schedule->context) << schedule->doublings;
	uint64_t doubled = 2 * regions;

	if (took_ns > LARGE_NS)
		schedule->doublings = took_ns > 2 * LARGE_NS || schedule->doublings == 0
					  ? 0
					  : schedule->doublings - 1;
	else if (window.count > regions / 2 && took_ns * doubled < LARGE_NS * window.count &&
		 doubled <= (uint64_t)REGIONS_IN_BLOCK &&
		 doubled <= context_regions(schedule->context) / LARGE_WINDOWS_MIN)
		schedule->doublings++;
}

/* --- when --- */

uint64_t schedule_start_ns(struct schedule *schedule, bool incoherent)
{
	uint64_t start_ns, overdue_ns = schedule->yield_renewed_ns + OVERDUE_NS;

	/* The node that has probably blocked the windows is back, or dead. */
	if (schedule_is_blocked(schedule) &&
	    schedule->unreachable != node_set_first(nodes_unreachable(schedule->context))) {
		schedule_window_was_free(schedule);
		schedule->retry_ns = 0;
	}
	/* A pause ends with the rate limit that caused it. */
	if (schedule->rate_bytes != rate_limit(schedule))
		schedule->rate_until_ns = 0;
	schedule->rate_bytes = rate_limit(schedule);
	start_ns = schedule->rate_until_ns > schedule->retry_ns ? schedule->rate_until_ns
								: schedule->retry_ns;
	return incoherent && start_ns < overdue_ns ? overdue_ns : start_ns;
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
}

void schedule_wait_for_writers(struct schedule *schedule)
{
	if (schedule->yield.count == 0 && now_ns(schedule) >= schedule->rest_until_ns)
		return;
	if (awaits_yield(schedule))
		return;
	schedule_delay(schedule, WRITERS_POLL_NS);
	if (schedule->yield.count == 0 && schedule->rest_until_ns < schedule->retry_ns)
		schedule->retry_ns = schedule->rest_until_ns;
	context_wake(schedule->context, schedule->retry_ns);
}

void schedule_window_was_busy(struct schedule *schedule, struct window window)
{
	schedule->busy_pause_ns = backoff_double(schedule->busy_pause_ns, BUSY_NS, BUSY_MAX_NS);
	/* The marks of an unreachable node are not known in advance, and it yields none. */
	if (nodes_unreachable(schedule->context) != 0)
		schedule->doublings = 0;
	schedule_skip(schedule, window);
	schedule_delay(schedule, schedule_is_blocked(schedule) ? BLOCKED_NS : schedule->busy_pause_ns);
	schedule->busy_windows += !schedule_is_blocked(schedule);
	schedule->unreachable = node_set_first(nodes_unreachable(schedule->context));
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
	uint64_t bytes = window_bytes(schedule, window), rate = rate_limit(schedule);

	if (schedule->rate_until_ns < now_ns(schedule))
		schedule->rate_until_ns = now_ns(schedule);
	schedule->rate_until_ns += rate == 0 ? 0 : (uint64_t)((double)bytes * CORE_NS_PER_S / (double)rate);
}

void schedule_note_skipped(struct schedule *schedule, uint64_t skipped_bytes)
{
	schedule->skipped_bytes = skipped_bytes;
}

void schedule_count_window(struct schedule *schedule, struct window window)
{
	uint64_t bytes = window_bytes(schedule, window), took_ns = now_ns(schedule) - schedule->clock_ns;

	schedule->copied_bytes += bytes;
	schedule_limit_rate(schedule, window);
	/* Unallocated blocks are read much faster than data is copied, so they must not size a window that writers wait for. */
	if (schedule->skipped_bytes > bytes / 2 && took_ns <= LARGE_NS)
		return;
	schedule->measured_bytes += bytes;
	count_time(schedule);
	adapt_windows(schedule, window, took_ns);
}

void schedule_count_flush(struct schedule *schedule)
{
	count_time(schedule);
}

uint64_t schedule_copied_bytes(const struct schedule *schedule)
{
	return schedule->copied_bytes;
}
