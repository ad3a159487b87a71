/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The history of a mirror can branch only at a forced decision: one that gives up disks without reading the
 * ballots on them, as `activate --degraded` does. A superblock records the last two forced decisions, and so
 * shows its branch even after all disks of that time have left the mirror.
 */
#ifndef PROTOCOL_DISK_LINEAGE_H
#define PROTOCOL_DISK_LINEAGE_H

#include "protocol/disk/superblock.h"

/*
 * Records in `next` that a ballot in `epoch` has given up disks by force, as `activate --degraded` does.
 * `next` must already have the leg states that the ballot decides.
 */
void lineage_record_forced(struct superblock *next, uint64_t epoch);

/*
 * True if the histories of two disks have branched: each is in sync by its own superblock, but one has
 * continued without a decision to give up disks (as by `activate --degraded`) that the other records.
 */
bool lineages_differ(const struct superblock *a, const struct superblock *b);

/*
 * True if the disk of `b` has followed a competing decision. The last `activate --degraded` or similar
 * decision in `a` keeps that disk in sync, but the disk has taken another decision instead, and its epoch is
 * no later than that of `a`.
 */
bool lineage_has_rival(const struct superblock *a, const struct superblock *b);

/*
 * True if `current` shows that `mirrorlogctl keep` has chosen a disk since `a` and `b` were written, so that
 * it no longer matters whether those two diverge.
 */
bool lineages_are_discarded(const struct superblock *a, const struct superblock *b,
			    const struct superblock *current);

#endif
