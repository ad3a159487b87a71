/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Issues the daemon's metadata reads, metadata writes and flushes, and tracks which of them are in flight and
 * since when.
 *
 * Each request has a purpose (enum purpose), such as a heartbeat write. A disk has at most one request in
 * flight for each purpose.
 */
#ifndef DAEMON_CORE_MANAGED_METADATA_DISK_IO_H
#define DAEMON_CORE_MANAGED_METADATA_DISK_IO_H

#include "daemon/core/managed/metadata/disks.h"

struct disk_request {
	uint64_t token, begun_ns;
	enum effect_type type;
	leg_set_t legs;
	/* The legs whose disk was closed, or replaced by another, since the request began. */
	leg_set_t closed, replaced;
};

struct disk_io {
	struct disk_request requests[PURPOSES_END * LEGS];
	unsigned count;
	struct uuid opened[LEGS]; /* the disk that each leg has had open last */
	struct pace {
		uint64_t read_ns, write_ns;
		bool has_written; /* a heartbeat write has ended since the last heartbeat read */
	} paces[LEGS];		  /* by leg: how long the read and the write of the last heartbeat took */
};

/* --- requests --- */

/* Begin a read from the leg's disk. The extents are copied, so the caller need not keep them. */
struct effect *disk_io_read(const struct context *context, enum purpose purpose, unsigned leg,
			    const struct extent *extents, size_t count);

/*
 * Begin the write of a heartbeat or of this node's slot. Returns the request to the I/O layer (struct
 * effect), whose extents and data the caller fills in. A slot write goes to several legs, and its single
 * completion has an error code for each. The caller may add a read of the slot headers from `read_leg`, which
 * follows the write.
 */
struct effect *disk_io_write_heartbeat(const struct context *context, unsigned leg);
struct effect *disk_io_write_slot(const struct context *context, leg_set_t legs, unsigned read_leg);

/* Flush those of the legs whose disk is open. */
void disk_io_flush(const struct context *context, enum purpose purpose, leg_set_t legs);

/* The error of an ended request on the leg's present disk; 0 if it succeeded or did not go to that disk. */
int disk_io_error(const struct disk_request *request, const int errors[LEGS], unsigned leg);

/*
 * Call for each I/O completion. Returns the request that has ended. Its `legs` is empty for a resync copy,
 * and for a request that was forgotten because its disk was closed or replaced.
 */
struct disk_request disk_io_ended(const struct context *context, const struct event *event);

/*
 * Handle the end of a flush: record a write error for each disk on which it has failed. Returns true if there
 * was no error.
 */
bool disk_io_flush_ended(const struct context *context, const struct disk_request *flush,
			 const int errors[LEGS]);

/*
 * Call when a leg's disk is closed or opened. A read in flight is forgotten when its disk is closed. A
 * heartbeat write can still land (hazard R8), so it counts as in flight until a different disk is opened.
 */
void disk_io_disk_closed(const struct context *context, unsigned leg);
void disk_io_disk_opened(const struct context *context, unsigned leg);

/* --- what is in flight --- */

/*
 * When the oldest request in flight for `purpose` began on one of `legs`, even if that leg had another disk
 * then; NEVER_NS if there is none.
 */
uint64_t disk_io_begun_ns(const struct context *context, enum purpose purpose, leg_set_t legs);

/* The legs that have a request in flight for `purpose`. */
leg_set_t disk_io_legs(const struct context *context, enum purpose purpose);

static inline bool disk_io_is_pending(const struct context *context, enum purpose purpose, leg_set_t legs)
{
	return (disk_io_legs(context, purpose) & legs) != 0;
}

/*
 * True while any flush is in flight. No mark or resync bit may be cleared then, even if another flush has
 * succeeded: a disk reports a lost cache only once, perhaps to the flush that has not completed yet.
 */
bool disk_io_is_flushing(const struct context *context);

/* --- does the disk hang? timers.h has the waits after which it counts as slow, silent or hung --- */

/*
 * The duration of the last heartbeat, which takes about three requests, on the slowest disk among `legs`. A
 * wait no longer than this indicates neither a hanging disk nor a stuck node. A disk counts as 0 if its
 * heartbeat took less than PACE_MIN_NS, or if it has now not answered for more than twice the time of that
 * heartbeat.
 */
uint64_t disk_io_pace_ns(const struct context *context, leg_set_t legs);

/*
 * How long the leg's open disk has left a heartbeat read or write unanswered; 0 only if none is in flight.
 * Heartbeats never pause for long, so a disk that hangs for all requests soon shows here.
 */
uint64_t disk_io_silence_ns(const struct context *context, unsigned leg);

/*
 * True if the disk has left a heartbeat request unanswered for `for_ns`, and for longer than its last
 * heartbeat took (disk_io_pace_ns()).
 */
bool disk_io_is_silent(const struct context *context, unsigned leg, uint64_t for_ns);

/*
 * The start time of the oldest request in flight that goes only to this leg's open disk; NEVER_NS if there is
 * none. Only the requests that a ballot needs count: heartbeats, superblocks, slot headers and slot writes.
 * One request can be stuck while the disk answers others.
 */
uint64_t disk_io_stuck_since_ns(const struct context *context, unsigned leg);

/*
 * The legs among `legs` on which a metadata request has been in flight for `for_ns`; disk_io_stuck_since_ns()
 * says which requests count. For a younger request, arms the timer for the moment when it reaches that age.
 */
leg_set_t disk_io_stuck_legs(const struct context *context, leg_set_t legs, uint64_t for_ns);

/*
 * The legs that may be delaying the slot write in flight. The write has one completion for all its legs, so
 * any of them may be the cause. But if this node has closed some of their disks meanwhile, only those legs
 * are returned.
 */
leg_set_t disk_io_slot_write_suspects(const struct context *context);

/*
 * True if a heartbeat or superblock request is in flight on the leg's disk, and began so recently that its
 * result is worth waiting for, to learn whether the disk works. Arms the timer for the moment when the
 * request becomes too old (DISK_SLOW_NS).
 */
bool disk_io_is_probing(const struct context *context, unsigned leg);

void disk_io_check_invariants(const struct context *context);

#endif
