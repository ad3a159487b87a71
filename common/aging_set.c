/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "common/aging_set.h"

void aging_set_fini(struct aging_set *set)
{
	region_set_fini(&set->current);
	region_set_fini(&set->previous);
}

void aging_set_clear(struct aging_set *set)
{
	region_set_clear(&set->current);
	region_set_clear(&set->previous);
}

bool aging_set_is_empty(const struct aging_set *set)
{
	return region_set_is_empty(&set->current) && region_set_is_empty(&set->previous);
}

bool aging_set_contains(const struct aging_set *set, region_t region)
{
	return region_set_contains(&set->current, region) || region_set_contains(&set->previous, region);
}

void aging_set_collect(const struct aging_set *set, struct region_set *regions)
{
	region_set_union_with(regions, &set->current);
	region_set_union_with(regions, &set->previous);
}

void aging_set_rotate(struct aging_set *set, uint64_t now_ns, uint64_t period_ns)
{
	if (now_ns < set->begun_ns + period_ns)
		return;
	region_set_move(&set->previous, &set->current);
	set->begun_ns = now_ns;
}

void aging_set_retire(struct aging_set *set, uint64_t now_ns, struct region_set *ret_retired)
{
	region_set_subtract(&set->previous, &set->current);
	region_set_move(ret_retired, &set->previous);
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
