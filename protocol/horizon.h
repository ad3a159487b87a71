/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A horizon is the latest epoch of a mirror that a node has heard of, with the disks that are in sync in that
 * epoch (protocol/RECORDS).
 */
#ifndef PROTOCOL_HORIZON_H
#define PROTOCOL_HORIZON_H

#include "protocol/disk/superblock.h"

struct horizon {
	/* The superblock generation with which the latest known epoch began; 0: nothing is known. */
	uint64_t generation;
	/* Hashes of the UUIDs of the disks in sync, in descending order and followed by zeroes. */
	uint32_t disks[LEGS];
};

/*
 * Says that a mirror was destroyed, or turned back into plain disks: it is later than every epoch, and has no
 * disk in sync.
 */
#define HORIZON_ENDED ((struct horizon){.generation = UINT64_MAX})

static inline bool horizon_is_ended(const struct horizon *horizon)
{
	return horizon->generation == HORIZON_ENDED.generation;
}

void horizon_add(struct horizon *horizon, const struct uuid *disk);
bool horizon_equal(const struct horizon *a, const struct horizon *b);

/*
 * Combines two nodes' knowledge of the disks in sync. Returns that of the later epoch or, if the epochs are
 * equal, the disks that both list.
 */
struct horizon horizon_merge(const struct horizon *a, const struct horizon *b);

/*
 * True if the leg's disk may lack writes whatever its superblock says, because it is not listed as in sync
 * for the superblock's epoch or a later one.
 */
bool horizon_excludes(const struct horizon *horizon, const struct superblock *superblock, unsigned leg);

#endif
