/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Decides when the top device, NAME, gets a new table, which is called a restack. NAME takes its size and
 * queue limits from the devices below, so it needs a restack after a leg has changed (hazard S6). A restack
 * also creates or removes NAME when this node becomes a writer or a standby. devices.c applies the plan.
 */
#ifndef DAEMON_CORE_MANAGED_DM_TOP_H
#define DAEMON_CORE_MANAGED_DM_TOP_H

#include "daemon/core/managed/dm/plan.h"

enum top_presence { TOP_ABSENT, TOP_UNKNOWN, TOP_PRESENT };

struct top {
	const struct context *context;
	const struct table_plan *applied; /* the last plan that was applied to the devices below NAME */

	enum top_presence presence;
	struct table_plan stacked; /* the plan from whose legs NAME has taken its limits */
	bool is_open;
	/*
	 * NAME needs another restack, for example because it may still have writes that it has accepted
	 * without their FUA flag.
	 */
	bool undrained;
	unsigned restack_s;
	uint64_t restack_ns, urgent_restack_ns;
	uint64_t restack_begun_ns, drained_ns;
};

void top_init(struct top *top, const struct context *context, const struct table_plan *applied,
	      bool may_exist);

/* Call these when the table helper starts on a plan, and when it has carried the plan out. */
void top_plan_begins(struct top *top, const struct table_plan *plan);
void top_plan_succeeded(struct top *top, const struct table_plan *plan);

/* Call when the table helper could not remove NAME because it is open, and has left it as it was. */
void top_removal_refused(struct top *top);

/*
 * True if NAME is known not to exist: a table helper has removed it or found it gone, or none has created it.
 */
bool top_is_absent(const struct top *top);

/* True if NAME exists, and has got its table since this node became a writer. */
bool top_is_ready(const struct top *top);

/* True if NAME should exist. If it is missing then, another program has removed it. */
bool top_is_expected(const struct top *top);

/* True if the last attempt to remove NAME for a standby has failed because NAME is open. */
bool top_is_open(const struct top *top);

/* Call when this node's role has changed. Ends the pause after an earlier failed restack. */
void top_hurry(struct top *top);

/*
 * Records that NAME has its limits from the legs of the applied plan, as after its creation. After an error
 * that plan is empty, which stands for unknown legs.
 */
void top_adopt_legs(struct top *top);

/* Requests a restack at once, even if the legs have not changed. */
void top_invalidate(struct top *top);

/*
 * True if NAME needs a restack: it may have the size or the limits of other legs, lacks the write shortcut,
 * or exists on a standby or is missing on a writer.
 */
bool top_is_stale(const struct top *top);

/* True if the proposal makes a leg in sync, and this node must restack NAME before it votes. */
bool top_delays_proposal(const struct top *top);

/* True if a restack may begin now. `next` is the next plan for the devices below NAME. */
bool top_may_restack(const struct top *top, const struct table_plan *next);

/* Begins a restack, and returns the plan that the table helper must apply for it. */
struct table_plan top_restack_begin(struct top *top);
void top_restack_ended(struct top *top, const struct table_plan *plan, int error, const char *text);

/* Returns when the last successful restack began. All I/O that NAME had received before has completed. */
uint64_t top_drained_ns(const struct top *top);

#endif
