/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/dm/shortcut.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/param.h>
#include <syslog.h>

#include "common/invariant.h"
#include "common/memory.h"
#include "daemon/core/backoff.h"
#include "daemon/core/managed/dm/plan.h"
#include "daemon/core/managed/metadata/change.h"
#include "daemon/core/managed/metadata/disks.h"
#include "daemon/core/timers.h"

/*
 * After a failed change of the route (the regions whose writes bypass the daemon), the pause is this many
 * times the timeout of that change. Writes wait during a change, so attempts must not follow each other
 * closely (hazard S4).
 */
#define RETRY_PAUSE_FACTOR 8

enum shortcut_state { SHORTCUT_IDLE, SHORTCUT_ROUTING, SHORTCUT_POLLING, SHORTCUT_BROKEN };

static const struct machine_state STATES[] = {
    [SHORTCUT_IDLE] = {"idle", TO(SHORTCUT_ROUTING) | TO(SHORTCUT_POLLING)},
    [SHORTCUT_ROUTING] = {"changing the route", TO(SHORTCUT_IDLE) | TO(SHORTCUT_BROKEN)},
    [SHORTCUT_POLLING] = {"looking for idle regions", TO(SHORTCUT_IDLE) | TO(SHORTCUT_BROKEN)},
    [SHORTCUT_BROKEN] = {"waiting for a reload", TO(SHORTCUT_IDLE)},
};

void shortcut_init(struct shortcut *shortcut, const struct context *context, struct active *active,
		   const struct yield *yield, struct linger *linger, const struct extents *extents,
		   const struct pattern *pattern)
{
	*shortcut = (struct shortcut){.context = context,
				      .active = active,
				      .avoidance = {.context = context, .yield = yield},
				      .linger = linger,
				      .extents = extents,
				      .pattern = pattern,
				      .traffic.context = context,
				      .state.states = STATES,
				      .routed.is_route = true,
				      .patience_ms = QUIESCE_MIN_NS / NS_PER_MS};
	active_add_holder(active, &shortcut->routed);
}

void shortcut_fini(struct shortcut *shortcut)
{
	active_remove_holder(&shortcut->routed);
	region_set_fini(&shortcut->adding);
	region_set_fini(&shortcut->leaving);
	region_set_fini(&shortcut->fresh);
	region_set_fini(&shortcut->idle);
	traffic_fini(&shortcut->traffic);
}

static void move(struct shortcut *shortcut, enum shortcut_state next)
{
	context_move(shortcut->context, &shortcut->state, "write shortcut", next);
}

static uint64_t now_ns(const struct shortcut *shortcut)
{
	return shortcut->context->host->now_ns;
}

bool shortcut_is_busy(const struct shortcut *shortcut)
{
	return shortcut->state.now == SHORTCUT_ROUTING || shortcut->state.now == SHORTCUT_POLLING;
}

bool shortcut_needs_reload(const struct shortcut *shortcut)
{
	return shortcut->state.now == SHORTCUT_BROKEN;
}

uint64_t shortcut_regions(const struct shortcut *shortcut)
{
	return region_set_count(&shortcut->routed.regions);
}

/* --- choosing the route: the regions whose writes bypass the daemon --- */

void shortcut_note_write(struct shortcut *shortcut, const struct pending_write *write)
{
	if (!plan_has_shortcut(shortcut->context) || write->is_bulk)
		return;
	for (size_t i = 0; i < ulog_region_count(write->request); i++) {
		region_t region = (region_t)ulog_region(write->request, i);

		/*
		 * Skip regions that must not bypass the daemon because a resync is near. For the others, the
		 * sample needs to know only how many have needed a new mark, and not which. So the first
		 * `write->misses` regions of the request stand for those.
		 */
		if (avoidance_contains(&shortcut->avoidance, region))
			continue;
		traffic_note_write(&shortcut->traffic, region, i < write->misses);
		if (write->is_log)
			traffic_note_log(&shortcut->traffic);
	}
}

/*
 * True if NAME:logged holds a bulk write, one that spans many regions. A table change of NAME:route would
 * then hold up the writers that bypass the daemon, until that write has ended or the change times out.
 */
static bool bulk_write_is_queued(const struct shortcut *shortcut)
{
	return active_logged_meets(shortcut->active, pattern_bulk_regions(shortcut->pattern));
}

