/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Serves the yield requests of nodes whose resync or verify is blocked by this node's marks.
 *
 * If a verify or read repair requests several windows, this node only clears its marks of idle regions there.
 * Any other request is urgent: new writes to its range are also deferred for a moment. If the request is no
 * larger than the basic window (--copy-window), a region that stays active there forces a table reload.
 */
#ifndef DAEMON_CORE_MANAGED_INTENT_YIELD_H
#define DAEMON_CORE_MANAGED_INTENT_YIELD_H

#include "daemon/core/managed/intent/active.h"

struct yield_request {
	struct window window;
	bool is_urgent;
	uint64_t active_ns; /* since when the window has always had an active region; 0: it has none */
	uint64_t until_ns;  /* until when new writes to the window are deferred; 0: that has not begun */
};

struct yield {
	const struct context *context;
	const struct active *active;
	struct yield_request requests[SLOTS_MAX]; /* by node ID - 1 */
	/* The nodes that used the mirror at the last update. No other node has a request. */
	node_set_t users;
	/* The number of requests with a window. It spares each write a search if there are none. */
	unsigned request_count;
};

/*
 * Update the requests from the current reports of all nodes, including this one. Returns true if a request
 * has changed.
 */
bool yield_update(struct yield *yield);

bool yield_is_requested(const struct yield *yield);

/* Returns the range that `node` requests, or an empty window if it has no request. */
struct window yield_window(const struct yield *yield, node_id_t node);

/* True if this node has a mark in a requested window. */
bool yield_is_owed(const struct yield *yield);

/* Add this node's marks in the requested windows to `regions`. */
void yield_add_marks(const struct yield *yield, struct region_set *regions);

/*
 * Call after the marks of `regions` were cleared. If that has freed the window of an urgent request, new
 * writes there are deferred for RESYNC_SLICE_NS, so that the resync can lock it first.
 */
void yield_cleared(struct yield *yield, const struct region_set *regions);

/* Record that a new write to the region has arrived. Call it before yield_blocks(). */
void yield_note_write(struct yield *yield, region_t region);

/* True while a new write to the region must wait. */
bool yield_blocks(const struct yield *yield, region_t region);

/*
 * Track how long each request of at most the basic window size has had an active region. Returns true if one
 * has had it for so long that a table reload should release the region.
 */
bool yield_track_reload(struct yield *yield);

/*
 * Call when a table reload for a yield request begins. It defers new writes to the urgent windows until the
 * marks that the reload releases are cleared, but for at most KERNEL_CALL_NS.
 */
void yield_reload_begins(struct yield *yield);

void yield_check_waits(const struct yield *yield);

#endif
