/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Serves the yield requests of nodes whose resync is blocked by this node's write-intent bits.
 *
 * A request of a verify for several windows only asks to clear the idle bits there. Any other is urgent: new writes there wait for
 * a moment. In a window of the basic size, a region that stays active forces a table reload.
 */
#ifndef DAEMON_CORE_MANAGED_INTENT_YIELD_H
#define DAEMON_CORE_MANAGED_INTENT_YIELD_H

#include "daemon/core/managed/intent/active.h"

struct yield_request {
	struct window window;
	bool is_urgent;
	uint64_t active_ns; /* since when a region there has been active without a pause; 0: none is */
	uint64_t until_ns;  /* new writes wait; 0: none has yet */
};

struct yield {
	const struct context *context;
	const struct active *active;
	struct yield_request requests[SLOTS_MAX]; /* node id - 1 */
	node_set_t users;	/* of the mirror at the last update; no other node has a request */
	unsigned request_count; /* those with a window; every write asks */
};

/* Take over the requests that the nodes, this one included, broadcast now. Returns true if one has changed. */
bool yield_update(struct yield *yield);

bool yield_is_requested(const struct yield *yield);

/* The request of that node; count 0 if it has none. */
struct window yield_window(const struct yield *yield, node_id_t node);

/* This node has a write-intent bit in a requested window. */
bool yield_is_owed(const struct yield *yield);

/* Add this node's write-intent bits in the requested windows to `regions`. */
void yield_add_marks(const struct yield *yield, struct region_set *regions);

/* These write-intent bits were cleared. Resync goes first in each window that has become free. */
void yield_cleared(struct yield *yield, const struct region_set *regions);

/* A new write to the region has arrived. Call it before the next function. */
void yield_note_write(struct yield *yield, region_t region);

/* True while a new write to the region must wait. */
bool yield_blocks(const struct yield *yield, region_t region);

/* True if a region has stayed active in an urgent window for so long that only a table reload will release it. */
bool yield_track_reload(struct yield *yield);

/* Keep new writes out of the urgent windows until the bits that the reload releases are cleared. */
void yield_reload_begins(struct yield *yield);

void yield_check_waits(const struct yield *yield);

#endif