bool shortcut_is_due(const struct shortcut *shortcut)
{
	return traffic_is_due(&shortcut->traffic) && shortcut->state.now == SHORTCUT_IDLE &&
	       now_ns(shortcut) >= shortcut->retry_ns && !bulk_write_is_queued(shortcut);
}

/*
 * True if regions must now leave the route, the set whose writes bypass the daemon. Those that a resync needs
 * leave at once, but idle ones only when no large write is queued, for which the change would have to wait.
 */
static bool must_shrink(const struct shortcut *shortcut)
{
	return avoidance_meets(&shortcut->avoidance, &shortcut->routed.regions) ||
	       (!region_set_is_empty(&shortcut->idle) && !bulk_write_is_queued(shortcut));
}

static void add_busy_regions(const struct shortcut *shortcut, struct region_set *route)
{
	uint64_t limit = shortcut->context->host->config.linger_regions;
	struct region_set busy = REGION_SET_EMPTY;

	region_set_copy(&busy, &shortcut->traffic.regions);
	linger_select_routable(shortcut->linger, &busy);
	region_set_subtract(&busy, pattern_bulk_regions(shortcut->pattern));
	region_set_union_with(&busy, route);
	if (limit == 0 || region_set_count(&busy) <= limit)
		region_set_swap(route, &busy);
	region_set_fini(&busy);
}

static int longer_first(const void *a, const void *b)
{
	const struct window *left = a, *right = b;

	if (left->count != right->count)
		return left->count > right->count ? -1 : 1;
	return (left->first > right->first) - (left->first < right->first);
}

static void keep_longest_runs(struct region_set *route, size_t limit)
{
	struct window *runs;
	size_t count = 0;

	for (uint64_t first = 0, end = 0; region_set_next_run(route, end, &first, &end);)
		count++;
	if (count <= limit)
		return;
	runs = memory_new(count * sizeof(*runs));
	count = 0;
	for (uint64_t first = 0, end = 0; region_set_next_run(route, end, &first, &end);)
		runs[count++] = (struct window){.first = (region_t)first, .count = (uint32_t)(end - first)};
	qsort(runs, count, sizeof(*runs), longer_first);
	for (size_t i = limit; i < count; i++)
		region_set_remove_range(route, runs[i].first, window_limit(runs[i]));
	free(runs);
}

static void choose_route(struct shortcut *shortcut, struct region_set *ret_route)
{
	region_set_copy(ret_route, &shortcut->routed.regions);
	if (traffic_is_heavy(&shortcut->traffic))
		add_busy_regions(shortcut, ret_route);
	region_set_subtract(ret_route, &shortcut->idle);
	avoidance_remove_from(&shortcut->avoidance, ret_route);
	keep_longest_runs(ret_route, shortcut->context->host->config.route_runs);
}

/* --- the table helper, the process that changes the tables --- */

/*
 * Asserts that nothing can hold up the writes in flight, because the helper process waits for all of them
 * when it replaces the table of NAME:route (hazard S4).
 */
static void check_helper(const struct shortcut *shortcut, const struct table_plan *tables)
{
	const struct context *context = shortcut->context;

	INVARIANT(shortcut->state.now == SHORTCUT_IDLE && context->host->now_ns >= shortcut->retry_ns);
	INVARIANT(context_is_active(context) && context->devices.now == DEVICES_LIVE);
	INVARIANT(!context->host->config.no_shortcut);
	INVARIANT(!context->superblock.proposal.wanted && !change_failure_is_pending(context) &&
		  !context_superblock_is_old(context));
	INVARIANT(!slot_header(context->slot)->reconnect_open && !active_has_waiting_write(shortcut->active));
	INVARIANT(table_plan_members(tables) == superblock_members(&context->superblock) &&
		  disks_all_work(context));
	for (unsigned leg = 0; leg < LEGS; leg++)
		INVARIANT(!tables->legs[leg].suspended);
}

static struct route_plan *start_helper(struct shortcut *shortcut, const struct table_plan *tables,
				       enum shortcut_state state)
{
	const struct context *context = shortcut->context;
	struct route_plan *plan = effect_memory(&context->host->effects, sizeof(*plan));

	check_helper(shortcut, tables);
	INVARIANT(IMPLIES(state == SHORTCUT_POLLING, !region_set_is_empty(&shortcut->routed.regions) &&
							 context->host->now_ns >= shortcut->poll_ns));
	plan->tables = *tables;
	plan->is_first = region_set_is_empty(&shortcut->routed.regions);
	effect_add(&context->host->effects, EFFECT_ROUTE, disks_token(context, FOR_ROUTE))->route = plan;
	move(shortcut, state);
	return plan;
}

