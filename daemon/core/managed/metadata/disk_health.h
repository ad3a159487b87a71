/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The health of one disk, as this node has seen it: whether it may be used, and whether its write cache is trusted.
 *
 * disks.c reports the events, and applies the rules that involve the other legs.
 */
#ifndef DAEMON_CORE_MANAGED_METADATA_DISK_HEALTH_H
#define DAEMON_CORE_MANAGED_METADATA_DISK_HEALTH_H

#include "protocol/disk/heartbeat.h"

enum disk_access {
	ACCESS_CLOSED,
	ACCESS_WORKING,
	ACCESS_FAILED,	 /* after an error. It counts as working again after a while without one */
	ACCESS_GIVEN_UP, /* the same, but only for an unreadable block, so it can be taken back */
	ACCESS_REJECTED, /* by the heartbeat check. Only a search can end that */
};

/* A disk that fails a write and still answers reads has lost its cache, and not its path (hazard K6). */
enum disk_cache {
	CACHE_TRUSTED,
	CACHE_SUSPECT, /* a write or flush has failed */
	CACHE_LOST,    /* and a read that began after that has succeeded */
};

/* Begins as zeroes. */
struct disk_health {
	enum disk_access access;
	uint64_t failed_until_ns; /* it outlasts closing the disk */
	uint64_t error_ns;	  /* of the last error */
	enum disk_fault_kind rejection;

	enum disk_cache cache;
	uint64_t suspect_since_ns;
	uint64_t lost_until_ns; /* until then it is no better than a suspect disk, even if trusted again */

	uint64_t conflict_since_ns, conflict_ns; /* the first and last of a series; 0: none */
};

/* --- access --- */

static inline enum disk_access disk_health_access(const struct disk_health *health, uint64_t now_ns)
{
	bool had_error = health->access == ACCESS_FAILED || health->access == ACCESS_GIVEN_UP;

	return had_error && now_ns >= health->failed_until_ns ? ACCESS_WORKING : health->access;
}

uint64_t disk_health_failed_until_ns(const struct disk_health *health);

/* It is open, and has had no error since then, even if an earlier one still counts. */
bool disk_health_is_clean_since(const struct disk_health *health, uint64_t since_ns);

/* DISK_INTACT unless it is rejected. */
enum disk_fault_kind disk_health_rejection(const struct disk_health *health);

/* A search has found the same disk or another one, which is closed so far. */
void disk_health_found(struct disk_health *health, bool is_same);
void disk_health_open(struct disk_health *health);
void disk_health_close(struct disk_health *health);
void disk_health_reject(struct disk_health *health, enum disk_fault_kind kind);

/* `why` is ACCESS_FAILED or ACCESS_GIVEN_UP. The first outweighs the second. */
void disk_health_fail(struct disk_health *health, enum disk_access why, uint64_t now_ns);

/* An error that still counts does so for a whole period again. */
void disk_health_prolong_error(struct disk_health *health, uint64_t now_ns);
void disk_health_forget_error(struct disk_health *health);

/* --- the cache --- */

static inline enum disk_cache disk_health_cache(const struct disk_health *health)
{
	return health->cache;
}

/* 0 while it is trusted. */
uint64_t disk_health_suspect_since_ns(const struct disk_health *health);

void disk_health_suspect_cache(struct disk_health *health, uint64_t now_ns);
void disk_health_note_read(struct disk_health *health, uint64_t begun_ns);
void disk_health_trust_cache(struct disk_health *health);
bool disk_health_has_lost_cache_lately(const struct disk_health *health, uint64_t now_ns);

/* Its leg has changed, so nothing of its past counts. */
void disk_health_renew(struct disk_health *health);

/* --- reservation conflicts --- */

/* When the present series began; 0 if there was none recently. */
uint64_t disk_health_conflict_since_ns(const struct disk_health *health, uint64_t now_ns);
void disk_health_note_conflict(struct disk_health *health, uint64_t now_ns);

#endif
