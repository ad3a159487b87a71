/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Writes this node's heartbeats, and checks those on the disks. A disk that was rolled back or cloned has a
 * valid superblock, but lacks writes.
 *
 * So this node writes a rising count to each leg, and keeps receipts elsewhere: the counts that the disk has
 * acknowledged. It rejects a disk that is behind a receipt (protocol/HEARTBEAT). Each leg runs its own cycle
 * of read, check and write, because one disk may hang. A round is one heartbeat on every leg. Superblocks
 * share their blocks with the heartbeats, so the same cycle also stores new superblocks and the results of
 * ballots (own_blocks.h).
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
	/* This node's last heartbeat (`last`) was read from the disk, or the disk has acknowledged it. */
	bool known;
	/*
	 * The disk has acknowledged the heartbeat `last`, which warns that the record of the mirror on this
	 * node's local disk may be out of date: it has 0 in place of that record's version (stamp). No
	 * heartbeat without this warning was attempted since.
	 */
	bool is_unstamped;
	/*
	 * The heartbeat from which this node's next one on the disk is derived. A failed write does not
	 * change it.
	 */
	struct heartbeat last;
	/* The heartbeat that was written last, which may have landed without an acknowledgement. */
	struct heartbeat tried;
	/* How many heartbeats of this daemon the disk has acknowledged, counted up to BLOCKS_PER_NODE. */
	unsigned acknowledged;
	/*
	 * The limit up to which heartbeat counts are older than the disk's superblock (heartbeats_base()), as
	 * of the disk's last successful check. A higher limit reveals a new superblock, with which release
	 * 0.2 may have erased the heartbeats.
	 */
	uint64_t base;
	/*
	 * `last` is this node's first heartbeat on the disk. The other legs do not record its count, and a
	 * second heartbeat follows at once.
	 */
	bool is_lone;
	/*
	 * The disk may have been rolled back just before the last heartbeat write (`tried`) landed, which
	 * would hide the rollback. This is ruled out once a read after that write finds the previous
	 * heartbeat.
	 */
	bool may_be_late;
};

/*
 * Identifies the last read of a disk's heartbeats that has found no fault. Until there is one, it stands for
 * the read by which the search for the mirror's disks has found this disk.
 */
struct heartbeat_reading {
	uint64_t number;
	uint64_t begun_ns; /* when the read began; 0 for the read of the search that found the disk */
};

struct leg_cycle {
	bool open;
	struct heartbeats disk;
	struct own_history own;
	struct heartbeat_receipt inherited;
	/*
	 * The newest epoch that the disk has shown. The undecided ballots on the disk do not count, because
	 * `mirrorlogctl re-add` erases them.
	 */
	uint64_t generation_seen;
	/*
	 * The fault that the previous read of the heartbeats has found, and that a second read must confirm.
	 */
	struct disk_fault suspected;
	/*
	 * The heartbeat counts that this disk must have reached, according to the other legs, when the read
	 * to confirm a rollback began. Indexed by the other leg and node ID - 1.
	 */
	uint64_t owed[LEGS][SLOTS_MAX];

	/*
	 * The last write to the disk only prepared a heartbeat block, by filling a blank one with a
	 * placeholder or by repairing an unreadable one. The next write is the heartbeat itself.
	 */
	bool is_preparing;
	uint64_t retry_ns;
	/*
	 * Serial numbers of the reads of this disk's heartbeats: the last one that has begun, the last one
	 * that has found no fault, and the first one that is recent enough to verify the disk
	 * (heartbeat_verify()).
	 */
	uint64_t reads_begun, read_passed, read_required;
	struct heartbeat_reading reading;
	bool is_polled; /* a read of the heartbeats was requested, and has not begun yet */
	uint64_t round_writing, round_ended, round_written;
};

struct heartbeat_writer {
	enum { WRITER_NEW, WRITER_RUNNING, WRITER_STOPPED } state;
	uint64_t round, round_ns;
	/* How many of the consecutive heartbeats at an activation or deactivation each leg has yet to get. */
	unsigned rounds_owed;
	/*
	 * While heartbeats of an activation or deactivation remain (`rounds_owed` > 0): the number of the
	 * round in progress. A round is one heartbeat on every leg.
	 */
	uint64_t owed_round;
	uint64_t spread_generation; /* the last epoch that this node has seen on every leg in sync */
	bool has_stamp;
	uint64_t stamp;
	struct leg_cycle legs[LEGS];
};

