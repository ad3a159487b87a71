/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Decides when marks are cleared. A mark must stay while its region has unflushed writes, but each mark that
 * stays lengthens the resync after a crash.
 *
 * So a mark lingers after the last write. It is cleared when it is old, when too many marks linger, when its
 * extent is no longer in use, when a resync needs the region, or at deactivation. Clearing requires a flush
 * of the legs that began while the region was idle, and a durable resync bitmap.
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

	/* The regions whose mark is durable, and had no range lock when the headers were read afterwards. */
	struct region_set checked;
	/* The lingering regions outside the extents in use. Some of them may be active again. */
	struct aging_set idle;
	struct region_set expired; /* the regions whose marks are to be cleared without lingering */
	/* The number of regions in `idle.current`; UINT64_MAX forces the clearing of `idle.previous`. */
	uint64_t recent_count;

	struct machine state;
	struct region_set clearing;
	uint64_t ticket, retry_ns, failing_since_ns;
};

void linger_init(struct linger *linger, const struct context *context, const struct active *active,
		 struct yield *yield, struct extents *extents);
void linger_fini(struct linger *linger);

/* Let the mark of a region linger, because the region is no longer active. */
void linger_begin(struct linger *linger, region_t region);

/* Let the marks of all `regions` linger, because they are no longer active. This empties the set. */
void linger_begin_all(struct linger *linger, struct region_set *regions);

/* Have the marks of these regions cleared without lingering. The regions are no longer active. */
void linger_expire(struct linger *linger, const struct region_set *regions);

/* Cancel any clearing of the region's mark that is in progress, because the region is written again. */
void linger_end(struct linger *linger, region_t region);

/*
 * Mark the extents of `span`, except for the regions that a resync has locked or requested, and add the
 * marked regions to `marked`. The marks of an extent then linger together.
 */
void linger_widen(struct linger *linger, struct window span, struct region_set *marked);

/*
 * Add to `regions` those that are active in a dm-mirror table, and those whose mark lingers on its own.
 * Regions that are only routed, or that linger with their extent, are left out.
 */
void linger_add_written(const struct linger *linger, struct region_set *regions);

/*
 * A region is "checked" if its mark is durable, and a later read of the slot headers has shown no range lock
 * on it. Until the mark is cleared, writes to a checked region are admitted without metadata I/O.
 */
void linger_set_checked(struct linger *linger, region_t region);
void linger_set_all_checked(struct linger *linger, struct window window);
bool linger_is_checked(const struct linger *linger, region_t region);

/*
 * Turn `regions` into the set that may be routed: add the extents in use, and then keep only the regions that
 * are checked and whose marks are not being cleared.
 */
void linger_select_routable(const struct linger *linger, struct region_set *regions);

/*
 * Call when a new incarnation begins. The marks of the previous one are cleared soon, but only after this
 * node has flushed its disks. Another node may resync those regions, and its flush does not cover this node's
 * writes (hazard B7, write caches).
 */
void linger_restart(struct linger *linger);

/* Set the measured resync speed, which determines how many marks may linger. */
void linger_set_resync_speed(struct linger *linger, uint64_t bytes_per_s);

/*
 * True if a mark may be cleared only once its region is in the resync bitmap, because the legs may differ in
 * lingering regions. That is so if a leg has failed and only one member leg is left, or if another node has
 * declared this one dead and may have resynced those regions.
 */
bool linger_needs_resync(const struct linger *linger);

/*
 * True if marks should be cleared without delay, because a yield request covers one or too many linger. Marks
 * that are merely old do not count.
 */
bool linger_is_due(const struct linger *linger);

bool linger_is_idle(const struct linger *linger);

bool linger_advance(struct linger *linger);
void linger_flushed(struct linger *linger, bool success);

void linger_check_invariants(const struct linger *linger);
void linger_check_waits(const struct linger *linger);

#endif