static bool change_route(struct shortcut *shortcut, const struct table_plan *tables)
{
	struct region_set route = REGION_SET_EMPTY;
	struct route_plan *plan = NULL;
	bool pays;

	choose_route(shortcut, &route);
	region_set_copy(&shortcut->adding, &route);
	region_set_subtract(&shortcut->adding, &shortcut->routed.regions);
	region_set_copy(&shortcut->leaving, &shortcut->routed.regions);
	region_set_subtract(&shortcut->leaving, &route);
	pays = traffic_is_heavy(&shortcut->traffic) &&
	       traffic_justifies(&shortcut->traffic, &shortcut->adding);
	if ((pays || must_shrink(shortcut)) && !region_set_equal(&route, &shortcut->routed.regions)) {
		/*
		 * Each region whose writes bypass the daemon must be marked, because the kernel writes there
		 * without a log request.
		 */
		assert(region_set_is_subset(&route, slot_marks(shortcut->context->slot)));
		INVARIANT(!region_set_is_empty(&shortcut->adding) ||
			  !region_set_is_empty(&shortcut->leaving));
		INVARIANT(!region_set_meets(&shortcut->adding, &shortcut->routed.regions) &&
			  !region_set_meets(&shortcut->leaving, &route));
		INVARIANT(!avoidance_meets(&shortcut->avoidance, &route) &&
			  !region_set_meets(&shortcut->idle, &route));
		plan = start_helper(shortcut, tables, SHORTCUT_ROUTING);
		plan->patience_ms = shortcut->patience_ms;
		for (uint64_t first = 0, end = 0; region_set_next_run(&route, end, &first, &end);)
			route_runs_append(&plan->runs,
					  (struct window){(region_t)first, (uint32_t)(end - first)});
		INVARIANT(plan->runs.count <= shortcut->context->host->config.route_runs);
		if (plan->is_first)
			shortcut->poll_ns = now_ns(shortcut) + LINGER_NS;
		region_set_union_with(&shortcut->routed.regions, &shortcut->adding);
	} else {
		region_set_clear(&shortcut->adding);
	}
	INVARIANT(IMPLIES(plan != NULL, region_set_is_subset(&route, &shortcut->routed.regions)));
	region_set_fini(&route);
	return plan != NULL;
}

/*
 * True if the set of regions that bypass the daemon may change now. It may not while any write waits for the
 * daemon, because the table change would wait for that write and hold up all others. It also gives way to a
 * table reload or a leg change, which are more urgent.
 */
static bool may_change_route(const struct shortcut *shortcut)
{
	const struct context *context = shortcut->context;

	return context_is_active(context) && plan_has_shortcut(context) &&
	       !context->superblock.proposal.wanted && disks_all_work(context) &&
	       !change_failure_is_pending(context) && !context_superblock_is_old(context) &&
	       !slot_header(context->slot)->reconnect_open && !active_has_waiting_write(shortcut->active);
}

bool shortcut_advance(struct shortcut *shortcut, const struct table_plan *tables)
{
	const struct context *context = shortcut->context;
	bool is_empty = region_set_is_empty(&shortcut->routed.regions);

	avoidance_update(&shortcut->avoidance);
	if ((is_empty && !shortcut_is_due(shortcut)) || shortcut->state.now != SHORTCUT_IDLE ||
	    !context_is_due(context, shortcut->retry_ns))
		return false;
	if (!may_change_route(shortcut))
		return false;
	if ((must_shrink(shortcut) ||
	     (shortcut_is_due(shortcut) && traffic_is_promising(&shortcut->traffic))) &&
	    change_route(shortcut, tables))
		return true;
	if (is_empty || !context_is_due(context, shortcut->poll_ns))
		return false;
	(void)start_helper(shortcut, tables, SHORTCUT_POLLING);
	return true;
}

static void route_changed(struct shortcut *shortcut)
{
	region_set_subtract(&shortcut->routed.regions, &shortcut->leaving);
	linger_expire(shortcut->linger, &shortcut->leaving);
	region_set_union_with(&shortcut->fresh, &shortcut->adding);
	region_set_clear(&shortcut->idle);
	shortcut->patience_ms = QUIESCE_MIN_NS / NS_PER_MS;
}

