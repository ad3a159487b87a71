/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Reads the metadata of a leg block by block, after a larger read has failed. Each unreadable block is
 * replaced by the safest content that it could have:
 *
 *   a block of a bitmap   all regions are set
 *   a slot header         a marker that counts as a damaged header, and so as a resync lock on all regions,
 *                         until the slot is rewritten or recovered (slot.h)
 *   a superblock's block  no superblock, and a marker in place of the heartbeat (heartbeat.h)
 *
 * In format version 2, a node stores every record that counts in both of its superblock blocks. In version 1
 * an unreadable block may hide the newest superblock, so the read fails except in three cases: the disk is
 * rebuilding; the block's node has no slot; or that node has never used this disk, and no leg change is
 * proposed.
 */
#ifndef PROTOCOL_SALVAGE_H
#define PROTOCOL_SALVAGE_H

#include "protocol/disk/superblock.h"

/* Reads one block. Returns 0 or a negative errno. */
typedef int salvage_read_fn(void *context, uint64_t offset_bytes, uint8_t *ret_block);

/* True if the error can mean that the disk is present, but cannot read the data at some place. */
bool error_is_unreadable(int error);

bool salvage_is_marker(const uint8_t sector[SECTOR_BYTES]);

/*
 * Reads a range of metadata block by block, and substitutes safe content for unreadable blocks. `scratch` is
 * one block that `read_fn` can read into. Returns 0 or a negative errno.
 */
int salvage_read(salvage_read_fn *read_fn, void *context, uint64_t offset_bytes, size_t size_bytes,
		 uint8_t *ret_bytes, uint8_t *scratch);

#endif
