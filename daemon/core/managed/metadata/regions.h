/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Windows of regions, and sets of regions that age. */
#ifndef DAEMON_CORE_MIRROR_METADATA_REGIONS_H
#define DAEMON_CORE_MIRROR_METADATA_REGIONS_H

#include "common/region_set.h"
#include "protocol/area.h"

/* The region after the last one. */
static inline uint64_t window_limit(struct window window)
{
	return (uint64_t)window.first + window.count;
}

/* The caller frees the result with region_set_fini(). */
struct region_set window_regions(struct window window);

/* True if `set` has a region in the window. */
bool window_meets(struct window window, const struct region_set *set);

/* Remembers each region for at least one period. */
struct aging_set {
	struct region_set current, previous;
	uint64_t begun_ns; /* of the current period */
};

void aging_set_fini(struct aging_set *set);

/* Begin a new period if the current one is over. */
void aging_set_rotate(struct aging_set *set, uint64_t now_ns, uint64_t period_ns);

/* Forget the regions that are older than one period for certain. */
void aging_set_expire(struct aging_set *set, uint64_t now_ns, uint64_t period_ns);

#endif
