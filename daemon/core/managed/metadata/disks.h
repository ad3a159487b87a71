/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The open disk of each leg and its error state, and the tokens of the mirror's I/O. */
#ifndef DAEMON_CORE_MANAGED_METADATA_DISKS_H
#define DAEMON_CORE_MANAGED_METADATA_DISKS_H

#include "common/disk_name.h"
#include "daemon/core/managed/metadata/context.h"
#include "daemon/core/managed/metadata/disk_health.h"

struct leg_disk {
	uint32_t handle; /* 0: not open */
	uint32_t major, minor;
	struct device_number
	    inherited;		   /* that its leg device reads, until the disk is found or the leg changes */
	struct disk_traits traits; /* at the last search */
	struct fit fit;		   /* a misfit stays until the disk is opened again */
	struct uuid id;
	char path[128];	       /* empty: not known, or the device is gone */
	char wwid[WWID_BYTES]; /* empty: not known, or the disk has none */
	struct disk_health health;
	bool mapped;	   /* the kernel may use it: it was admitted, or a leg device already had it */
	bool was_in_sync;  /* of a rebuilding leg: it was only demoted */
	bool has_bad_slot; /* a block of its slots was unreadable while the mirror was not active */

	/* For the status. */
	const char *failure; /* the first one since the leg was last in use; NULL: none */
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

/* The disks to which the inherited leg devices write. */
void disks_inherit(const struct context *context, const struct device_number devices[LEGS]);

/*
 * Record a disk that a search has found. One with a fault stays closed, and so does a misfit that is not mapped.
 * With `forgives`, a recent error of the leg no longer counts.
 */
void disks_assign(const struct context *context, unsigned leg, const struct found_disk *found,
		  const struct uuid *id, enum disk_fault_kind fault, struct fit fit, bool forgives);
void disks_close_leg(const struct context *context, unsigned leg);

/* A search has found the open disk again. A misfit fails it. */
void disks_update(const struct context *context, unsigned leg, const struct disk_traits *traits,
		  struct fit fit);

void disks_forget_misfit(const struct context *context, unsigned leg);

/* The leg is about to get the state and disk that it has in `next`. */
void disks_follow(const struct context *context, unsigned leg, const struct superblock *next);
/* The disk has passed the heartbeat check; or must pass it again before anything but a heartbeat is written there. */
void disks_admit(const struct context *context, unsigned leg);
void disks_require_check(const struct context *context, unsigned leg);

/* The recorded disk is not the leg's, so messages must not name it. */
void disks_forget_name(const struct context *context, unsigned leg);

/* The path and WWID with which this node has last used the leg's disk, perhaps in another boot; empty if it has not. */
const char *disks_last_name(const struct context *context, unsigned leg);

/* See core_forget_stale_paths(). */
void disks_forget_stale_paths(const struct context *context, disk_is_gone_fn *is_gone);

/* --- errors --- */

/* The disk is open and fits, and nothing has failed on it recently. */
static inline bool disks_works(const struct context *context, unsigned leg)
{
	const struct leg_disk *disk = disks_get(context, leg);

	return disk_health_access(&disk->health, context->host->now_ns) == ACCESS_WORKING &&
	       disk->fit.misfit == MISFIT_NONE;
}

leg_set_t disks_working(const struct context *context);
leg_set_t disks_present(const struct context *context); /* open */

/* Every leg that is not out works. */
bool disks_all_work(const struct context *context);

/* No in-sync leg works, so none can be failed. */
bool disks_lack_data(const struct context *context);

/* The same without the legs that this node has voted against, which are of no use even if they work again. */
bool disks_lack_usable_data(const struct context *context);

/* If no in-sync leg works: a rebuilding disk that was only demoted, and that `keep` therefore accepts. Otherwise NULL. */
const struct leg_disk *disks_last_resort(const struct context *context);

/* The in-sync legs that work, and that neither the proposal nor a vote of this node takes away; and whether there is one. */
leg_set_t disks_serving(const struct context *context);
bool disks_can_serve(const struct context *context);

/* Another of them has everything that this leg has. */
bool disks_is_dispensable(const struct context *context, unsigned leg);

/* The source does not work, and a slot header records a log reconnect. So it may have writes that no other leg has (hazard K2). */
bool disks_lack_reconnecting_source(const struct context *context);

/* The disk has recently refused I/O of this node because of a persistent reservation. */
bool disks_has_conflict(const struct context *context, unsigned leg);
uint64_t disks_conflict_since_ns(const struct context *context, unsigned leg);

/* The mirror has grown, and the last search found the disk with a previous size. */
bool disks_is_too_small(const struct context *context, unsigned leg);
bool disks_any_is_too_small(const struct context *context);

/* Why the heartbeat check has rejected the disk that was last found for the leg; DISK_INTACT if it has not. */
enum disk_fault_kind disks_rejection(const struct context *context, unsigned leg);

/* That is so for any leg. */
bool disks_any_has_rejection(const struct context *context);

/* The kernel may have the leg's disk, which was rejected. The leg stays suspended until it is out. */
bool disks_is_rejected(const struct context *context, unsigned leg);

/* That is so for every in-sync leg, so I/O has stopped for good. */
bool disks_data_is_rejected(const struct context *context);

/* I/O has failed on the leg. `what` must be a static text. */
void disks_fail(const struct context *context, unsigned leg, const char *what);

/* Call it before disks_fail() if the error was a reservation conflict. */
void disks_note_conflict(const struct context *context, unsigned leg);

/* A write of the kernel has failed. The last in-sync leg may still take other writes, as a thin LUN with a full pool does, so a
 * read decides whether it works. */
void disks_fail_data_write(const struct context *context, unsigned leg, const char *what);

void disks_reject(const struct context *context, unsigned leg, enum disk_fault_kind kind);

/* The same for the device of an inherited leg that has lost its superblock. */
void disks_reject_inherited(const struct context *context, unsigned leg);

/* Fail a disk that works except for an unreadable block; and take that back, because no other leg is left. */
void disks_give_up(const struct context *context, unsigned leg, const char *what);
void disks_take_back(const struct context *context, unsigned leg);

/* Step the mirror again when an error ceases to count. */
void disks_wake_after_errors(const struct context *context);

/* Only for the status: this node's administrator, or that node, wants the leg failed. */
void disks_note_command(const struct context *context, unsigned leg);
void disks_note_requester(const struct context *context, unsigned leg, node_id_t node);

/* Also for a flush, which FUA includes. The cache becomes suspect. */
void disks_fail_write(const struct context *context, unsigned leg, const char *what);
void disks_note_read(const struct context *context, unsigned leg, uint64_t begun_ns);

/* The legs with CACHE_LOST. A cache is doubted only while its leg is in sync, and a sound leg could take over. */
leg_set_t disks_without_cache(const struct context *context);

/* The legs whose cache is not trusted, so another one may have writes that they lack; and since when, or 0. */
leg_set_t disks_suspects(const struct context *context);
uint64_t disks_suspect_since_ns(const struct context *context, unsigned leg);

/* A cache is doubted until its leg changes, or no other leg is left. disks_follow() includes this. */
void disks_end_suspicions(const struct context *context, const struct superblock *next);

/* --- where metadata I/O goes --- */

/* The source, or another in-sync leg if the source does not work or is about to be failed. */
unsigned disks_read_leg(const struct context *context);
uint32_t disks_read_handle(const struct context *context);

/* The slots are then read from the same leg for as long as it serves, even if the source returns, and if possible from one of these. 0 ends that. */
void disks_keep_read_leg(const struct context *context, leg_set_t among);

/* Until the mirror is active, prefer the slots of other legs. Returns false if none is any better. */
bool disks_avoid_slots(const struct context *context, unsigned leg);

/* The members whose open disk has passed the heartbeat check. The slot is not durable until the others have, too. */
leg_set_t disks_for_slot(const struct context *context);

/* --- tokens --- */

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
	PURPOSES_END
};

#define TOKEN_MIRROR(token)  ((token) >> 32)
#define TOKEN_LEG(token)     ((unsigned)((token) >> 6 & 3))
#define TOKEN_PURPOSE(token) ((enum purpose)((token)&63))

uint64_t disks_token(const struct context *context, enum purpose purpose);

/* For I/O on that leg's disk. */
uint64_t disks_leg_token(const struct context *context, enum purpose purpose, unsigned leg);

/* False if the token's leg has another disk by now. A disk that hung can complete its reads that late. */
bool disks_token_is_current(const struct context *context, uint64_t token);

void disks_check_waits(const struct context *context);

#endif
