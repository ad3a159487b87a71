/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Serves yield requests, in which a node asks all nodes to clear their marks in a range, because those marks
 * block its resync or verify.
 *
 * If a verify or read repair requests several windows, this node only clears its marks of idle regions there.
 * Any other request is urgent: new writes to its range are also deferred for a moment. If the range is no
 * larger than --copy-window, and the kernel keeps a region there marked, the dm-mirror table is reloaded to
 * release that region.
 */
#ifndef DAEMON_CORE_MANAGED_INTENT_YIELD_H
#define DAEMON_CORE_MANAGED_INTENT_YIELD_H

#include "daemon/core/managed/intent/active.h"

struct yield_request {
	struct window window;
	bool is_urgent;
	/* Since when the kernel has had some region of `window` open for writes; 0: it has none. */
	uint64_t active_ns;
	uint64_t until_ns; /* until when new writes to the window are deferred; 0: that has not begun */
};

struct yield {
	const struct context *context;
	const struct active *active;
	struct yield_request requests[SLOTS_MAX]; /* by node ID - 1 */
	/*
	 * The nodes that used the mirror at the last yield_update(). No other node has an entry in
	 * `requests`.
	 */
	node_set_t users;
	/*
	 * The number of nodes that ask for marks to be cleared. If it is 0, a write need not search
	 * `requests`.
	 */
	unsigned request_count;
};

/*
 * Update the ranges in which nodes, including this one, ask for marks to be cleared, from their latest
 * broadcasts. Returns true if a range has changed.
 */
bool yield_update(struct yield *yield);

bool yield_is_requested(const struct yield *yield);

/* Returns the range in which `node` asks for marks to be cleared, or an empty window if there is none. */
struct window yield_window(const struct yield *yield, node_id_t node);

/* True if this node has a mark in a range that a resync or verify has asked it to clear. */
bool yield_is_owed(const struct yield *yield);

/* Add to `regions` those of this node's marks that a resync or verify has asked it to clear. */
void yield_add_marks(const struct yield *yield, struct region_set *regions);

/*
 * Call after the marks of `regions` were cleared. If that has removed this node's marks from a range for
 * which a resync urgently waits, new writes to the range are deferred for RESYNC_SLICE_NS, so that the resync
 * can lock it first.
 */
void yield_cleared(struct yield *yield, const struct region_set *regions);

/* Record that a new write to the region has arrived. Call it before yield_blocks(). */
void yield_note_write(struct yield *yield, region_t region);

/* True while a new write to the region must wait, so that a resync can lock the region first. */
bool yield_blocks(const struct yield *yield, region_t region);

/*
 * For each requested range of at most --copy-window, track how long the kernel has kept a region in it open
 * for writes. Returns true if that has lasted so long that the dm-mirror table should be reloaded, which
 * releases the region.
 */
bool yield_track_reload(struct yield *yield);

/*
 * Call when the dm-mirror table begins to be reloaded to free a range for a resync. This defers new writes to
 * the urgently requested ranges until the marks that the reload releases are cleared, but for at most
 * KERNEL_CALL_NS.
 */
void yield_reload_begins(struct yield *yield);

void yield_check_waits(const struct yield *yield);

#endif
