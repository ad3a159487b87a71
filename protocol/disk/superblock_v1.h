/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What is particular to superblocks of version 1, which releases 0.2 and 0.3 write. A daemon only reads them. mirrorlogctl writes
 * them for a mirror that has not been converted, so that those releases can still use it.
 */
#ifndef PROTOCOL_SUPERBLOCK_V1_H
#define PROTOCOL_SUPERBLOCK_V1_H

#include "protocol/disk/superblock.h"

/* The generation of the next superblock that `node` writes. It follows the clock. */
uint64_t superblock_generation_after(uint64_t generation, uint64_t wall_s, node_id_t node);

/* The block that holds a superblock of this generation. */
unsigned superblock_block(uint64_t generation);

/*
 * Complete the newest superblock of a disk from the others. If it has no UPKEEP record, the settings and the last verify are those
 * of the newest one that has. The size is the largest of all, because a second leader may not have known of a grow.
 */
void superblock_v1_complete(struct superblock *newest, const uint8_t bytes[SUPERBLOCK_AREA_BYTES]);

/* The same from a superblock that was read elsewhere. Returns true if that changes it, which it never does in version 2. */
bool superblock_v1_amend(struct superblock *superblock, const struct superblock *other);

/* Heartbeat counts that begin under this superblock derive from the result (heartbeats_base()). The conversion fixes it. */
uint64_t superblock_era(const struct superblock *superblock);

/* The superblock with which the first epoch begins. One of version 2 is returned as its epoch began. */
struct superblock superblock_converted(const struct superblock *superblock);

#endif
