/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Tracks the zones of a mirror in which writes must not bypass the daemon through the write shortcut
 * (shortcut.h), because a resync is there or will be soon. A region that uses the shortcut keeps its mark,
 * and so cannot be resynced.
 */
#ifndef DAEMON_CORE_MANAGED_DM_AVOIDANCE_H
#define DAEMON_CORE_MANAGED_DM_AVOIDANCE_H

#include "daemon/core/managed/intent/yield.h"

/*
 * The regions whose writes must not bypass the daemon, because of one node's resync. The zone begins where
 * that node has asked for marks to be cleared. It reaches far ahead so that it rarely moves: each move
 * replaces the table of NAME:route, which holds up all writes.
 */
struct avoided_zone {
	struct window window;
	uint32_t reach; /* the regions by which the zone exceeds the range that the resync asked for */
	uint64_t moved_ns, until_ns;
};

struct avoidance {
	const struct context *context;
	const struct yield *yield;

	node_set_t nodes;		      /* the nodes whose entry in `zones` was ever used */
	struct avoided_zone zones[SLOTS_MAX]; /* indexed by node ID - 1 */
};

/* Creates or moves the zones to cover the ranges in which resyncs now ask for marks to be cleared. */
void avoidance_update(struct avoidance *avoidance);

bool avoidance_contains(const struct avoidance *avoidance, region_t region);

/*
 * True if a resync is at or near a region of `route`, the regions whose writes bypass the daemon. The route
 * must then change.
 */
bool avoidance_meets(const struct avoidance *avoidance, const struct region_set *route);

void avoidance_remove_from(const struct avoidance *avoidance, struct region_set *route);

#endif
