/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The member signature: one sector that makes libblkid, and with it mkfs and pvcreate, see a leg as occupied.
 *
 * libblkid has no prober for the superblock. It does report xfs_external_log for a log record header in any
 * sector of the first 256 KiB. Nothing scans for such a log, and XFS uses one only if it is named and has the
 * file system's UUID. The signature holds no state, and a leg works without it.
 *
 *   offset  bytes  field (big-endian)
 *   0       4      0xfeedbabe
 *   8       4      version: 2
 *   12      4      length: 512
 *   48      45     "mirrorlogd member, not an XFS log. Do not use"
 *   300     4      format: 1
 *   304     16     UUID of the mirror
 */
#ifndef PROTOCOL_SIGNATURE_H
#define PROTOCOL_SIGNATURE_H

#include "protocol/disk/superblock.h"

/* The signature lies in sector 4 of the last superblock block, which belongs to node 32. */
#define SIGNATURE_BLOCK_OFFSET ((uint64_t)(SUPERBLOCKS_MAX - 1) * BLOCK_BYTES)
#define SIGNATURE_IN_BLOCK     2048
#define SIGNATURE_OFFSET       (SIGNATURE_BLOCK_OFFSET + SIGNATURE_IN_BLOCK)

/* Fills one sector with the signature that makes libblkid see a leg as occupied. */
void signature_encode(const struct uuid *mirror, uint8_t *ret_sector);

/*
 * True if the sector is the signature that marks a leg as occupied for libblkid. That stays true after
 * wipefs(8) has erased the magic number, which harms no data.
 */
bool signature_is_sector(const uint8_t *sector);

#endif
