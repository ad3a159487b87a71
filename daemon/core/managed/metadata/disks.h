/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The open disk of each leg and its error state. Also makes the tokens that identify the mirror's I/O
 * requests when they complete.
 */
#ifndef DAEMON_CORE_MANAGED_METADATA_DISKS_H
#define DAEMON_CORE_MANAGED_METADATA_DISKS_H

#include "common/disk_name.h"
#include "daemon/core/managed/metadata/context.h"
#include "daemon/core/managed/metadata/disk_health.h"

struct leg_disk {
	uint32_t handle; /* the handle by which I/O addresses the open disk; 0: not open */
	uint32_t major, minor;
	/*
	 * The disk to which the leg's device-mapper device pointed when this daemon took over from the
	 * previous one. The field is cleared when the disk is found or the leg changes.
	 */
	struct device_number inherited;
	struct disk_traits traits; /* the disk's properties, from the last search for the mirror's disks */
	/*
	 * Whether the disk suits the mirror, for example in its size. A mismatch stays recorded until the
	 * disk is opened again.
	 */
	struct fit fit;
	struct uuid id;
	/* The path of the disk's device; empty if it is not known, or the device is gone. */
	char path[128];
	char wwid[WWID_BYTES]; /* empty: not known, or the disk has none */
	struct disk_health health;
	/*
	 * The kernel may use the disk, because its heartbeats show no fault, or because a device-mapper table
	 * of the mirror already points to it.
	 */
	bool mapped;
	/*
	 * For a rebuilding leg: its disk is not a new or returning one, but went straight from in sync to
	 * rebuilding (superblock_was_in_sync()).
	 */
	bool was_in_sync;
	/* A block with the nodes' slots was unreadable on this disk while the mirror was not active. */
	bool has_bad_slot;

	/* The following fields only serve `mirrorlogctl status`. */
	const char *failure; /* the first error since the leg was last put into use; NULL: none */
	node_id_t failed_by; /* the node that has requested to fail the leg; NODE_NONE: not known */
};

struct disks {
	struct leg_disk legs[LEGS];
	leg_set_t kept_read_legs;
};

static inline const struct leg_disk *disks_get(const struct context *context, unsigned leg)
{
	return &context->disks->legs[leg];
}

/* --- opening and closing --- */

/* Record the disks to which the kernel writes through the tables that the previous daemon has loaded. */
void disks_inherit(const struct context *context, const struct device_number devices[LEGS]);

/*
 * Record the disk that a search of the block devices has found for the leg. The disk stays closed if its
 * heartbeats show a fault. It also stays closed if it does not suit the mirror (`fit`), for example in its
 * size, unless the kernel already uses it as a leg. With `forgives`, a recent error of the leg no longer
 * counts.
 */
void disks_assign(const struct context *context, unsigned leg, const struct found_disk *found,
		  const struct uuid *id, enum disk_fault_kind fault, struct fit fit, bool forgives);
void disks_close_leg(const struct context *context, unsigned leg);

/*
 * Update the properties of an open disk that a search has found again. If the disk no longer suits the mirror
 * (`fit`), for example in its size, that counts as an error of the disk.
 */
void disks_update(const struct context *context, unsigned leg, const struct disk_traits *traits,
		  struct fit fit);

void disks_forget_misfit(const struct context *context, unsigned leg);

/* Reset the leg's error history, because the leg is about to get the state and disk that it has in `next`. */
void disks_follow(const struct context *context, unsigned leg, const struct superblock *next);
/* Record that the disk has passed the heartbeat check, so that the kernel and slot writes may use it. */
void disks_admit(const struct context *context, unsigned leg);

/* Require another heartbeat check before anything but a heartbeat is written to the disk. */
void disks_require_check(const struct context *context, unsigned leg);

/*
 * Forget the path and WWID that are stored for the leg, so that messages do not show them. Call this if they
 * belong to a replaced disk, or to a replacement that has not joined the mirror.
 */
void disks_forget_name(const struct context *context, unsigned leg);

/*
 * The path and WWID with which this node has last used the leg's disk, perhaps in an earlier boot; empty if
 * it has never used that disk.
 */
const char *disks_last_name(const struct context *context, unsigned leg);

/* Forget the paths of closed disks that are gone, because other disks may get those paths. */
void disks_forget_stale_paths(const struct context *context, disk_is_gone_fn *is_gone);

/* --- errors --- */

