/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Writes this node's heartbeats, and checks those on the disks. A disk that was rolled back or cloned has a
 * valid superblock, but lacks writes.
 *
 * So this node writes a rising count to each leg, and keeps receipts elsewhere: the counts that the disk has
 * acknowledged. It rejects a disk that is behind a receipt (protocol/HEARTBEAT). Each leg runs its own cycle
 * of read, check and write, because one disk may hang. A round is one heartbeat on every leg. Superblocks
 * share their blocks with the heartbeats, so the same cycle stores the records of own_blocks.h.
 *
 * Example: leg 1 acknowledges count 50 at 100 s. At 101 s it is rolled back to count 20. The read at 102 s
 * finds the low count, a second read confirms it, and the leg is suspended and failed.
 */
#ifndef DAEMON_CORE_MANAGED_METADATA_HEARTBEAT_H
#define DAEMON_CORE_MANAGED_METADATA_HEARTBEAT_H

#include "daemon/core/managed/metadata/context.h"
#include "daemon/core/managed/metadata/disk_io.h"

/* What this node knows of its own heartbeats on one disk. It is kept if the disk is closed and reopened. */
struct own_history {
	bool known;		/* `last` was read from the disk, or the disk has acknowledged it */
	bool is_unstamped;	/* `last` was acknowledged with stamp 0, and no later write had a stamp */
	struct heartbeat last;	/* the heartbeat that the next one follows, even after a failed write */
	struct heartbeat tried; /* the newest write, which may have landed without an acknowledgement */
	unsigned acknowledged;	/* this daemon's acknowledged heartbeats, counted up to BLOCKS_PER_NODE */
	uint64_t base;		/* the disk's heartbeats_base() when it last passed the check */
	/* `last` is this node's first heartbeat on the disk, so it gets no receipt and ends no round. */
	bool is_lone;
	/* `tried` may have landed after a rollback, because no read has found its predecessor since. */
	bool may_be_late;
};

/* The last read of a disk that has passed the check, or the search's read if none has passed yet. */
struct heartbeat_reading {
	uint64_t number;
	uint64_t begun_ns; /* 0 for the search */
};

struct leg_cycle {
	bool open;
	struct heartbeats disk;
	struct own_history own;
	struct heartbeat_receipt inherited;
	/* The newest epoch that the disk has shown. Ballots do not count, because `re-add` erases them. */
	uint64_t generation_seen;
	struct disk_fault suspected; /* the fault that the previous read found, to be confirmed */
	/* The receipts for this disk, by other leg and node ID - 1, when the confirming read began. */
	uint64_t owed[LEGS][SLOTS_MAX];

	/* The last write was a placeholder or the repair of a block, so the heartbeat itself comes next. */
	bool is_preparing;
	uint64_t retry_ns;
	/*
	 * Serial numbers of reads: the last one that has begun, the last one that has passed the check, and
	 * the first one that is recent enough to verify the disk (heartbeat_verify()).
	 */
	uint64_t reads_begun, read_passed, read_required;
	struct heartbeat_reading reading;
	bool is_polled; /* another read was requested, and has not begun yet */
	uint64_t round_writing, round_ended, round_written;
};

struct heartbeat_writer {
	enum { WRITER_NEW, WRITER_RUNNING, WRITER_STOPPED } state;
	uint64_t round, round_ns;
	unsigned rounds_owed;	    /* the remaining rounds of heartbeat_start() or heartbeat_stop() */
	uint64_t owed_round;	    /* the number of the round in progress, while `rounds_owed` > 0 */
	uint64_t spread_generation; /* the last epoch that this node has seen on every leg in sync */
	bool has_stamp;
	uint64_t stamp;
	struct leg_cycle legs[LEGS];
};

/* Take over the receipts, and the last epoch, that the previous daemon of this boot has recorded. */
void heartbeat_inherit(const struct context *context, const struct standing_mirror *standing);

/* Note that each leg in sync has the current epoch. The next heartbeat_remember() records that epoch. */
void heartbeat_note_spread(const struct context *context);

/*
 * True if this node has used a later epoch than that of its superblock, perhaps on disks that this superblock
 * does not even list.
 */
bool heartbeat_knows_later_epoch(const struct context *context);

/* The last count that each leg's disk has acknowledged to this node. */
void heartbeat_receipts(const struct context *context, struct heartbeat_receipt ret_receipts[LEGS]);

/* Record in the run directory whether the mirror is in use, with this node's receipts and service note. */
void heartbeat_remember(const struct context *context, bool in_use);

/*
 * Set the stamp of this node's record (protocol/RECORDS) that further heartbeats carry. Until the first call,
 * a heartbeat repeats the stamp of its predecessor, if the node record covers that predecessor.
 */
void heartbeat_set_stamp(const struct context *context, uint64_t stamp);

/*
 * The legs whose disk has acknowledged a heartbeat with stamp 0, and so shows that this node's record cannot
 * be relied on.
 */
leg_set_t heartbeat_unstamped_legs(const struct context *context);

/* --- disks --- */

void heartbeat_disk_opened(const struct context *context, unsigned leg, const struct superblock *superblock,
			   const uint8_t bytes[SUPERBLOCK_AREA_BYTES]);
void heartbeat_disk_closed(const struct context *context, unsigned leg);

/* The heartbeats on the leg's disk, as they were last read; NULL if the disk is not open. */
const struct heartbeats *heartbeat_disk(const struct context *context, unsigned leg);

/* True if the node's last heartbeat on some open disk shows that it has not deactivated the mirror. */
bool heartbeat_shows_active(const struct context *context, node_id_t node);

/* Check the disk now. It is unverified until a read that begins after this call has passed. */
void heartbeat_verify(const struct context *context, unsigned leg);
bool heartbeat_is_verified(const struct context *context, unsigned leg);

/* Read and check the disk again. Unlike heartbeat_verify(), this leaves the disk verified meanwhile. */
void heartbeat_poll(const struct context *context, unsigned leg);

static inline struct heartbeat_reading heartbeat_last_reading(const struct context *context, unsigned leg)
{
	return context->heartbeat->legs[leg].reading;
}

/* --- heartbeats --- */

/*
 * Start or stop the periodic heartbeats. Both write two heartbeats in a row, so that the second stores the
 * receipts for the first.
 */
void heartbeat_start(const struct context *context);
void heartbeat_stop(const struct context *context);

/*
 * True if the heartbeats of heartbeat_start() or heartbeat_stop() were attempted on each leg that takes
 * heartbeats, and no heartbeat write is in flight.
 */
bool heartbeat_is_settled(const struct context *context);

/* Begin a round of heartbeats on all legs now. Returns the number of that round. */
uint64_t heartbeat_hurry(const struct context *context);

/* True if each leg that takes heartbeats has ended `round`, with or without an error. */
bool heartbeat_round_is_over(const struct context *context, uint64_t round);

/* True if each member leg that is not being failed has acknowledged a heartbeat of `round` or a later one. */
bool heartbeat_round_is_written(const struct context *context, uint64_t round);

/* --- events --- */

bool heartbeat_advance(const struct context *context);
void heartbeat_read_ended(const struct context *context, const struct disk_request *request,
			  const uint8_t *bytes, size_t size);
/* `other_block` is this node's other superblock block, as read after the write; NULL if it was not read. */
void heartbeat_write_ended(const struct context *context, const struct disk_request *request, int error,
			   const uint8_t *other_block);

void heartbeat_check_waits(const struct context *context);

#endif
