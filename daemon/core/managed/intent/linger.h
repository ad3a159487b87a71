/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Decides when marks are cleared. A mark must stay while its region has unflushed writes, but each mark that
 * stays lengthens the resync after a crash.
 *
 * So a mark stays set for a while after the last write: it "lingers". It is cleared when it is old, when too
 * many marks linger, when its extent (extents.h) is no longer in use, when a resync needs the region, or at
 * deactivation. Clearing requires a flush of the legs that began while the region was idle, and a durable
 * resync bitmap.
 *
 * Example: a flush for an idle region begins, and 1 ms later the kernel writes there again. The flush may
 * have missed that write, so the mark stays until the region is idle and has been flushed once more.
 */
#ifndef DAEMON_CORE_MANAGED_INTENT_LINGER_H
#define DAEMON_CORE_MANAGED_INTENT_LINGER_H

#include "common/aging_set.h"
#include "daemon/core/managed/intent/extents.h"

struct linger {
	const struct context *context;
	const struct active *active;
	struct yield *yield;
	struct extents *extents;
	uint64_t resync_bytes_per_s;

	/*
	 * The regions whose mark is durable, and that no resync had locked when the slot headers were read
	 * afterwards.
	 */
	struct region_set checked;
	/*
	 * The regions whose marks are kept after their last write, except those kept as part of a whole
	 * extent. The kernel may be writing to some of them again.
	 */
	struct aging_set idle;
	struct region_set expired; /* the regions whose marks are to be cleared without the usual delay */
	/*
	 * The number of regions that have recently become idle and are still marked (`idle.current`).
	 * UINT64_MAX forces the marks of the older idle regions (`idle.previous`) to be cleared.
	 */
	uint64_t recent_count;

	struct machine state;
	struct region_set clearing;
	uint64_t ticket, retry_ns, failing_since_ns;
};

void linger_init(struct linger *linger, const struct context *context, const struct active *active,
		 struct yield *yield, struct extents *extents);
void linger_fini(struct linger *linger);

/* Call when the kernel may no longer write to the region. Its mark then stays set for a while. */
void linger_begin(struct linger *linger, region_t region);

/*
 * Call when the kernel may no longer write to any of `regions`. Their marks then stay set for a while. This
 * empties the set.
 */
void linger_begin_all(struct linger *linger, struct region_set *regions);

/* Have the marks of these regions cleared without the usual delay. The kernel no longer writes to them. */
void linger_expire(struct linger *linger, const struct region_set *regions);

/* Cancel any clearing of the region's mark that is in progress, because the region is written again. */
void linger_end(struct linger *linger, region_t region);

/*
 * Mark the extents (aligned groups of regions) of `span`, except for the regions that a resync has locked or
 * wants free of marks, and add the marked regions to `marked`. The marks of an extent are then kept, and
 * later cleared, together.
 */
void linger_widen(struct linger *linger, struct window span, struct region_set *marked);

/*
 * Add the recently written regions to `regions`: those that a dm-mirror table has marked and not cleared, and
 * those whose mark is kept after their last write. Regions that are written only through the shortcut, or
 * whose mark is kept only as part of a whole extent, are left out.
 */
void linger_add_written(const struct linger *linger, struct region_set *regions);

/*
 * A region is "checked" if its mark is durable, and a later read of the slot headers has shown no resync lock
 * on it. Until the mark is cleared, writes to a checked region are admitted without metadata I/O.
 */
void linger_set_checked(struct linger *linger, region_t region);
void linger_set_all_checked(struct linger *linger, struct window window);
bool linger_is_checked(const struct linger *linger, region_t region);

/*
 * Turn `regions` into the set whose writes may bypass the daemon. This first adds the extents (aligned groups
 * of regions) that were written recently. It then keeps only the regions whose mark is durable and not being
 * cleared, and that no resync has locked (linger_is_checked()).
 */
void linger_select_routable(const struct linger *linger, struct region_set *regions);

/*
 * Call when this node begins a new activation (incarnation) of the mirror. The marks of the previous one are
 * cleared soon, but only after this node has flushed its disks. Another node may resync those regions, and
 * its flush does not cover this node's writes (hazard B7, write caches).
 */
void linger_restart(struct linger *linger);

/* Set the measured resync speed, which determines how many marks may stay set after their last write. */
void linger_set_resync_speed(struct linger *linger, uint64_t bytes_per_s);

/*
 * True if a mark may be cleared only once its region is in the resync bitmap, because the legs may differ in
 * marked regions even after the last write. That is so if a leg has failed and only one leg is left, or if
 * another node has declared this one dead and may have resynced those regions.
 */
bool linger_needs_resync(const struct linger *linger);

/*
 * True if marks should be cleared without delay, because a resync or verify has asked for one to be cleared,
 * or because too many idle regions are marked. Marks that are merely old do not count.
 */
bool linger_is_due(const struct linger *linger);

bool linger_is_idle(const struct linger *linger);

bool linger_advance(struct linger *linger);
void linger_flushed(struct linger *linger, bool success);

void linger_check_invariants(const struct linger *linger);
void linger_check_waits(const struct linger *linger);

#endif
