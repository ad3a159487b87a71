/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The parts of a mirror that stay out of the write shortcut, because a resync is there or comes there next. */
#ifndef DAEMON_CORE_MANAGED_DM_AVOIDANCE_H
#define DAEMON_CORE_MANAGED_DM_AVOIDANCE_H

#include "daemon/core/managed/intent/yield.h"

/* It begins at a yield request, and reaches so far ahead that it rarely moves: each move costs a swap of the route. */
struct avoided_zone {
	struct window window;
	uint32_t reach; /* in regions, beyond that request */
	uint64_t moved_ns, until_ns;
};

struct avoidance {
	const struct context *context;
	const struct yield *yield;

	node_set_t nodes;		      /* that have ever had a zone */
	struct avoided_zone zones[SLOTS_MAX]; /* node id - 1 */
};

/* Take note of the current yield requests. */
void avoidance_update(struct avoidance *avoidance);

bool avoidance_contains(const struct avoidance *avoidance, region_t region);

/* The route must change. */
bool avoidance_meets(const struct avoidance *avoidance, const struct region_set *route);

void avoidance_remove_from(const struct avoidance *avoidance, struct region_set *route);

#endif
