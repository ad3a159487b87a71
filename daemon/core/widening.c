/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/widening.h"

#include "common/duration.h"
#include "common/invariant.h"
#include "daemon/core/core.h"
#include "daemon/core/timers.h"

#define EXTENT_BYTES (UINT64_C(64) << 20)
/*
 * A busy writer marks whole groups of regions (extents) at once. On a small mirror, the extents are made
 * smaller, so that the mirror has at least this many.
 */
#define EXTENTS_MIN 64

/*
 * A node begins to mark whole groups of regions at once when it needs `busy_misses` new marks in a second. It
 * stops only when the rate falls below `busy_misses` / HYSTERESIS. The rate drops as more of the working set
 * is marked, so with a single threshold the last groups would never be marked.
 */
#define HYSTERESIS 8

/*
 * Storing a new mark stalls all writes of the node. So the more new marks a node needs, the more groups of
 * regions (extents) it marks at once. The number of extents doubles for every SPAN_STEP_FACTOR *
 * `busy_misses` new marks per second, but at most SPAN_DOUBLINGS_MAX times.
 */
#define SPAN_STEP_FACTOR   4
#define SPAN_DOUBLINGS_MAX 4

/*
 * When a node counts its new marks per second, a mark counts once more for each SLOW_MARK_NS that it took to
 * store. This is the most that is added for one mark.
 */
#define SLOW_MARK_MISSES 6

uint32_t widening_extent_regions(uint64_t region_bytes, uint64_t regions)
{
	uint64_t size = EXTENT_BYTES / region_bytes;

	while (size > 1 && size * EXTENTS_MIN > regions)
		size /= 2;
	return size == 0 ? 1 : (uint32_t)size;
}

static void add_load(struct widening *widening, uint64_t now_ns, uint64_t load)
{
	uint64_t seconds = (now_ns - widening->second_ns) / CORE_NS_PER_S;
	uint64_t full_load = (uint64_t)widening->busy_misses * SPAN_STEP_FACTOR * SPAN_DOUBLINGS_MAX;

	if (seconds > 0) {
		widening->busy &= widening->misses * HYSTERESIS >= widening->busy_misses * seconds;
		widening->previous_load = widening->busy ? widening->load / seconds : 0;
		widening->second_ns = now_ns;
		widening->misses = widening->load = 0;
	}
	widening->load += load;
	/*
	 * A writer that needs `full_load` new marks in a second gets the largest number of regions marked at
	 * once. If a writer needs half as many in the first quarter of a second, its rate is twice as high.
	 * So give it that largest number now, without waiting for the count to reach `full_load`.
	 */
	if (now_ns < widening->second_ns + ACTIVITY_NS / 4 && widening->load >= full_load / 2 &&
	    widening->load < full_load)
		widening->load = full_load;
	widening->busy |= widening->load >= widening->busy_misses;
}

void widening_note_write(struct widening *widening, uint64_t now_ns)
{
	widening->busy &= now_ns < widening->written_ns + 2 * ACTIVITY_NS;
	widening->written_ns = now_ns;
}

void widening_note_misses(struct widening *widening, uint64_t now_ns, uint64_t count)
{
	widening_note_write(widening, now_ns);
	add_load(widening, now_ns, count);
	widening->misses += count;
	INVARIANT(widening->written_ns == now_ns && widening->misses <= widening->load);
	INVARIANT(now_ns - widening->second_ns < CORE_NS_PER_S);
}

void widening_note_wait(struct widening *widening, uint64_t now_ns, uint64_t waited_ns)
{
	uint64_t load = waited_ns / SLOW_MARK_NS;

	add_load(widening, now_ns, load < SLOW_MARK_MISSES ? load : SLOW_MARK_MISSES);
}

uint32_t widening_extents(const struct widening *widening)
{
	uint64_t load = widening->load > widening->previous_load ? widening->load : widening->previous_load;
	uint64_t doublings = load / SPAN_STEP_FACTOR / widening->busy_misses;

	return widening->busy ? 1u << (doublings < SPAN_DOUBLINGS_MAX ? doublings : SPAN_DOUBLINGS_MAX) : 0;
}
