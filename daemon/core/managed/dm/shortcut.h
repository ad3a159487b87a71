/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The write shortcut routes frequently written regions to NAME:direct, a second dm-mirror that sends no log
 * requests (protocol/DATA-PATH 2.2). The set of these regions is the route. The daemon therefore cannot see
 * when the writes to a routed region end.
 *
 * So a region is routed only after it was marked and checked against the resync locks. It keeps its mark from
 * before the table change starts, until a later change has shown that its writes have ended. Each reload of
 * the mirror ends the whole route. A restarted daemon does not know the route, and keeps all marks until it
 * has reloaded the mirror (hazard W4).
 *
 * Example: a resync needs a routed region that has long been idle. The region's mark is cleared only after it
 * has left the route.
 */
#ifndef DAEMON_CORE_MANAGED_DM_SHORTCUT_H
#define DAEMON_CORE_MANAGED_DM_SHORTCUT_H

#include "daemon/core/managed/dm/avoidance.h"
#include "daemon/core/managed/dm/traffic.h"
#include "daemon/core/managed/intent/linger.h"
#include "daemon/core/managed/intent/pattern.h"

struct shortcut {
	const struct context *context;
	const struct active *active;
	struct linger *linger;
	const struct extents *extents;
	const struct pattern *pattern;

	struct machine state;
	/*
	 * All regions whose writes may be going to NAME:direct, a second dm-mirror that sends no log
	 * requests, and so may be bypassing the daemon.
	 */
	struct holder routed;
	/*
	 * The regions whose writes the table change in progress makes bypass the daemon (`adding`), and those
	 * whose writes it sends through the daemon again (`leaving`).
	 */
	struct region_set adding, leaving;
	/* The regions whose writes have begun to bypass the daemon since the last poll for idle regions. */
	struct region_set fresh;
	/* The regions that bypass the daemon, and in which the last poll has found no writes. */
	struct region_set idle;

	struct traffic traffic;
	struct avoidance avoidance;
	uint64_t poll_ns, retry_ns;
	unsigned patience_ms;
};

void shortcut_init(struct shortcut *shortcut, const struct context *context, struct active *active,
		   const struct yield *yield, struct linger *linger, const struct extents *extents,
		   const struct pattern *pattern);
void shortcut_fini(struct shortcut *shortcut);

/* Call for each write that the daemon has admitted, to find the regions that should bypass the daemon. */
void shortcut_note_write(struct shortcut *shortcut, const struct pending_write *write);

/*
 * True if the writes through the daemon are frequent or go to a journal or database log, so that
 * shortcut_advance() may let more regions bypass the daemon.
 */
bool shortcut_is_due(const struct shortcut *shortcut);

/*
 * Starts a helper process to change which regions bypass the daemon, or to poll for idle ones among them, if
 * either is due. Returns true if it has started one. Call it only while the devices match `tables` and show
 * no write error.
 */
bool shortcut_advance(struct shortcut *shortcut, const struct table_plan *tables);

/*
 * True while a helper process changes or polls the regions that bypass the daemon. No other helper may start
 * for the mirror then.
 */
bool shortcut_is_busy(const struct shortcut *shortcut);

/* Takes the result of the helper process that shortcut_advance() has started. */
void shortcut_helper_ended(struct shortcut *shortcut, const struct event *event);

/*
 * True if the mirror must be reloaded, because it is unknown which regions bypass the daemon, or the device
 * that carries their writes (NAME:direct) has had an error.
 */
bool shortcut_needs_reload(const struct shortcut *shortcut);

/*
 * Call when the tables were reloaded or removed, so that no write bypasses the daemon any more. `result` may
 * be NULL.
 */
void shortcut_withdrawn(struct shortcut *shortcut, const struct route_result *result);

uint64_t shortcut_regions(const struct shortcut *shortcut);

void shortcut_check_invariants(const struct shortcut *shortcut);

#endif
