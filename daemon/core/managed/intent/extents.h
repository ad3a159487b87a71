/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Decides when the first write to a region marks a whole extent, which is an aligned group of regions, and
 * when the marks of an extent may be cleared again.
 *
 * A busy writer with a large working set would need a new mark for nearly every write. So while new marks are
 * frequent, each one is widened to its extent. The extent is then "in use" until it has been idle for a
 * while. For a resync, a busy node clears only the requested regions of an extent, and its next write there
 * marks them all again at once (hazard C1).
 */
#ifndef DAEMON_CORE_MANAGED_INTENT_EXTENTS_H
#define DAEMON_CORE_MANAGED_INTENT_EXTENTS_H

#include "common/aging_set.h"
#include "daemon/core/managed/intent/yield.h"
#include "daemon/core/widening.h"

struct extents {
	const struct context *context;
	const struct yield *yield;

	/*
	 * The number of regions in an extent, the group that is marked together; 0 until the first extent is
	 * needed. Growing the mirror does not change it.
	 */
	uint32_t size;

	struct widening widening;

	struct aging_set used; /* the marked extents that were written recently, by number (region / size) */
};

void extents_fini(struct extents *extents);

/*
 * Record that a write needs new marks for `count` regions. If that happens often, whole extents are marked
 * instead of single regions.
 */
void extents_note_misses(struct extents *extents, size_t count);

/*
 * Record how long a write has waited for its marks. The slower marking is, the sooner whole extents are
 * marked instead of single regions.
 */
void extents_note_wait(struct extents *extents, uint64_t waited_ns);

/*
 * Returns the extents (aligned groups of regions) that should be marked when `region` needs a new mark, or an
 * empty window if the region alone should be marked.
 */
struct window extents_span(const struct extents *extents, region_t region);

/* Returns the extent that contains `region`, or the region alone if no extent size has been chosen yet. */
struct window extents_window(const struct extents *extents, region_t region);

/*
 * Returns the end of the range that a journal or database log (pattern.h) in `region` is expected to write
 * soon. That is the end of the following extent, or the end of the region if there are no extents.
 */
uint64_t extents_log_limit(const struct extents *extents, region_t region);

/* Choose the size of the extents, unless that has been done. */
void extents_enable(struct extents *extents);

/*
 * Returns the extents that should be marked now for a journal or database log (pattern.h) that writes in
 * `region`. The window is empty if they are marked and in use already, if there are no extents, or if they
 * would exceed --linger-regions.
 */
struct window extents_log_span(const struct extents *extents, region_t region);

/* Record that the extents that overlap `span` are in use, so that their marks stay until they are idle. */
void extents_add(struct extents *extents, struct window span);

/*
 * Record a write to `region`, which keeps its extent in use for longer. Returns true if the extent is in use,
 * so that the region's mark is cleared together with the extent and not on its own.
 */
bool extents_touch(struct extents *extents, region_t region);

/* Add all regions of the extents in use (marked as a whole, and recently written) to `regions`. */
void extents_add_used(const struct extents *extents, struct region_set *regions);

/* Record the extents that lie wholly within `regions` as in use, and remove them from that set. */
void extents_adopt(struct extents *extents, struct region_set *regions);

/*
 * End the use of the extents that have been idle for LINGER_NS, or of all extents if this node is idle while
 * a resync asks for marks to be cleared. Add their regions to `regions`, so that the caller clears the marks.
 */
void extents_take_due(struct extents *extents, struct region_set *regions);

void extents_forget(struct extents *extents);

#endif
