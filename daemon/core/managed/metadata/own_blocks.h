/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Stores records in this node's two blocks of each leg's superblock area. A record is a superblock, or an
 * accept record: the configuration that a ballot has chosen, before it becomes the next epoch.
 *
 * The two blocks are written in turn, each time with a heartbeat and after a check of the disk (heartbeat.h).
 * Every write carries this node's newest records. A record counts as stored once both blocks have it, so that
 * one unreadable block cannot hide a stored record.
 */
#ifndef DAEMON_CORE_MANAGED_METADATA_OWN_BLOCKS_H
#define DAEMON_CORE_MANAGED_METADATA_OWN_BLOCKS_H

#include "daemon/core/managed/metadata/context.h"

enum store_state { STORE_NONE, STORE_PENDING, STORE_DONE, STORE_FAILED };

/*
 * The latest superblock or ballot result (accept record) that this node must store on one leg, and how far
 * that has got.
 */
struct own_blocks {
	enum store_state state;
	/*
	 * The generation (sequence number) of the superblock or ballot result to store, and that of the last
	 * one that the disk has stored.
	 */
	uint64_t generation, stored;
	unsigned copies;
	/*
	 * The disk offset of the block that this node wrote last, of the two in the superblock area that it
	 * writes in turn.
	 */
	uint64_t offset_bytes;
	/* The heartbeat write in flight also carries the superblock or ballot result in `block`. */
	bool in_flight;
	/* The encoded superblock or ballot result to store, without a heartbeat. */
	uint8_t block[BLOCK_BYTES];
};

/*
 * Begin storing a superblock, or the result of a ballot (an accept record), on the leg, whose disk must be
 * open. This replaces any that is still waiting to be stored there. The stored copy names `leg` as the leg on
 * which it lies.
 */
void own_blocks_store(const struct context *context, unsigned leg, const struct superblock *superblock);
void own_blocks_store_accept(const struct context *context, unsigned leg,
			     const struct accept_record *accepted);

/* Call right after own_blocks_store() to store a ballot's result with the same writes. */
void own_blocks_attach_accept(const struct context *context, unsigned leg,
			      const struct accept_record *accepted);

/*
 * Stop storing any pending superblock or ballot result on these legs. A write that is already in flight can
 * still land.
 */
void own_blocks_cancel(const struct context *context, leg_set_t legs);

/* The legs on which the storing of the last superblock or ballot result has the given state. */
leg_set_t own_blocks_legs(const struct context *context, enum store_state state);

/* The highest generation that is being stored on any leg; 0 if none is. */
uint64_t own_blocks_pending(const struct context *context);

/*
 * The generation (sequence number) of the last superblock or ballot result that this node has stored on the
 * leg's disk; 0 after an error.
 */
uint64_t own_blocks_stored(const struct context *context, unsigned leg);

/* --- for heartbeat.c --- */

/*
 * Fill `ret_block` with the superblock and ballot result to write at `offset_bytes`; the caller adds the
 * heartbeat. `bytes` is the superblock area as it was just read. The node's first heartbeat on a disk
 * (`is_first`) carries no new superblock or ballot result, which could make a disk that was just zeroed look
 * intact.
 */
void own_blocks_write_begins(const struct context *context, unsigned leg, const uint8_t *bytes,
			     uint64_t offset_bytes, bool is_first, uint8_t ret_block[BLOCK_BYTES]);

/*
 * Call when a heartbeat write, which may also carry a superblock or ballot result, has ended. Also call it,
 * with an error, if the disk could not be read or was closed.
 */
void own_blocks_write_ended(const struct context *context, unsigned leg, int error);

void own_blocks_check_invariants(const struct context *context);

#endif
