/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The rules for superblocks of format version 1, which `create` wrote up to release 0.7, and daemons up to
 * 0.3. A mirror keeps such superblocks until its first ballot, and its failed disks and spares keep them for
 * good. mirrorlogctl still writes one as the first superblock of a disk that is to join as leg 0 or 1,
 * because release 0.7 recognizes a new disk by that.
 */
#ifndef PROTOCOL_SUPERBLOCK_V1_H
#define PROTOCOL_SUPERBLOCK_V1_H

#include "protocol/disk/superblock.h"

/*
 * Returns the block in which format version 1 stores the superblock with this generation (sequence number).
 */
unsigned superblock_block(uint64_t generation);

/*
 * Completes the newest superblock of a version 1 disk from the disk's other superblocks. The settings and the
 * result of the last `verify` come from the newest one that records them. The size is the largest of all,
 * because a second leader may not have known that the mirror has grown.
 */
void superblock_v1_complete(struct superblock *newest, const uint8_t bytes[SUPERBLOCK_AREA_BYTES]);

/*
 * Completes a version 1 superblock from another read: it takes a larger size, and the `upkeep` fields that a
 * torn read has missed. Returns true if `superblock` has changed, which never happens in version 2.
 */
bool superblock_v1_amend(struct superblock *superblock, const struct superblock *other);

/*
 * Returns the number from which a node derives its first heartbeat count on a disk with this superblock
 * (heartbeats_base()). It rises with each superblock of format version 1, and is constant after the
 * conversion to version 2.
 */
uint64_t superblock_era(const struct superblock *superblock);

/*
 * Converts a superblock of format version 1 to the version 2 superblock with which the first epoch begins. A
 * superblock of version 2 is returned as it was when its epoch began.
 */
struct superblock superblock_converted(const struct superblock *superblock);

/* --- comparing the superblocks of two disks, where version 1 has nothing but the clock --- */

/*
 * True if, by the timestamps of format version 1, the disk of `b` has entered its present state no earlier
 * than the time that `a` records for that leg.
 */
bool superblock_v1_has_rejoined(const struct superblock *a, const struct superblock *b);

/*
 * True if, by the timestamps of format version 1, no leg of `a` has changed since `b` failed the disk of `a`.
 */
bool superblock_v1_precedes_failure(const struct superblock *a, const struct superblock *b);

/*
 * True if `a` is the version 1 superblock of a rebuilding disk, and `b` has version 2. Such a disk is new, is
 * about to return, or has just joined, and so has no data of its own.
 */
bool superblock_v1_has_no_history(const struct superblock *a, const struct superblock *b);

/*
 * True if comparing the generations does not show which superblock is current. That is so if `a` has format
 * version 1, whose generations follow the clock. It is also so if both are of the first epoch, which is a
 * copy of a version 1 superblock: `activate --degraded` on a disk that had failed copies an outdated one.
 */
bool superblock_v1_is_unranked(const struct superblock *a, const struct superblock *b);

#endif
