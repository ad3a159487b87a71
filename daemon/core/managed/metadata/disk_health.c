/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/metadata/disk_health.h"

#include "daemon/core/core.h"
#include "daemon/core/timers.h"

/* --- access --- */

uint64_t disk_health_failed_until_ns(const struct disk_health *health)
{
	return health->failed_until_ns;
}

bool disk_health_is_clean_since(const struct disk_health *health, uint64_t since_ns)
{
	return health->access != ACCESS_CLOSED && health->access != ACCESS_REJECTED &&
	       health->error_ns <= since_ns;
}

enum disk_fault_kind disk_health_rejection(const struct disk_health *health)
{
	return health->access == ACCESS_REJECTED ? health->rejection : DISK_INTACT;
}

/*
 * If the leg gets a different disk, that disk starts with a clean history, except that a recent error still
 * counts. The kernel may have reported that error on the leg before this daemon first found its disk.
 */
void disk_health_found(struct disk_health *health, bool is_same)
{
	if (!is_same)
		*health = (struct disk_health){.failed_until_ns = health->failed_until_ns};
	health->access = ACCESS_CLOSED;
}

void disk_health_open(struct disk_health *health)
{
	health->access = health->failed_until_ns == 0 ? ACCESS_WORKING : ACCESS_FAILED;
}

void disk_health_close(struct disk_health *health)
{
	if (health->access != ACCESS_REJECTED)
		health->access = ACCESS_CLOSED;
}

void disk_health_reject(struct disk_health *health, enum disk_fault_kind kind)
{
	health->access = ACCESS_REJECTED;
	health->rejection = kind;
}

void disk_health_fail(struct disk_health *health, enum disk_access why, uint64_t now_ns)
{
	enum disk_access access = disk_health_access(health, now_ns);

	if (access == ACCESS_WORKING || access == ACCESS_GIVEN_UP)
		health->access = why;
	health->error_ns = now_ns;
	health->failed_until_ns = now_ns + DISK_ERROR_NS;
}

void disk_health_prolong_error(struct disk_health *health, uint64_t now_ns)
{
	if (health->failed_until_ns > now_ns)
		health->failed_until_ns = now_ns + DISK_ERROR_NS;
}

void disk_health_forget_error(struct disk_health *health)
{
	health->failed_until_ns = 0;
}

/* --- the cache --- */

uint64_t disk_health_suspect_since_ns(const struct disk_health *health)
{
	return health->cache == CACHE_TRUSTED ? 0 : health->suspect_since_ns;
}

void disk_health_suspect_cache(struct disk_health *health, uint64_t now_ns)
{
	if (health->cache != CACHE_TRUSTED)
		return;
	health->cache = CACHE_SUSPECT;
	health->suspect_since_ns = now_ns;
}

void disk_health_note_read(struct disk_health *health, uint64_t begun_ns)
{
	if (health->cache != CACHE_SUSPECT || begun_ns < health->suspect_since_ns)
		return;
	health->cache = CACHE_LOST;
	health->lost_until_ns = begun_ns + ERROR_KNOWN_NS;
}

bool disk_health_has_lost_cache_lately(const struct disk_health *health, uint64_t now_ns)
{
	return now_ns < health->lost_until_ns;
}

void disk_health_renew(struct disk_health *health)
{
	health->failed_until_ns = health->lost_until_ns = 0;
}

void disk_health_trust_cache(struct disk_health *health)
{
	health->cache = CACHE_TRUSTED;
}

/* --- reservation conflicts --- */

uint64_t disk_health_conflict_since_ns(const struct disk_health *health, uint64_t now_ns)
{
	return now_ns < health->conflict_ns + DISK_ERROR_NS ? health->conflict_since_ns : 0;
}

void disk_health_note_conflict(struct disk_health *health, uint64_t now_ns)
{
	if (disk_health_conflict_since_ns(health, now_ns) == 0)
		health->conflict_since_ns = now_ns;
	health->conflict_ns = now_ns;
}
