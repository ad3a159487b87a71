/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Tracks the regions in which a verify has found a fault that is not repaired yet.
 *
 * The superblock records only how many there are. The daemon that ran the verify also knows where they are,
 * and so notices when one of them is repaired.
 */
#ifndef DAEMON_CORE_MANAGED_RESYNC_FINDINGS_H
#define DAEMON_CORE_MANAGED_RESYNC_FINDINGS_H

#include "daemon/core/managed/metadata/context.h"

/*
 * The unrepaired faults of one kind that a verify has found: either differences between the legs, or
 * unreadable blocks. A zeroed struct is valid and empty.
 */
struct findings {
	/* The faulty regions that this daemon's own verify has found. */
	struct region_set located;
	/*
	 * The regions that some node has had to resync since the last resync ended. When the present one
	 * ends, the faults in them count as repaired.
	 */
	struct region_set resyncing;
	/*
	 * The number of regions in which a comparison of the legs has found a fault, according to the
	 * superblock. Which regions these are is not known. They may include those that this daemon has found
	 * itself (`located`).
	 */
	uint64_t recorded;
	/*
	 * True if the superblock's count of faulty regions has risen since this daemon began to compare the
	 * legs.
	 */
	bool is_newer_than_run;
	/*
	 * True if all legs are in sync, and the resync bitmaps of all nodes have been empty at some time
	 * since then. No present resync bit is then left over from a rebuild, so each causes a copy to all
	 * legs.
	 */
	bool bits_are_for_all;
};

void findings_fini(struct findings *findings);
uint64_t findings_count(const struct findings *findings);

/* Record the result of comparing the window: its regions are faulty, or they are not. */
void findings_update(struct findings *findings, struct window window, bool is_faulty);

/*
 * Call findings_begin() when this daemon begins to compare all regions of the legs (a verify), and
 * findings_complete() when it has finished. Its result then replaces the count of faulty regions that was
 * taken from the superblock. But if that count has risen in between, another node has found more. The count
 * then stays, unless this verify has repaired the legs.
 */
void findings_begin(struct findings *findings);
void findings_complete(struct findings *findings, bool has_repaired);

/*
 * Take over the number of faulty regions from the superblock. This forgets which regions this daemon has
 * found faulty, unless `keep_located` is set, which it must be while a verify runs on this node.
 */
void findings_adopt(struct findings *findings, uint64_t count, bool keep_located);

/*
 * Forget the faults that a verify has found in regions that a resync has overwritten, but only once the whole
 * resync has ended. Until then, the other leg's copy may still be needed.
 */
void findings_drop_resynced(struct findings *findings, const struct context *context);

#endif
