/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Reads the superblocks of the mirror.
 *
 * The newest superblock may be on one disk alone, because its writer died or could not reach the other disks.
 * So the superblocks of all disks are read whenever the newest must be known.
 */
#ifndef DAEMON_CORE_MANAGED_METADATA_SUPERBLOCK_H
#define DAEMON_CORE_MANAGED_METADATA_SUPERBLOCK_H

#include "daemon/core/managed/metadata/context.h"
#include "daemon/core/managed/metadata/disk_io.h"
#include "protocol/disk/selection.h"

/* The superblock reads of one leg. Each disk is read separately, because one may hang. */
struct leg_read {
	/*
	 * The serial numbers (tickets) of the last read of this leg's superblocks that has begun, and of the
	 * last that has ended.
	 */
	uint64_t begun, ended;
	bool failed;
	struct uuid disk;
	struct ballots ballots; /* the ballots that the last successful read found on the disk */
	uint64_t size_bytes;	/* the mirror's size, as the last successful read has found it */
	/*
	 * The generation (sequence number) of the disk's superblock, if it equals that of this node's
	 * superblock but the two have different names for the mirror; otherwise 0.
	 */
	uint64_t misnamed;
};

struct superblock_reader {
	struct context *context;
	struct superblock newest; /* the newest superblock that was read or stored */
	/*
	 * A read that overlaps a write can miss some fields of a superblock. True if a later read has
	 * supplied such fields for `newest`; see superblock_amend().
	 */
	bool is_amended;
	uint64_t last_ticket;
	struct leg_read reads[LEGS];
};

void superblock_init(struct superblock_reader *reader, struct context *context);

/* Read the superblocks of all open disks. Returns the ticket for superblock_read_result(). */
uint64_t superblock_read(const struct context *context);

/*
 * The result of a read of the superblocks. For a set of legs, it is the last value in this list that applies
 * to any of them.
 */
enum superblock_result {
	SUPERBLOCK_KNOWN,
	SUPERBLOCK_LATE,   /* the disk seems to hang */
	SUPERBLOCK_FAILED, /* the read has failed, or the disk is not open */
	SUPERBLOCK_PENDING,
};

/*
 * The result on `legs` of the superblock_read() that has returned `ticket`. Ticket 0 always gives
 * SUPERBLOCK_KNOWN.
 */
enum superblock_result superblock_read_result(const struct context *context, uint64_t ticket, leg_set_t legs);

/*
 * A summary of the ballots of this node's epoch that the last reads have found on `legs`. Its field `highest`
 * is the highest generation (sequence number) found, even if that belongs to a later epoch.
 */
struct ballots superblock_ballots(const struct context *context, leg_set_t legs);

/*
 * The generation (sequence number) of the superblock that `ballot` will publish as the next epoch, unless the
 * ballot must adopt the result of an earlier one. For a ballot of `activate --degraded`, the number depends
 * on the earlier results that were last read from the legs that it keeps in sync.
 */
uint64_t superblock_next_generation(const struct context *context, uint64_t ballot);

/*
 * True if this node's epoch has unfinished work: a leg in sync has the result of a ballot that is not yet
 * published as the next epoch, or it has another name for the mirror after an interrupted `rename`.
 */
bool superblock_is_unfinished(const struct context *context);

/*
 * The nodes that have led a ballot of `activate --degraded`, according to the open disks of the legs that
 * have not failed. On each disk, only the ballots of its newest epoch count.
 */
node_set_t superblock_forcers(const struct context *context);

/* The legs on which this node's epoch is not known to be stored. */
leg_set_t superblock_lacking(const struct context *context);

/* True if this node's epoch is known to be stored on every leg in sync. */
bool superblock_is_spread(const struct context *context);

/* Handle the end of a read of the superblock area. `bytes` is NULL after an error. */
void superblock_read_ended(const struct context *context, const struct disk_request *request,
			   const uint8_t *bytes, size_t size);

/*
 * Look for a new epoch in `bytes`, which a heartbeat read has returned; the heartbeats share their blocks
 * with the superblocks. This is done only in the two cases in which superblock_read() may not find the epoch:
 *
 *   - The mirror is active, and the read of the superblocks is stuck while the disk answers other requests.
 *   - This node waits to activate the mirror, and may be outside the group, where no member tells it of the
 *     epoch.
 */
void superblock_overtake_read(const struct context *context, unsigned leg, const uint8_t *bytes, size_t size);

/* Record the ballots on a disk that has just been found and opened. `bytes` is the disk's superblock area. */
void superblock_disk_opened(const struct context *context, unsigned leg, const uint8_t *bytes);

/* Stop waiting for the read of the leg's superblocks, because its disk was closed. */
void superblock_forget_read(const struct context *context, unsigned leg);

/*
 * Consider a superblock that a disk has. It is kept for superblock_newer() if it takes precedence over the
 * current one, and does not propose a leg change that this node's earlier votes forbid (voted_legs.h).
 */
void superblock_learn(const struct context *context, const struct superblock *found);

/*
 * A superblock that was read or stored, and is newer than the one that this node uses; NULL if there is none.
 */
const struct superblock *superblock_newer(const struct context *context);

/* Call after this node has begun to use the superblock that superblock_newer() has returned. */
void superblock_followed(const struct context *context);

/* True if a superblock that was read gives the mirror a larger size than the one that this node uses. */
bool superblock_has_grown(const struct context *context);

/*
 * The smallest size that the superblock of an open leg in sync gives for the mirror. The result is at most
 * the size in the superblock that this node uses.
 */
uint64_t superblock_smallest_bytes(const struct context *context);

/*
 * Returns true if `bytes`, read from the superblock area of the disk at `path`, has a superblock of this
 * mirror that needs a newer release. That stops the mirror. Such a superblock of another mirror is ignored
 * here, because it only shows that the disk was overwritten.
 */
bool superblock_detect_newer_format(const struct context *context, const char *path, const uint8_t *bytes,
				    size_t size);

/* Begin each requested read of a leg's superblocks that had to wait for the leg's previous read. */
void superblock_advance(const struct context *context);

/*
 * True if the disk of each leg that has not failed is open, and the last read of its superblocks has not
 * failed.
 */
bool superblock_members_are_readable(const struct context *context);

void superblock_check_waits(const struct context *context);

#endif
