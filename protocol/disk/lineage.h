/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The history of a mirror can branch only at a forced decision: one that gives up disks without their ballots, as that of
 * `activate --degraded`. A superblock records the last two, and so shows its branch after all disks of that time have left.
 */
#ifndef PROTOCOL_DISK_LINEAGE_H
#define PROTOCOL_DISK_LINEAGE_H

#include "protocol/disk/superblock.h"

/* `next` has the legs that a forced ballot in that epoch decides. */
void lineage_record_forced(struct superblock *next, uint64_t epoch);

/* Both disks are in sync by their own superblocks, and one has gone past a forced decision of the other without it. */
bool lineages_differ(const struct superblock *a, const struct superblock *b);

/* The last forced decision of `a` keeps the disk of `b`. That disk has taken another one instead, and yet does not outrank `a`. */
bool lineage_has_rival(const struct superblock *a, const struct superblock *b);

/* `keep` has chosen a disk since both were written, so it no longer matters whether they diverge. */
bool lineages_are_discarded(const struct superblock *a, const struct superblock *b,
			    const struct superblock *current);

#endif
