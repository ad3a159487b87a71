/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A set of regions in two generations, which remembers each region for at least one period. It begins as zeroes. */
#ifndef COMMON_AGING_SET_H
#define COMMON_AGING_SET_H

#include "common/region_set.h"

struct aging_set {
	struct region_set current, previous;
	uint64_t begun_ns; /* of the current period */
};

void aging_set_fini(struct aging_set *set);
void aging_set_clear(struct aging_set *set);
bool aging_set_is_empty(const struct aging_set *set);
bool aging_set_contains(const struct aging_set *set, region_t region);

/* Add the regions of both generations to `regions`. */
void aging_set_collect(const struct aging_set *set, struct region_set *regions);

/* Begin a new period if the current one is over. */
void aging_set_rotate(struct aging_set *set, uint64_t now_ns, uint64_t period_ns);

/* Begin a new period now. `ret_retired` is replaced by the regions that leave the set. */
void aging_set_retire(struct aging_set *set, uint64_t now_ns, struct region_set *ret_retired);

/* Forget the regions that are older than one period for certain. */
void aging_set_expire(struct aging_set *set, uint64_t now_ns, uint64_t period_ns);

#endif
