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
 * A zone is the range of regions at and ahead of one node's resync, in which all writes must pass through the
 * daemon. Elsewhere, writes to busy regions may bypass the daemon (shortcut.h). But such a region stays
 * marked, and a marked region cannot be resynced, so the resync would have to wait.
 *
 * The zone begins where the resyncing node has asked all nodes to clear their marks. It reaches far ahead so
 * that it rarely moves: ending the bypass for further regions replaces the table of the device NAME:route,
 * which holds up all writes.
 */
struct avoided_zone {
	struct window window;
	/* The number of regions by which the zone extends beyond those that the resync needs now. */
	uint32_t reach;
	uint64_t moved_ns, until_ns;
};

struct avoidance {
	const struct context *context;
	const struct yield *yield;

	/* The nodes that have ever had a resync with an entry in `zones`. */
	node_set_t nodes;
	/* For each node, at its ID - 1: the regions near its resync, where no write may bypass the daemon. */
	struct avoided_zone zones[SLOTS_MAX];
};

/*
 * Keeps writes from bypassing the daemon where a resync is about to copy, because the bypass keeps regions
 * marked and so would block the resync. For each node whose resync now asks for marks to be cleared, this
 * creates or moves a zone without bypass, which covers the requested range and the regions ahead of it.
 */
void avoidance_update(struct avoidance *avoidance);

bool avoidance_contains(const struct avoidance *avoidance, region_t region);

/*
 * True if a resync is at or near a region of `route`, the regions whose writes bypass the daemon. The route
 * must then change.
 */
bool avoidance_meets(const struct avoidance *avoidance, const struct region_set *route);

void avoidance_remove_from(const struct avoidance *avoidance, struct region_set *route);

#endif
