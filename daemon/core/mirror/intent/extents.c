/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/mirror/intent/extents.h"

#include <stdlib.h>

#include "common/memory.h"
#include "daemon/core/mirror/metadata/regions.h"

#define EXTENT_BYTES (UINT64_C(64) << 20)
#define EXTENTS_MIN  64 /* in a mirror */

#define IDLE_NS	 (30 * CORE_NS_PER_S) /* an extent is given up after one to two such periods without a write */
#define QUIET_NS (10 * CORE_NS_PER_S) /* after a yield request, because the next one is likely */

/* Widening ends at a lower rate than it begins, or the last extents of a working set would never be marked. */
#define HYSTERESIS 8

/* A new mark stalls all writes of the node. So at each multiple of this rate, twice as many extents are marked at once. */
#define SPAN_STEP_FACTOR   4
#define SPAN_DOUBLINGS_MAX 4

struct extents {
	const struct context *context;
	const struct yield *yield;

	uint32_t size; /* in regions; 0 until the first is needed. It stays when the mirror grows */

	uint64_t second_ns, misses; /* the current second of the count */
	uint64_t previous_misses;
	bool misses_are_frequent;
	uint64_t quiet_until_ns;

	struct region_set recent, older; /* numbers of extents */
	uint64_t period_ns;		 /* when `recent` began */
};

struct extents *extents_new(const struct context *context, const struct yield *yield)
{
	struct extents *extents = memory_new(sizeof(*extents));

	extents->context = context;
	extents->yield = yield;
	return extents;
}

void extents_forget(struct extents *extents)
{
	region_set_clear(&extents->recent);
	region_set_clear(&extents->older);
}

void extents_free(struct extents *extents)
{
	region_set_fini(&extents->recent);
	region_set_fini(&extents->older);
	free(extents);
}

static bool are_none(const struct extents *extents)
{
	return region_set_is_empty(&extents->recent) && region_set_is_empty(&extents->older);
}

/* --- geometry --- */

static uint32_t extent_regions(const struct context *context)
{
	uint64_t regions = EXTENT_BYTES / context->label.region_bytes;

	if (context->host->config.extent_regions != 0)
		return context->host->config.extent_regions;
	while (regions > 1 && regions * EXTENTS_MIN > context_regions(context))
		regions /= 2;
	return regions == 0 ? 1 : (uint32_t)regions;
}

static struct window aligned_window(const struct extents *extents, uint64_t region, uint64_t size)
{
	uint64_t first = region - region % size, end = first + size;

	if (end > context_regions(extents->context))
		end = context_regions(extents->context);
	return (struct window){.first = (region_t)first, .count = (uint32_t)(end - first)};
}

struct window extents_window(const struct extents *extents, region_t region)
{
	return aligned_window(extents, region, extents->size);
}

static uint64_t span_regions(const struct extents *extents)
{
	uint64_t misses = extents->misses > extents->previous_misses ? extents->misses
								     : extents->previous_misses;
	uint64_t doublings = misses / SPAN_STEP_FACTOR / extents->context->host->config.widening_misses;

	return (uint64_t)extents->size << (doublings < SPAN_DOUBLINGS_MAX ? doublings : SPAN_DOUBLINGS_MAX);
}

struct window extents_span(const struct extents *extents, region_t region)
{
	return aligned_window(extents, region, span_regions(extents));
}

/* --- widening --- */

static void count_misses(struct extents *extents, size_t count)
{
	const struct host *host = extents->context->host;
	uint64_t seconds = (host->now_ns - extents->second_ns) / CORE_NS_PER_S;

	if (seconds > 0) {
		if (extents->misses * HYSTERESIS < host->config.widening_misses * seconds)
			extents->misses_are_frequent = false;
		extents->second_ns = host->now_ns;
		extents->previous_misses = extents->misses / seconds;
		extents->misses = 0;
	}
	extents->misses += count;
	extents->misses_are_frequent |= extents->misses >= host->config.widening_misses;
}

static bool is_quiet(const struct extents *extents)
{
	return extents->context->host->now_ns >= extents->quiet_until_ns &&
	       !yield_is_requested(extents->yield);
}

/* A leg that is out would have to be given all marked regions. */
static bool resync_is_expected(const struct context *context)
{
	for (node_id_t node = 1; node <= context->label.areas; node++) {
		const struct said_mirror *said = context_said(context, node);

		if (said != NULL && !region_set_is_empty(&said->dirt))
			return true;
	}
	return !context_legs_are_in_sync(context) || context->area->header.lock.count > 0 ||
	       !region_set_is_empty(&context->area->dirt);
}

static bool exceeds_option(const struct extents *extents, size_t count)
{
	uint64_t limit = extents->context->host->config.linger_regions;

	return limit != 0 &&
	       region_set_count(&extents->context->area->marks) + count * span_regions(extents) > limit;
}

bool extents_note_misses(struct extents *extents, size_t count)
{
	count_misses(extents, count);
	if (!extents->misses_are_frequent || !is_quiet(extents) || resync_is_expected(extents->context))
		return false;
	if (extents->size == 0)
		extents->size = extent_regions(extents->context);
	return extents->size > 1 && !exceeds_option(extents, count);
}

void extents_add(struct extents *extents, struct window span)
{
	if (are_none(extents))
		extents->period_ns = extents->context->host->now_ns;
	region_set_add_range(&extents->recent, span.first / extents->size,
			     (window_limit(span) - 1) / extents->size + 1);
}

bool extents_touch(struct extents *extents, region_t region)
{
	region_t number;

	if (extents->size == 0)
		return false;
	number = region / extents->size;
	if (region_set_remove(&extents->older, number))
		region_set_add(&extents->recent, number);
	return region_set_contains(&extents->recent, number);
}

/* --- giving up --- */

void extents_update(struct extents *extents)
{
	if (yield_is_requested(extents->yield))
		extents->quiet_until_ns = extents->context->host->now_ns + QUIET_NS;
}

static void take_older(struct extents *extents, struct region_set *regions)
{
	region_set_subtract(&extents->older, &extents->recent);
	for (region_t number = 0; region_set_next(&extents->older, number, &number); number++) {
		struct window window = extents_window(extents, number * extents->size);

		region_set_add_range(regions, window.first, window_limit(window));
	}
	region_set_move(&extents->older, &extents->recent);
	extents->period_ns = extents->context->host->now_ns;
}

void extents_take_due(struct extents *extents, struct region_set *regions)
{
	const struct context *context = extents->context;

	while (!are_none(extents) &&
	       (!is_quiet(extents) || context_is_due(context, extents->period_ns + IDLE_NS)))
		take_older(extents, regions);
}
