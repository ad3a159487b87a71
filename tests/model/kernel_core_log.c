/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The log that dm-log.c keeps in memory, created with `nosync`. */
#include "tests/model/kernel_private.h"

bool core_log_in_sync(const struct core_log *log, region_t region)
{
	for (size_t i = 0; i < log->unsynced.count; i++)
		if (log->unsynced.items[i] == region)
			return false;
	return true;
}

void core_log_set_sync(struct core_log *log, region_t region, bool in_sync)
{
	struct region_vector *unsynced = &log->unsynced;

	if (!in_sync && core_log_in_sync(log, region))
		region_vector_push(unsynced, region);
	for (size_t i = 0; in_sync && i < unsynced->count; i++)
		if (unsynced->items[i] == region)
			unsynced->items[i] = unsynced->items[--unsynced->count];
}

/* The search passes each region once, and begins again only at a resume (hazard W1). */
bool core_log_get_resync_work(struct core_log *log, region_t *ret_region)
{
	uint64_t found = UINT64_MAX;

	for (size_t i = 0; i < log->unsynced.count; i++)
		if (log->unsynced.items[i] >= log->sync_search && log->unsynced.items[i] < found)
			found = log->unsynced.items[i];
	log->sync_search = found == UINT64_MAX ? found : found + 1;
	*ret_region = (region_t)found;
	return found != UINT64_MAX;
}
