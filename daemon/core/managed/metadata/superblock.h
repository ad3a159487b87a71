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
	 * A later read has supplied fields that `newest` lacked, because its read had overlapped a write; see
	 * superblock_amend().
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
 * The ballots of this node's epoch on `legs`, combined from their last reads. `highest` in the result can
 * also be the generation (sequence number) of a superblock or ballot of a later epoch.
 */
struct ballots superblock_ballots(const struct context *context, leg_set_t legs);

/*
 * The generation (sequence number) of the superblock that `ballot` will publish, unless it must adopt what an
 * earlier ballot has chosen. For `activate --degraded`, this depends on the last read of the legs that the
 * ballot keeps in sync.
 */
uint64_t superblock_next_generation(const struct context *context, uint64_t ballot);

/*
 * True if this node's epoch has unfinished work: a leg in sync has the result of a ballot that is not yet
 * published as the next epoch, or it has another name for the mirror after an interrupted `rename`.
 */
bool superblock_is_unfinished(const struct context *context);

/*
 * The nodes that have led a ballot of `activate --degraded` in the newest epoch of some open disk whose leg
 * has not failed.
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
 * Learn a new epoch from the superblocks that were read along with the heartbeats, in the two cases in which
 * superblock_read() may not bring it. Either an active node's read of the superblocks is stuck while the disk
 * answers other requests. Or a node waits outside the group, where no member tells it of the epoch.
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

/* A superblock that is newer than the one in the context; NULL if there is none. */
const struct superblock *superblock_newer(const struct context *context);

/* Call after the context has switched to the result of superblock_newer(). */
void superblock_followed(const struct context *context);

/* A superblock that was read has a larger size than the one in the context. */
bool superblock_has_grown(const struct context *context);

/* The smallest size that an open leg in sync records for the mirror; at most that in the context. */
uint64_t superblock_smallest_bytes(const struct context *context);

/*
 * Returns true if `bytes`, read from the superblock area of the disk at `path`, has a superblock of this
 * mirror that needs a newer release. That stops the mirror. Such a superblock of another mirror is ignored
 * here, because it only shows that the disk was overwritten.
 */
bool superblock_detect_newer_format(const struct context *context, const char *path, const uint8_t *bytes,
				    size_t size);

/* Begin the reads of superblocks that had to wait for an earlier one. */
void superblock_advance(const struct context *context);

/*
 * True if the disk of each leg that has not failed is open, and the last read of its superblocks has not
 * failed.
 */
bool superblock_members_are_readable(const struct context *context);

void superblock_check_waits(const struct context *context);

#endif
