/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/intent/extents.h"

#include <sys/param.h>

#include "common/invariant.h"
#include "daemon/core/timers.h"

void extents_forget(struct extents *extents)
{
	aging_set_clear(&extents->used);
}

void extents_fini(struct extents *extents)
{
	aging_set_fini(&extents->used);
}

/* --- geometry --- */

static uint32_t extent_regions(const struct context *context)
{
	uint32_t regions = context->host->config.extent_regions;

	return regions != 0
		   ? regions
		   : widening_extent_regions(context->superblock.region_bytes, context_regions(context));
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
	return aligned_window(extents, region, MAX(extents->size, 1));
}

uint64_t extents_log_limit(const struct extents *extents, region_t region)
{
	uint64_t end = window_limit(extents_window(extents, region));

	return extents->size > 1 ? MIN(end + extents->size, context_regions(extents->context)) : end;
}

static bool is_in_use(const struct extents *extents, region_t region)
{
	return extents->size != 0 && aging_set_contains(&extents->used, region / extents->size);
}

/* --- widening --- */

void extents_enable(struct extents *extents)
{
	if (extents->size == 0)
		extents->size = extent_regions(extents->context);
}

static void choose_size(struct extents *extents)
{
	if (widening_extents(&extents->widening) > 0)
		extents_enable(extents);
}

void extents_note_misses(struct extents *extents, size_t count)
{
	widening_note_misses(&extents->widening, extents->context->host->now_ns, count);
	choose_size(extents);
}

void extents_note_wait(struct extents *extents, uint64_t waited_ns)
{
	widening_note_wait(&extents->widening, extents->context->host->now_ns, waited_ns);
	choose_size(extents);
}

/*
 * True if a write may also mark the unwritten regions of its extent (an aligned group of regions). It may not
 * while a failed leg has a disk that may return, because `re-add` copies every region that was marked in the
 * meantime.
 */
static bool may_mark_unwritten(const struct extents *extents)
{
	const struct superblock *superblock = &extents->context->superblock;

	for (unsigned leg = 0; leg < LEGS; leg++)
		if (leg_set_has(superblock_failed(superblock), leg) &&
		    !uuid_is_zero(&superblock->legs[leg].disk))
			return false;
	return true;
}

/* Returns `span`, or an empty window if marking it could raise the number of marks above --linger-regions. */
static struct window within_limit(const struct context *context, struct window span)
{
	uint64_t limit = context->host->config.linger_regions;

	return limit != 0 && region_set_count(slot_marks(context->slot)) + span.count > limit
		   ? (struct window){0}
		   : span;
}

struct window extents_span(const struct extents *extents, region_t region)
{
	uint64_t count = widening_extents(&extents->widening);

	if (is_in_use(extents, region) || (count > 1 && !may_mark_unwritten(extents)))
		count = 1;
	if (extents->size <= 1 || count == 0)
		return (struct window){0};
	return within_limit(extents->context, aligned_window(extents, region, extents->size * count));
}

struct window extents_log_span(const struct extents *extents, region_t region)
{
	struct window span = extents_window(extents, region);

	if (may_mark_unwritten(extents))
		span.count = (uint32_t)(extents_log_limit(extents, region) - span.first);
	if (extents->size <= 1 ||
	    (is_in_use(extents, region) && is_in_use(extents, (region_t)(window_limit(span) - 1))))
		return (struct window){0};
	return within_limit(extents->context, span);
}

void extents_add(struct extents *extents, struct window span)
{
	INVARIANT(extents->size > 1 && span.count > 0 &&
		  window_limit(span) <= context_regions(extents->context));
	if (aging_set_is_empty(&extents->used))
		extents->used.begun_ns = extents->context->host->now_ns;
	widening_note_write(&extents->widening, extents->context->host->now_ns);
	region_set_add_range(&extents->used.current, span.first / extents->size,
			     (window_limit(span) - 1) / extents->size + 1);
}

bool extents_touch(struct extents *extents, region_t region)
{
	region_t number;

	if (extents->size == 0)
		return false;
	widening_note_write(&extents->widening, extents->context->host->now_ns);
	number = region / extents->size;
	if (region_set_remove(&extents->used.previous, number))
		region_set_add(&extents->used.current, number);
	return region_set_contains(&extents->used.current, number);
}

static void add_regions(const struct extents *extents, const struct region_set *numbers,
			struct region_set *regions)
{
	for (uint64_t first = 0, end = 0; region_set_next_run(numbers, end, &first, &end);)
		region_set_add_range(regions, first * extents->size, end * extents->size);
	region_set_truncate(regions, context_regions(extents->context));
}

void extents_add_used(const struct extents *extents, struct region_set *regions)
{
	add_regions(extents, &extents->used.current, regions);
	add_regions(extents, &extents->used.previous, regions);
}

void extents_adopt(struct extents *extents, struct region_set *regions)
{
	uint64_t size = extents->size;

	for (uint64_t first = 0, end = 0; size > 1 && region_set_next_run(regions, end, &first, &end);) {
		uint64_t from = (first + size - 1) / size * size, to = end / size * size;

		if (from >= to)
			continue;
		extents_add(extents,
			    (struct window){.first = (region_t)from, .count = (uint32_t)(to - from)});
		region_set_remove_range(regions, from, to);
	}
}

/* --- ending the use of extents --- */

static bool resync_goes_first(const struct extents *extents)
{
	return yield_is_requested(extents->yield) &&
	       context_is_due(extents->context, extents->widening.written_ns + ACTIVITY_NS);
}

static void take_older(struct extents *extents, struct region_set *regions)
{
	struct region_set retired = REGION_SET_EMPTY;

	aging_set_retire(&extents->used, extents->context->host->now_ns, &retired);
	add_regions(extents, &retired, regions);
	region_set_fini(&retired);
}

void extents_take_due(struct extents *extents, struct region_set *regions)
{
	const struct context *context = extents->context;

	while (!aging_set_is_empty(&extents->used) &&
	       (resync_goes_first(extents) || context_is_due(context, extents->used.begun_ns + LINGER_NS)))
		take_older(extents, regions);
	INVARIANT(aging_set_is_empty(&extents->used) ||
		  context_awaits(context, extents->used.begun_ns + LINGER_NS));
}
