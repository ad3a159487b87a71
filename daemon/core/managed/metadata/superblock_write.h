/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The pending write of a superblock, one for each leg.
 *
 * A superblock shares its block with a heartbeat of this node. So superblock.c only requests the write, and heartbeat.c carries it
 * out after it has read and checked that block.
 */
#ifndef DAEMON_CORE_MIRROR_METADATA_SUPERBLOCK_WRITE_H
#define DAEMON_CORE_MIRROR_METADATA_SUPERBLOCK_WRITE_H

#include "daemon/core/managed/metadata/context.h"

struct superblock_write {
	enum { WRITE_NONE, WRITE_QUEUED, WRITE_IN_FLIGHT, WRITE_ENDED } stage;
	int error;
	uint64_t offset_bytes;
	uint8_t block[BLOCK_BYTES];
};

/* --- for superblock.c --- */

/* Write one of this node's superblock blocks, keeping its heartbeat. The leg's disk must be open. */
void superblock_write_queue(const struct context *context, unsigned leg, uint64_t offset_bytes,
			    const uint8_t block[BLOCK_BYTES]);

/* Let a queued write fail once the disk has not answered for a heartbeat interval. `pending_ns` is how long it has not. */
void superblock_write_withdraw(const struct context *context, unsigned leg, uint64_t pending_ns);

/* Drop a queued write without a result. Returns false if it has begun. */
bool superblock_write_cancel(const struct context *context, unsigned leg);

/* True, once, when the write has ended. `ret_error` is then 0 or a negative errno. */
bool superblock_write_take_result(const struct context *context, unsigned leg, int *ret_error);

/* --- for heartbeat.c --- */

bool superblock_write_is_queued(const struct context *context, unsigned leg);
uint64_t superblock_write_offset(const struct context *context, unsigned leg);

/* The disk is closed or unreadable. Does nothing unless a write is queued. */
void superblock_write_fail_queued(const struct context *context, unsigned leg);

/* `bytes` is the superblock area as it was just read. Returns the block to write. */
const uint8_t *superblock_write_begin(const struct context *context, unsigned leg, const uint8_t *bytes);

/* Returns false if no superblock was in flight. */
bool superblock_write_ended(const struct context *context, unsigned leg, int error);

#endif