/* True if the leg's disk is open, suits the mirror (for example in its size), and has had no recent error. */
static inline bool disks_works(const struct context *context, unsigned leg)
{
	const struct leg_disk *disk = disks_get(context, leg);

	return disk_health_access(&disk->health, context->host->now_ns) == ACCESS_WORKING &&
	       disk->fit.misfit == MISFIT_NONE;
}

leg_set_t disks_working(const struct context *context);
leg_set_t disks_present(const struct context *context); /* the legs whose disk is open */

/* True if the disk of every leg that has not failed works. */
bool disks_all_work(const struct context *context);

/*
 * True if no leg in sync works. No leg can then be failed, because that needs a working leg that stays in
 * sync.
 */
bool disks_lack_data(const struct context *context);

/*
 * True if no leg in sync works, apart from legs that this node has voted to fail. Those are of no use to this
 * node even if they work again.
 */
bool disks_lack_usable_data(const struct context *context);

/*
 * If no leg in sync works, return a working disk that was in sync until its rebuild began, as opposed to a
 * new or returning one. Such a disk has almost all data, so `mirrorlogctl keep` accepts it. Otherwise return
 * NULL.
 */
const struct leg_disk *disks_last_resort(const struct context *context);

/*
 * The legs that can serve I/O: they are in sync and work, and neither the proposed leg change nor an earlier
 * vote of this node would take them out of sync. disks_can_serve() is true if there is such a leg.
 */
leg_set_t disks_serving(const struct context *context);
bool disks_can_serve(const struct context *context);

/* True if another working leg that stays in sync (disks_serving()) has all data that this leg has. */
bool disks_is_dispensable(const struct context *context, unsigned leg);

/*
 * True if the source does not work while a slot header records that a kernel has lost its connection to the
 * daemon and is restoring it. Meanwhile that kernel may write to the source alone, so the source may have
 * writes that no other leg has (hazard K2).
 */
bool disks_lack_reconnecting_source(const struct context *context);

/* The disk has recently refused I/O of this node because of a persistent reservation. */
bool disks_has_conflict(const struct context *context, unsigned leg);
uint64_t disks_conflict_since_ns(const struct context *context, unsigned leg);

/*
 * True if the mirror has grown beyond the size that the leg's open disk had when this node last searched for
 * the disks. The result is false for a failed leg.
 */
bool disks_is_too_small(const struct context *context, unsigned leg);
bool disks_any_is_too_small(const struct context *context);

/*
 * Why the heartbeat check has rejected the disk that was last found for the leg; DISK_INTACT if that disk was
 * not rejected.
 */
enum disk_fault_kind disks_rejection(const struct context *context, unsigned leg);

/* True if the heartbeat check has rejected the disk of any leg. */
bool disks_any_has_rejection(const struct context *context);

/*
 * True if the heartbeat check has rejected the leg's disk, the leg has not been failed yet, and the kernel
 * may be using the disk. The leg then stays suspended until it has been failed.
 */
bool disks_is_rejected(const struct context *context, unsigned leg);

/*
 * True if the heartbeats have shown a fault, such as a rollback, on every leg in sync (disks_is_rejected()),
 * so that I/O has stopped for good.
 */
bool disks_data_is_rejected(const struct context *context);

/* Record an I/O error on the leg's disk. `what` describes the error, and must be a static string. */
void disks_fail(const struct context *context, unsigned leg, const char *what);

/* Record a SCSI reservation conflict. Call this before disks_fail() for the same error. */
void disks_note_conflict(const struct context *context, unsigned leg);

/*
 * Record that a data write of the kernel has failed on the leg. If this is the last leg in sync, its disk
 * does not count as failed yet, because it may still accept other writes, as a thin LUN with a full pool
 * does. A read of the slot headers then decides whether the disk works.
 */
void disks_fail_data_write(const struct context *context, unsigned leg, const char *what);

/* Stop using a disk in which the heartbeat check has found the fault `kind`. */
void disks_reject(const struct context *context, unsigned leg, enum disk_fault_kind kind);

/*
 * Reject the leg's disk as overwritten, because it has lost its superblock since the previous daemon began to
 * use it. The disk is identified by the device number in the kernel's table for the leg.
 */
void disks_reject_inherited(const struct context *context, unsigned leg);

/* Treat a disk as failed although its only fault is an unreadable metadata block. */
void disks_give_up(const struct context *context, unsigned leg, const char *what);

/*
 * Use a disk again that disks_give_up() has treated as failed for an unreadable block, because no other leg
 * is left. Does nothing if the disk has had any other error.
 */
void disks_take_back(const struct context *context, unsigned leg);

/* Arm the timer for the moment when a disk's last error expires, and the disk counts as working again. */
void disks_wake_after_errors(const struct context *context);