/*
 * Finds the idle regions, which will no longer bypass the daemon: those in a part of the mirror that had no
 * write between two polls (hazard W5). The regions that a journal or database log may be about to reach do
 * not count as idle.
 */
static void route_polled(struct shortcut *shortcut, const struct route_runs *written)
{
	region_set_copy(&shortcut->idle, &shortcut->routed.regions);
	region_set_subtract(&shortcut->idle, &shortcut->fresh);
	for (size_t i = 0; i < written->count; i++) {
		uint64_t end = MIN(window_limit(written->items[i]), context_regions(shortcut->context));

		region_set_remove_range(&shortcut->idle, written->items[i].first,
					extents_log_limit(shortcut->extents, (region_t)(end - 1)));
	}
	region_set_clear(&shortcut->fresh);
	shortcut->poll_ns = now_ns(shortcut) + LINGER_NS;
}

static void back_off(struct shortcut *shortcut)
{
	shortcut->retry_ns = now_ns(shortcut) + RETRY_PAUSE_FACTOR * NS_PER_MS * shortcut->patience_ms;
	shortcut->patience_ms = (unsigned)backoff_double(shortcut->patience_ms, QUIESCE_MIN_NS / NS_PER_MS,
							 QUIESCE_MAX_NS / NS_PER_MS);
}

void shortcut_helper_ended(struct shortcut *shortcut, const struct event *event)
{
	const struct route_result *result = event->tables.shortcut;
	bool is_clean = event->tables.error == 0 && result != NULL && result->is_clean;

	INVARIANT(shortcut_is_busy(shortcut));
	/*
	 * Log a table change that has timed out only when the timeout is about to reach its maximum. A single
	 * timeout is normal under load.
	 */
	if (event->tables.error != 0 &&
	    (event->tables.error != -EAGAIN || 2 * shortcut->patience_ms == QUIESCE_MAX_NS / NS_PER_MS))
		log_mirror(shortcut->context, LOG_NOTICE, "the write shortcut was not changed: %s",
			   event->tables.text);
	if (!is_clean)
		back_off(shortcut);
	if (event->tables.error == -EAGAIN) {
		region_set_subtract(&shortcut->routed.regions, &shortcut->adding);
		linger_begin_all(shortcut->linger, &shortcut->adding);
	} else if (!is_clean) {
		move(shortcut, SHORTCUT_BROKEN);
		return;
	} else if (shortcut->state.now == SHORTCUT_POLLING) {
		route_polled(shortcut, &result->written);
	} else {
		route_changed(shortcut);
	}
	region_set_clear(&shortcut->adding);
	move(shortcut, SHORTCUT_IDLE);
}

/*
 * All regions whose writes have bypassed the daemon are resynced, unless the dm-mirror that carried those
 * writes (NAME:direct) has ended without an error. A write that has failed on all legs may have left them
 * different (hazard W3).
 */
void shortcut_withdrawn(struct shortcut *shortcut, const struct route_result *result)
{
	if (result == NULL || !result->is_clean)
		slot_add_resync(shortcut->context->slot, &shortcut->routed.regions);
	INVARIANT((result != NULL && result->is_clean) ||
		  region_set_is_subset(&shortcut->routed.regions, slot_resync_bits(shortcut->context->slot)));
	linger_begin_all(shortcut->linger, &shortcut->routed.regions);
	region_set_clear(&shortcut->adding);
	region_set_clear(&shortcut->fresh);
	region_set_clear(&shortcut->idle);
	traffic_restart(&shortcut->traffic);
	move(shortcut, SHORTCUT_IDLE);
}

/* --- invariants --- */

void shortcut_check_invariants(const struct shortcut *shortcut)
{
	unsigned state = shortcut->state.now;

	INVARIANT(IMPLIES(state == SHORTCUT_IDLE || state == SHORTCUT_POLLING,
			  region_set_is_empty(&shortcut->adding)));
	/*
	 * Regions that begin or cease to bypass the daemon count as bypassing it, and so keep their marks,
	 * from before the table change starts until it has ended.
	 */
	INVARIANT(IMPLIES(state == SHORTCUT_ROUTING,
			  region_set_is_subset(&shortcut->adding, &shortcut->routed.regions) &&
			      region_set_is_subset(&shortcut->leaving, &shortcut->routed.regions)));
	INVARIANT(region_set_is_subset(&shortcut->idle, &shortcut->routed.regions));
}
