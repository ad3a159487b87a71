/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/metadata/regions.h"

struct region_set window_regions(struct window window)
{
	struct region_set regions = REGION_SET_EMPTY;

	region_set_add_range(&regions, window.first, window_limit(window));
	return regions;
}

bool window_meets(struct window window, const struct region_set *set)
{
	region_t region;

	return window.count > 0 && region_set_next(set, window.first, &region) &&
	       window_contains(window, region);
}

void aging_set_fini(struct aging_set *set)
{
	region_set_fini(&set->current);
	region_set_fini(&set->previous);
}

void aging_set_rotate(struct aging_set *set, uint64_t now_ns, uint64_t period_ns)
{
	if (now_ns < set->begun_ns + period_ns)
		return;
	region_set_move(&set->previous, &set->current);
	set->begun_ns = now_ns;
}

void aging_set_expire(struct aging_set *set, uint64_t now_ns, uint64_t period_ns)
{
	if (now_ns >= set->begun_ns + period_ns)
		region_set_clear(&set->previous);
	if (now_ns >= set->begun_ns + 2 * period_ns)
		region_set_clear(&set->current);
}
