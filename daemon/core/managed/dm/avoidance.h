/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Tracks the zones of a mirror that must stay out of the write shortcut, because a resync is there or will be
 * soon. A routed region keeps its mark, and so cannot be resynced.
 */
#ifndef DAEMON_CORE_MANAGED_DM_AVOIDANCE_H
#define DAEMON_CORE_MANAGED_DM_AVOIDANCE_H

#include "daemon/core/managed/intent/yield.h"

/*
 * The zone for one node's resync. It begins at that node's yield request, and reaches far ahead so that it
 * rarely moves: each move costs a swap of the route, which holds up all writes.
 */
struct avoided_zone {
	struct window window;
	uint32_t reach; /* how many regions the zone extends beyond the yield request */
	uint64_t moved_ns, until_ns;
};

struct avoidance {
	const struct context *context;
	const struct yield *yield;

	node_set_t nodes;		      /* the nodes that have ever had a zone */
	struct avoided_zone zones[SLOTS_MAX]; /* indexed by node ID - 1 */
};

/* Creates or moves the zones to cover the current yield requests. */
void avoidance_update(struct avoidance *avoidance);

bool avoidance_contains(const struct avoidance *avoidance, region_t region);

/* True if a zone contains a region of `route`, which must then change. */
bool avoidance_meets(const struct avoidance *avoidance, const struct region_set *route);

void avoidance_remove_from(const struct avoidance *avoidance, struct region_set *route);

#endif
