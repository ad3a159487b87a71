/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A request to the table helper about the write shortcut (protocol/DATA-PATH, section 2.2), and what the
 * helper reports about it. The request is sent as a structure, like a table plan. The report is text.
 */
#ifndef PROTOCOL_ROUTE_PLAN_H
#define PROTOCOL_ROUTE_PLAN_H

#include "protocol/disk/slot.h"
#include "protocol/local/table_plan.h"

#define ROUTE_RUNS_MAX	512
#define ROUTE_AREAS_MAX (2 * ROUTE_RUNS_MAX) /* in which the kernel counts writes */

#pragma GCC diagnostic push
#pragma GCC diagnostic error "-Wpadded"
/* Ascending, not empty, and not adjacent. */
struct route_runs {
	uint64_t count;
	struct window items[ROUTE_RUNS_MAX];
};

struct route_plan {
	struct table_plan tables; /* as they stand */
	struct route_runs runs;	  /* the regions whose writes go to NAME:direct */
	bool is_first;		  /* none does yet, so NAME:direct may have to be created */
	uint8_t unused[3];
	/*
	 * Give up if the writes in flight have not ended in this time. 0: change nothing, and report the
	 * written regions.
	 */
	unsigned patience_ms;
};
#pragma GCC diagnostic pop

#define SPREAD_FAILURE_BYTES 160

struct route_result {
	/*
	 * NAME:direct led to the legs and showed no error after the writes that have left the route had ended
	 * (hazard W3).
	 */
	bool is_clean;
	struct route_runs written; /* since the last such report. It may include other regions nearby */
	/* Why NAME:read got the source instead of NAME:spread; otherwise empty. */
	char spread_failure[SPREAD_FAILURE_BYTES];
};

#define ROUTE_TEXT_BYTES (32 + 24 * ROUTE_RUNS_MAX + SPREAD_FAILURE_BYTES)

/* Add regions after the last run, which grows if it is adjacent or there is no room. */
void route_runs_append(struct route_runs *runs, struct window window);

/* True if the tables are valid, and the runs are in order and within the mirror. */
bool route_plan_is_valid(const struct route_plan *plan);

/* The answer of a helper that has succeeded, whatever its request was. It begins with "ok". */
void route_result_format(const struct route_result *result, char ret_text[ROUTE_TEXT_BYTES]);

/* What is malformed counts as not reported. */
void route_result_parse(const char *text, struct route_result *ret_result);

#endif
