/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Decides when a first write marks its whole extent, and when such extents are given up again.
 *
 * A busy writer with a large working set would need a new mark for nearly every write. So while new marks are frequent, each one
 * is widened to an aligned extent. An extent stays marked until it is idle, or until a resync needs any region (hazard C1).
 */
#ifndef DAEMON_CORE_MIRROR_INTENT_EXTENTS_H
#define DAEMON_CORE_MIRROR_INTENT_EXTENTS_H

#include "daemon/core/mirror/intent/yield.h"

struct extents *extents_new(const struct context *context, const struct yield *yield);
void extents_free(struct extents *extents);

/* The extent that contains the region. */
struct window extents_window(const struct extents *extents, region_t region);

/* The aligned extents that a new mark in the region is widened to now. */
struct window extents_span(const struct extents *extents, region_t region);

/* That many regions need a new mark. Returns true if their extents are to be marked. */
bool extents_note_misses(struct extents *extents, size_t count);

/* These extents are marked. */
void extents_add(struct extents *extents, struct window span);

/* The region was written. Returns true if its extent is marked as a whole. */
bool extents_touch(struct extents *extents, region_t region);

/* Call whenever the yield requests may have changed. */
void extents_update(struct extents *extents);

/* Give up the extents that are due, and add their regions to the set. */
void extents_take_due(struct extents *extents, struct region_set *regions);

void extents_forget(struct extents *extents);

#endif
