/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Decides when the top device, NAME, gets a new table, which is called a restack. NAME takes its size and
 * queue limits from the devices below, so it needs a restack after a leg has changed (hazard S6). A restack
 * also creates or removes NAME when this node gains or loses the right to write. devices.c applies the plan.
 */
#ifndef DAEMON_CORE_MANAGED_DM_TOP_H
#define DAEMON_CORE_MANAGED_DM_TOP_H

#include "daemon/core/managed/dm/plan.h"

enum top_presence { TOP_ABSENT, TOP_UNKNOWN, TOP_PRESENT };

struct top {
	const struct context *context;
	const struct table_plan *applied; /* the last change applied to the devices below NAME */

	enum top_presence presence;
	struct table_plan stacked; /* the tables from whose legs NAME has taken its queue limits */
	bool is_open;
	/*
	 * NAME needs another table reload, even if the legs do not change again. For example, writes that
	 * arrived during the last reload may have lost their FUA flag, and the next reload waits until they
	 * have completed (hazard S6).
	 */
	bool undrained;
	unsigned restack_s;
	uint64_t restack_ns, urgent_restack_ns;
	uint64_t restack_begun_ns, drained_ns;
};

void top_init(struct top *top, const struct context *context, const struct table_plan *applied,
	      bool may_exist);

/* Call these when the helper process starts the table change `plan`, and when it has succeeded. */
void top_plan_begins(struct top *top, const struct table_plan *plan);
void top_plan_succeeded(struct top *top, const struct table_plan *plan);

/* Call when a table change could not remove NAME because it is open, and has left it as it was. */
void top_removal_refused(struct top *top);

/*
 * True if NAME is known not to exist: a table change has removed it or found it gone, or none has created it.
 */
bool top_is_absent(const struct top *top);

/* True if NAME exists, and has got its table since this node became a writer. */
bool top_is_ready(const struct top *top);

/* True if NAME should exist. If it is missing then, another program has removed it. */
bool top_is_expected(const struct top *top);

/* True if the last attempt to remove NAME, as this node gives up writing, has found NAME open. */
bool top_is_open(const struct top *top);

/* Call when this node gains or loses the right to write. Ends the pause after a failed reload of NAME. */
void top_hurry(struct top *top);

/*
 * Records that NAME has taken its queue limits from the legs of the last successful table change
 * (`top->applied`), as it does when it is created. After a failed change, `top->applied` is empty, so the
 * origin of the limits is recorded as unknown.
 */
void top_adopt_legs(struct top *top);

/* Requests a reload of NAME at once, even if the legs have not changed. */
void top_invalidate(struct top *top);

/*
 * True if NAME must be reloaded, created or removed. That is so if it may have the size or the queue limits
 * of other legs, or lacks the path by which writes bypass the daemon. It is also so if NAME exists on a node
 * that may not write, or is missing on one that may.
 */
bool top_is_stale(const struct top *top);

/* True if a rebuilt leg is proposed as in sync, and this node must reload NAME before it votes. */
bool top_delays_proposal(const struct top *top);

/* True if a reload of NAME may begin now. `next` is the next table change for the devices below NAME. */
bool top_may_restack(const struct top *top, const struct table_plan *next);

/* Begins a reload of NAME, and returns the table change that the helper process must apply for it. */
struct table_plan top_restack_begin(struct top *top);
void top_restack_ended(struct top *top, const struct table_plan *plan, int error, const char *text);

/*
 * Returns when the last successful reload of NAME began. All I/O that NAME had received before has completed.
 */
uint64_t top_drained_ns(const struct top *top);

#endif
