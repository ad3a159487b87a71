/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Keeps this node's view of the legs' flaws (DATA-PATH 3.2): those in the superblock, updated by the results
 * of this node's merges that a leader has not recorded yet.
 */
#ifndef DAEMON_CORE_MANAGED_RESYNC_KNOWN_FLAWS_H
#define DAEMON_CORE_MANAGED_RESYNC_KNOWN_FLAWS_H

#include "daemon/core/managed/metadata/context.h"

struct known_flaws {
	const struct context *context;
	/*
	 * The regions in which this node's merges have changed the flaws. `draft` is unused while it is
	 * empty.
	 */
	struct region_set changed;
	/* The superblock as known_flaws_follow() last saw it, with this node's changes to the flaws. */
	struct superblock draft;
};

void known_flaws_fini(struct known_flaws *known);

const struct flaws *known_flaws_get(const struct known_flaws *known);

/* True if a member leg has a flaw in the window. */
bool known_flaws_meet(const struct known_flaws *known, struct window window);

/*
 * Returns the number of regions in which a leg in sync has a flaw. A range that was joined from several flaws
 * may include sound regions, so it counts as its first region only.
 */
uint64_t known_flaws_regions(const struct known_flaws *known);

/*
 * Find the first offset in /dev/mapper/NAME at which every leg in sync may be flawed. Returns false if there
 * is none.
 */
bool known_flaws_find_damage(const struct known_flaws *known, uint64_t *ret_offset_bytes);

/*
 * Replace the flaws of `legs` in the window by those that a merge has `found`. Call it only when the writes
 * of that merge are durable.
 */
void known_flaws_update(struct known_flaws *known, leg_set_t legs, struct window window,
			const struct flaws *found);

/* If the superblock has changed, carry this node's changes over to it, or drop them if it has them all. */
void known_flaws_follow(struct known_flaws *known);

/* True if this node has changes to the flaws that the current superblock does not record yet. */
bool known_flaws_await_record(const struct known_flaws *known);

#endif
