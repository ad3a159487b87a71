/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The health of one disk, as this node has seen it: whether the disk may be used, and whether its write cache
 * is trusted.
 *
 * disks.c reports the events, and applies the rules that involve the other legs.
 */
#ifndef DAEMON_CORE_MANAGED_METADATA_DISK_HEALTH_H
#define DAEMON_CORE_MANAGED_METADATA_DISK_HEALTH_H

#include "protocol/disk/heartbeat.h"

enum disk_access {
	ACCESS_CLOSED,
	ACCESS_WORKING,
	/* The disk has had an error. It counts as working again after DISK_ERROR_NS without another. */
	ACCESS_FAILED,
	/*
	 * The disk is treated as failed, but only because a metadata block is unreadable. disks_take_back()
	 * undoes this if no other leg is left.
	 */
	ACCESS_GIVEN_UP,
	/*
	 * The heartbeats have shown that the disk was rolled back, cloned or overwritten. Only a new search
	 * for the mirror's disks can end this state.
	 */
	ACCESS_REJECTED,
};

/*
 * How far a disk's write cache is trusted. If a disk fails a write but still answers reads, its path works,
 * so it is taken to have lost its cache (hazard K6).
 */
enum disk_cache {
	CACHE_TRUSTED,
	CACHE_SUSPECT, /* a write or flush has failed, so the disk may have lost its write cache */
	/*
	 * The disk has answered a read that began after the failed write or flush. So the path works, and the
	 * disk is taken to have lost its write cache.
	 */
	CACHE_LOST,
};

/* What this node knows of one disk's errors and write cache. All zeroes is the initial state. */
struct disk_health {
	enum disk_access access;
	/* When the disk's last error stops counting against it; kept if the disk is closed. */
	uint64_t failed_until_ns;
	uint64_t error_ns; /* the time of the last error */
	enum disk_fault_kind rejection;

	enum disk_cache cache;
	uint64_t suspect_since_ns;
	/*
	 * Until this time, the disk counts as having lost its write cache recently, even if that cache is
	 * trusted again. Meanwhile it is not preferred to another disk that has just failed a write.
	 */
	uint64_t lost_until_ns;

	/* The times of the first and last SCSI reservation conflict of a series; 0: there was none. */
	uint64_t conflict_since_ns, conflict_ns;
};

/* --- access --- */

static inline enum disk_access disk_health_access(const struct disk_health *health, uint64_t now_ns)
{
	bool had_error = health->access == ACCESS_FAILED || health->access == ACCESS_GIVEN_UP;

	return had_error && now_ns >= health->failed_until_ns ? ACCESS_WORKING : health->access;
}

uint64_t disk_health_failed_until_ns(const struct disk_health *health);

/* True if the disk is open and has had no error after `since_ns`, even if an earlier error still counts. */
bool disk_health_is_clean_since(const struct disk_health *health, uint64_t since_ns);

/* Why the heartbeat check has rejected the disk; DISK_INTACT if the disk is not rejected. */
enum disk_fault_kind disk_health_rejection(const struct disk_health *health);

/*
 * Record that a search of the block devices has found a disk for the leg. `is_same` is true if it is the disk
 * that the leg had before. The disk counts as closed until disk_health_open().
 */
void disk_health_found(struct disk_health *health, bool is_same);
void disk_health_open(struct disk_health *health);
void disk_health_close(struct disk_health *health);
void disk_health_reject(struct disk_health *health, enum disk_fault_kind kind);

/*
 * Record an error of the disk. `why` is ACCESS_GIVEN_UP for an unreadable metadata block, and ACCESS_FAILED
 * for any other error. If the disk has had both recently, ACCESS_FAILED takes precedence.
 */
void disk_health_fail(struct disk_health *health, enum disk_access why, uint64_t now_ns);

/* If the last error has not expired yet, make it count for DISK_ERROR_NS from now. */
void disk_health_prolong_error(struct disk_health *health, uint64_t now_ns);
void disk_health_forget_error(struct disk_health *health);

/* --- the cache --- */

static inline enum disk_cache disk_health_cache(const struct disk_health *health)
{
	return health->cache;
}

/* When the write cache became suspect; 0 while it is trusted. */
uint64_t disk_health_suspect_since_ns(const struct disk_health *health);

void disk_health_suspect_cache(struct disk_health *health, uint64_t now_ns);
void disk_health_note_read(struct disk_health *health, uint64_t begun_ns);
void disk_health_trust_cache(struct disk_health *health);
bool disk_health_has_lost_cache_lately(const struct disk_health *health, uint64_t now_ns);

/* Forget recent errors and losses of the cache, because the disk's leg has changed its state or disk. */
void disk_health_renew(struct disk_health *health);

/* --- reservation conflicts --- */

/* When the present series of reservation conflicts began; 0 if there was no conflict recently. */
uint64_t disk_health_conflict_since_ns(const struct disk_health *health, uint64_t now_ns);
void disk_health_note_conflict(struct disk_health *health, uint64_t now_ns);

#endif
