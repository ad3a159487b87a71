/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Reads the metadata of a leg block by block, after a larger read has failed. Each unreadable block is replaced by the safest
 * content that it could have:
 *
 *   a block of a bitmap   all regions are set
 *   a slot header         a marker, which is a damaged header and so locks everything until it is rewritten or recovered (slot.h)
 *   a superblock's block  no superblock, and a marker in place of the heartbeat (heartbeat.h)
 *
 * Version 2 keeps every record that counts in both blocks of its writer. In version 1 the block may hide the newest superblock, so
 * the read fails unless the disk is rebuilding, or its node has no slot, or has never used this disk and no proposal is open.
 */
#ifndef PROTOCOL_SALVAGE_H
#define PROTOCOL_SALVAGE_H

#include "protocol/disk/superblock.h"

/* Reads one block. Returns 0 or a negative errno. */
typedef int salvage_read_fn(void *context, uint64_t offset_bytes, uint8_t *ret_block);

/* The disk is there, but cannot read what is stored at some place. */
bool error_is_unreadable(int error);

bool salvage_is_marker(const uint8_t sector[SECTOR_BYTES]);

/* `scratch` is one block that `read_fn` can read into. Returns 0 or a negative errno. */
int salvage_read(salvage_read_fn *read_fn, void *context, uint64_t offset_bytes, size_t size_bytes,
		 uint8_t *ret_bytes, uint8_t *scratch);

#endif
