/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A mark must outlast the unflushed writes of its region, but each mark that stays lengthens the resync after a crash.
 *
 * So a mark lingers after the last write, and is cleared when it is old, when too many linger, when its extent is given up,
 * when a resync needs the region, or at deactivation. That takes a flush of the legs that began while the region was idle, and
 * a durable resync bitmap.
 *
 * Example: a flush for an idle region begins, and 1 ms later the kernel writes there again. The flush may have missed that
 * write, so the mark stays until the region is idle and flushed once more.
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

	struct region_set checked;
	struct aging_set idle;	   /* some of these regions may be active again */
	struct region_set expired; /* to be cleared at once */
	uint64_t recent_count;	   /* in its current generation */

	struct machine state;
	struct region_set clearing;
	uint64_t ticket, retry_ns, failing_since_ns;
};

void linger_init(struct linger *linger, const struct context *context, const struct active *active,
		 struct yield *yield, struct extents *extents);
void linger_fini(struct linger *linger);

/* The region is no longer active. */
void linger_begin(struct linger *linger, region_t region);

/* The same for all of these, which the call takes out of the set. */
void linger_begin_all(struct linger *linger, struct region_set *regions);

/* These regions are no longer active, and their bits need not linger. */
void linger_expire(struct linger *linger, const struct region_set *regions);

/* The region is written again. */
void linger_end(struct linger *linger, region_t region);

/* Mark the extents of `span` except where resync works, and add those regions to `marked`. The bits of an extent linger together. */
void linger_widen(struct linger *linger, struct window span, struct region_set *marked);

/* Add the marked regions that were written lately, or are being written, without the rest of their extents. */
void linger_add_written(const struct linger *linger, struct region_set *regions);

/* The region's bit is durable, and the range locks were read since. Until the bit is cleared, writes there need no I/O. */
void linger_set_checked(struct linger *linger, region_t region);
void linger_set_all_checked(struct linger *linger, struct window window);
bool linger_is_checked(const struct linger *linger, region_t region);

/* Add the extents that are in use to the set. Then keep only the regions that are checked, and are not being cleared. */
void linger_select_routable(const struct linger *linger, struct region_set *regions);

/*
 * A new incarnation begins. The bits of the previous one stay until this node has flushed its disks: another node may resync
 * those regions, and its flush does not cover this node's writes (hazard B7, write caches).
 */
void linger_restart(struct linger *linger);

/* The measured resync speed determines how many bits may linger. */
void linger_set_resync_speed(struct linger *linger, uint64_t bytes_per_s);

/*
 * The legs may differ in lingering regions, because a leg is out, or because a node that has declared this one dead has resynced
 * there. A bit is then cleared only if its region is also in the resync bitmap.
 */
bool linger_needs_resync(const struct linger *linger);

/* False if linger_advance() has nothing to clear for certain. */
bool linger_is_due(const struct linger *linger);

bool linger_is_idle(const struct linger *linger);

bool linger_advance(struct linger *linger);
void linger_flushed(struct linger *linger, bool success);

void linger_check_invariants(const struct linger *linger);
void linger_check_waits(const struct linger *linger);

#endif