/*
 * Take over what the previous daemon of this boot has recorded: the last heartbeat count that each disk has
 * acknowledged, and the last epoch.
 */
void heartbeat_inherit(const struct context *context, const struct standing_mirror *standing);

/*
 * Note that every leg in sync has stored the current epoch. The next heartbeat_remember() saves that epoch in
 * the run directory, for the next daemon.
 */
void heartbeat_note_spread(const struct context *context);

/*
 * True if this node has used a later epoch than that of its superblock, perhaps on disks that this superblock
 * does not even list.
 */
bool heartbeat_knows_later_epoch(const struct context *context);

/* The last heartbeat count that each leg's disk has acknowledged to this node. */
void heartbeat_receipts(const struct context *context, struct heartbeat_receipt ret_receipts[LEGS]);

/*
 * Record in the run directory, for the next daemon, whether the mirror is in use, the last heartbeat count
 * that each disk has acknowledged, and the state of the devices (service.h).
 */
void heartbeat_remember(const struct context *context, bool in_use);

/*
 * Set the stamp that further heartbeats carry: the version of the record that this node keeps of the mirror
 * on its local disk (protocol/RECORDS). When the mirror starts although a disk is missing, those records must
 * show which disks have failed. The stamp exposes a record that is outdated, for example because the node was
 * restored from a backup, and so keeps the mirror from starting by itself on a stale disk.
 *
 * Until the first call, a heartbeat repeats the stamp of the previous heartbeat, provided that the record is
 * at least that recent and names the boot in which that heartbeat was written.
 */
void heartbeat_set_stamp(const struct context *context, uint64_t stamp);

/*
 * The legs on which this node's acknowledged heartbeat warns that the record of the mirror on this node's
 * local disk may be out of date. Such a heartbeat has 0 as its stamp, which is otherwise the version of that
 * record.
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

/*
 * Check the disk's heartbeats now, for a rollback or another fault. The disk is unverified until a read that
 * begins after this call has found no fault.
 */
void heartbeat_verify(const struct context *context, unsigned leg);
bool heartbeat_is_verified(const struct context *context, unsigned leg);

/*
 * Read and check the disk's heartbeats again. Unlike after heartbeat_verify(), the result of the previous
 * check stays valid meanwhile.
 */
void heartbeat_poll(const struct context *context, unsigned leg);

static inline struct heartbeat_reading heartbeat_last_reading(const struct context *context, unsigned leg)
{
	return context->heartbeat->legs[leg].reading;
}

/* --- heartbeats --- */

/*
 * Start or stop the periodic heartbeats. Both write two heartbeats in a row, so that the second records on
 * each leg that the other legs have acknowledged the first.
 */
void heartbeat_start(const struct context *context);
void heartbeat_stop(const struct context *context);

/*
 * True if the extra heartbeats that follow heartbeat_start() or heartbeat_stop() were attempted on each leg
 * to which heartbeats may be written, and no heartbeat write is in flight.
 */
bool heartbeat_is_settled(const struct context *context);

/* Begin a round of heartbeats on all legs now. Returns the number of that round. */
uint64_t heartbeat_hurry(const struct context *context);

/*
 * True if the heartbeat of `round` (see heartbeat_hurry()) has ended, with or without an error, on each leg
 * to which heartbeats may be written.
 */
bool heartbeat_round_is_over(const struct context *context, uint64_t round);

/*
 * True if each leg that has not failed, and is not being failed, has acknowledged the heartbeat of `round`
 * (see heartbeat_hurry()) or a later one.
 */
bool heartbeat_round_is_written(const struct context *context, uint64_t round);

/* --- events --- */

bool heartbeat_advance(const struct context *context);
void heartbeat_read_ended(const struct context *context, const struct disk_request *request,
			  const uint8_t *bytes, size_t size);
/*
 * Handle the end of a heartbeat write. A node writes its heartbeats to two blocks in turn. `other_block` is
 * the one that was not written, as read after the write; NULL if it was not read.
 */
void heartbeat_write_ended(const struct context *context, const struct disk_request *request, int error,
			   const uint8_t *other_block);

void heartbeat_check_waits(const struct context *context);

#endif
