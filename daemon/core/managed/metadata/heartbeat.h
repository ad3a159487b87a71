/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A disk that was rolled back or cloned has a valid superblock, but lacks writes.
 *
 * So this node writes a rising count to each leg, keeps receipts for it elsewhere, and rejects a disk that is behind one
 * (protocol/HEARTBEAT). Each leg runs its own cycle of read, check, write, because one disk may hang. Superblocks share their
 * blocks with the heartbeats, so the same cycle stores the records of own_blocks.h.
 *
 * Example: leg 1 acknowledges count 50 at 100 s. At 101 s it is rolled back to count 20. The read at 102 s finds that, a second
 * one confirms it, and the leg is suspended and failed.
 */
#ifndef DAEMON_CORE_MANAGED_METADATA_HEARTBEAT_H
#define DAEMON_CORE_MANAGED_METADATA_HEARTBEAT_H

#include "daemon/core/managed/metadata/context.h"
#include "daemon/core/managed/metadata/disk_io.h"

/* What this node knows of its own heartbeats on one disk. It outlasts closing and reopening that disk. */
struct own_history {
	bool known;		/* `last` was read or acknowledged */
	bool is_unstamped;	/* it was acknowledged without a stamp, and no later write had one */
	struct heartbeat last;	/* the next count follows this one, also after a failed write */
	struct heartbeat tried; /* the newest write, which may have landed without an acknowledgement */
	unsigned acknowledged;	/* writes of this daemon, up to BLOCKS_PER_NODE */
	uint64_t base;		/* of the disk's superblock when `last` was last found there */
	bool is_lone;		/* `last` is a first heartbeat: it gets no receipt, and ends no round */
	bool may_be_late;	/* no read has shown that `tried` did not land after a rollback */
};

/* The last read that has passed the check, or else that of the search. */
struct heartbeat_reading {
	uint64_t number;
	uint64_t begun_ns; /* 0 for the search */
};

struct leg_cycle {
	bool open;
	struct heartbeats disk;
	struct own_history own;
	struct heartbeat_receipt inherited;
	uint64_t generation_seen;	/* the disk has had this epoch; `re-add` removes its ballots */
	struct disk_fault suspected;	/* by the previous read */
	uint64_t owed[LEGS][SLOTS_MAX]; /* the receipts on the other legs when that read was repeated */

	bool is_preparing; /* the last write was a placeholder or a repair, which is not repeated */
	uint64_t retry_ns;
	uint64_t reads_begun, read_passed, read_required; /* numbers of reads */
	struct heartbeat_reading reading;
	bool is_polled; /* a read is to begin */
	uint64_t round_writing, round_ended, round_written;
};

struct heartbeat_writer {
	enum { WRITER_NEW, WRITER_RUNNING, WRITER_STOPPED } state;
	uint64_t round, round_ns;
	unsigned rounds_owed;	    /* of the two at the start or stop */
	uint64_t owed_round;	    /* the one of them that is in progress */
	uint64_t spread_generation; /* the last one that this node has seen on each leg in sync */
	bool has_stamp;
	uint64_t stamp;
	struct leg_cycle legs[LEGS];
};

/* The receipts of the previous daemon of this boot. */
void heartbeat_inherit(const struct context *context, const struct standing_mirror *standing);

/* Each leg in sync has the current epoch. The next record in the run directory says so. */
void heartbeat_note_spread(const struct context *context);

/* This node has used disks that are newer than its superblock, which may not even name them. */
bool heartbeat_knows_later_epoch(const struct context *context);

/* The last count that each leg's disk has acknowledged to this node. */
void heartbeat_receipts(const struct context *context, struct heartbeat_receipt ret_receipts[LEGS]);

/* Record in the run directory that the mirror is in use, with these receipts, or that it no longer is. */
void heartbeat_remember(const struct context *context, bool in_use);

/* The stamp for further heartbeats. Until the first call, each repeats that of its predecessor, if the record covers that. */
void heartbeat_set_stamp(const struct context *context, uint64_t stamp);

/* The legs whose disk shows that this node's record cannot be relied on. */
leg_set_t heartbeat_unstamped_legs(const struct context *context);

/* --- disks --- */

void heartbeat_disk_opened(const struct context *context, unsigned leg, const struct superblock *superblock,
			   const uint8_t bytes[SUPERBLOCK_AREA_BYTES]);
void heartbeat_disk_closed(const struct context *context, unsigned leg);

/* The leg's disk as it was last read; NULL if it is not open. */
const struct heartbeats *heartbeat_disk(const struct context *context, unsigned leg);

/* By its last heartbeat on some open disk, the node has not deactivated the mirror. */
bool heartbeat_shows_active(const struct context *context, node_id_t node);

/* Check the disk now. It is unverified until a read that begins after this call has passed. */
void heartbeat_verify(const struct context *context, unsigned leg);
bool heartbeat_is_verified(const struct context *context, unsigned leg);

/* Read the disk again, without doubting it meanwhile. */
void heartbeat_poll(const struct context *context, unsigned leg);

static inline struct heartbeat_reading heartbeat_last_reading(const struct context *context, unsigned leg)
{
	return context->heartbeat->legs[leg].reading;
}

/* --- heartbeats --- */

/* Begin or end with two heartbeats in a row. The second carries the receipts for the first. */
void heartbeat_start(const struct context *context);
void heartbeat_stop(const struct context *context);

/* Those two were attempted on each leg that takes heartbeats, and no write is in flight. */
bool heartbeat_is_settled(const struct context *context);

/* Write a heartbeat now. Returns the number of its round. */
uint64_t heartbeat_hurry(const struct context *context);

/* Each leg that takes heartbeats has had that round. */
bool heartbeat_round_is_over(const struct context *context, uint64_t round);

/* Each leg that stays has acknowledged a heartbeat of that round or a later one. */
bool heartbeat_round_is_written(const struct context *context, uint64_t round);

/* --- events --- */

bool heartbeat_advance(const struct context *context);
void heartbeat_read_ended(const struct context *context, const struct disk_request *request,
			  const uint8_t *bytes, size_t size);
/* `other_block` is this node's, as it was read after the write; NULL if it was not. */
void heartbeat_write_ended(const struct context *context, const struct disk_request *request, int error,
			   const uint8_t *other_block);

void heartbeat_check_waits(const struct context *context);

#endif
