/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The latest epoch of a mirror that a node has heard of, and the disks that have all writes in it
 * (protocol/RECORDS).
 */
#ifndef PROTOCOL_HORIZON_H
#define PROTOCOL_HORIZON_H

#include "protocol/disk/superblock.h"

struct horizon {
	uint64_t generation;  /* 0: nothing is known */
	uint32_t disks[LEGS]; /* hashes of their UUIDs in descending order, then zeroes */
};

/* Of a mirror that was destroyed or released. */
#define HORIZON_ENDED ((struct horizon){.generation = UINT64_MAX})

static inline bool horizon_is_ended(const struct horizon *horizon)
{
	return horizon->generation == HORIZON_ENDED.generation;
}

void horizon_add(struct horizon *horizon, const struct uuid *disk);
bool horizon_equal(const struct horizon *a, const struct horizon *b);

/* The later one, or the disks that both have in the same epoch. */
struct horizon horizon_merge(const struct horizon *a, const struct horizon *b);

/* The disk of this leg may lack writes, whatever its superblock says. */
bool horizon_excludes(const struct horizon *horizon, const struct superblock *superblock, unsigned leg);

#endif
