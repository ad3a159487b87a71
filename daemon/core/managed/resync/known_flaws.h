/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Keeps this node's view of the legs' flaws, which are blocks that one leg cannot read, or in which it
 * differs from the majority (DATA-PATH 3.2). The superblock has a list of them. The view is that list,
 * together with what this node has found or repaired since, which no ballot has stored in the superblock yet.
 */
#ifndef DAEMON_CORE_MANAGED_RESYNC_KNOWN_FLAWS_H
#define DAEMON_CORE_MANAGED_RESYNC_KNOWN_FLAWS_H

#include "daemon/core/managed/metadata/context.h"

struct known_flaws {
	const struct context *context;
	/*
	 * The regions in which this node has found or repaired unreadable or wrong blocks that the superblock
	 * may not reflect yet. `draft` is unused while this set is empty.
	 */
	struct region_set changed;
	/*
	 * The superblock as known_flaws_follow() last saw it, with this node's changes to its list of
	 * unreadable or wrong blocks.
	 */
	struct superblock draft;
};

void known_flaws_fini(struct known_flaws *known);

const struct flaws *known_flaws_get(const struct known_flaws *known);

/* True if a leg that has not failed is known to have unreadable or wrong blocks in the window. */
bool known_flaws_meet(const struct known_flaws *known, struct window window);

/*
 * Returns the number of regions in which a leg in sync has known unreadable or wrong blocks. When the list of
 * such blocks is full, several entries are joined into one range. That range may include sound regions, so it
 * is counted as one region.
 */
uint64_t known_flaws_regions(const struct known_flaws *known);

/*
 * Find the first offset in /dev/mapper/NAME at which the block may be unreadable or wrong on every leg in
 * sync. Returns false if there is none.
 */
bool known_flaws_find_damage(const struct known_flaws *known, uint64_t *ret_offset_bytes);

/*
 * Update the list of unreadable or wrong blocks after the regions of `window` were read from `legs` and
 * repaired. The entries for those legs and regions are replaced by `found`. Call it only when the repair's
 * writes are durable.
 */
void known_flaws_update(struct known_flaws *known, leg_set_t legs, struct window window,
			const struct flaws *found);

/*
 * If there is a new superblock, merge its list of unreadable or wrong blocks with what this node has found or
 * repaired but no ballot has stored yet. If the new list already has all of that, this node's own copy is
 * dropped.
 */
void known_flaws_follow(struct known_flaws *known);

/*
 * True if this node has changes to the list of unreadable or wrong blocks that the current superblock does
 * not record yet.
 */
bool known_flaws_await_record(const struct known_flaws *known);

#endif