/* Record, only for the status, who wants the leg failed: a command on this node, or `node`. */
void disks_note_command(const struct context *context, unsigned leg);
void disks_note_requester(const struct context *context, unsigned leg, node_id_t node);

/*
 * Record a failed write or flush; a write with FUA includes a flush. The disk is then also suspected of
 * having lost its write cache, if another leg in sync could take over.
 */
void disks_fail_write(const struct context *context, unsigned leg, const char *what);

/*
 * Record a successful read. If it began after a failed write had made the disk's write cache suspect, the
 * path to the disk evidently works, so the cache counts as lost.
 */
void disks_note_read(const struct context *context, unsigned leg, uint64_t begun_ns);

/*
 * The legs whose disk has failed a write but still answers reads, and so counts as having lost its write
 * cache (CACHE_LOST). A leg is included only while it is in sync, and another working leg in sync, whose
 * cache is trusted, could take over.
 */
leg_set_t disks_without_cache(const struct context *context);

/* The legs whose write cache is suspect or lost, so that they may lack writes that another leg has. */
leg_set_t disks_suspects(const struct context *context);

/* When the leg's write cache became suspect; 0 while it is trusted. */
uint64_t disks_suspect_since_ns(const struct context *context, unsigned leg);

/*
 * Trust a leg's write cache again if the superblock `next` changes that leg, or if it leaves no leg in sync
 * whose cache is trusted. disks_follow() calls this.
 */
void disks_end_suspicions(const struct context *context, const struct superblock *next);

/* --- where metadata I/O goes --- */

/*
 * The leg from which metadata is read: the source, or another leg in sync if the source does not work or is
 * about to be failed.
 */
unsigned disks_read_leg(const struct context *context);
uint32_t disks_read_handle(const struct context *context);

/*
 * Keep reading the slots from the same leg, preferably one of `among`, for as long as that leg works and
 * stays in sync. Without this call, the reads return to the source as soon as it works again. Passing 0
 * restores that normal choice.
 */
void disks_keep_read_leg(const struct context *context, leg_set_t among);

/*
 * Record that a block of the slots is unreadable on this leg, so that metadata is read from other legs until
 * the mirror is active. Returns false if every usable leg (disks_serving()) has such a block.
 */
bool disks_avoid_slots(const struct context *context, unsigned leg);

/*
 * The legs to which this node's slot can be written: those that have not failed, and whose open disk has
 * passed the heartbeat check. A write to these legs makes the slot durable only if they are all the legs that
 * have not failed.
 */
leg_set_t disks_for_slot(const struct context *context);

/* --- tokens, which match the completion of a request to its mirror, disk, leg and purpose --- */

enum purpose {
	FOR_SEARCH = 1,
	FOR_SLOT_WRITE,
	FOR_HEADERS,
	FOR_OWN_BITMAPS,
	FOR_RECOVERY,
	FOR_REBUILD_CHECK,
	FOR_LEG_FLUSH,
	FOR_HEARTBEAT, /* the write of a heartbeat or superblock */
	FOR_HEARTBEATS,
	FOR_SUPERBLOCKS,
	FOR_TABLES,
	FOR_HEALTH,
	FOR_CLEARING_FLUSH,
	FOR_RANGE_LOCK,
	FOR_COPY,
	FOR_COPY_FLUSH,
	FOR_VISIBILITY,

	FOR_HEAL,
	FOR_SPARES,
	FOR_FAILED_DISK,
	FOR_RESERVATION,
	FOR_BITMAP_CHECK,
	FOR_RELEASE_FLUSH,
	FOR_ROUTE,
	FOR_REBUILD_WORK,
	FOR_SURVIVOR_FLUSH,
	FOR_LOSS_PROBE,
	FOR_REPEATED_FLUSH,
	PURPOSES_END
};

#define TOKEN_MIRROR(token)  ((token) >> 32)
#define TOKEN_LEG(token)     ((unsigned)((token) >> 6 & 3))
#define TOKEN_PURPOSE(token) ((enum purpose)((token) & 63))

uint64_t disks_token(const struct context *context, enum purpose purpose);

/* The token, an ID that returns with the completion, for I/O with this purpose on the leg's present disk. */
uint64_t disks_leg_token(const struct context *context, enum purpose purpose, unsigned leg);

/*
 * False if the leg's disk was closed or reopened since the I/O with this token began. A disk that hung can
 * complete a read that late.
 */
bool disks_token_is_current(const struct context *context, uint64_t token);

void disks_check_waits(const struct context *context);

#endif
