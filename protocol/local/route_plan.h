/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Frequently written regions are routed to NAME:direct, a second dm-mirror that sends no log requests
 * (protocol/DATA-PATH, section 2.2). This file has the request by which the daemon has its helper process
 * change those regions, and the helper's report. The request is sent as a structure, like struct table_plan.
 * The report is text.
 */
#ifndef PROTOCOL_ROUTE_PLAN_H
#define PROTOCOL_ROUTE_PLAN_H

#include "protocol/disk/slot.h"
#include "protocol/local/table_plan.h"

#define ROUTE_RUNS_MAX 512
/* The most areas of the mirror for which the kernel counts writes separately. */
#define ROUTE_AREAS_MAX (2 * ROUTE_RUNS_MAX)

#pragma GCC diagnostic push
#pragma GCC diagnostic error "-Wpadded"
/* Runs of consecutive regions, in ascending order. No run is empty or adjacent to another. */
struct route_runs {
	uint64_t count;
	struct window items[ROUTE_RUNS_MAX];
};

struct route_plan {
	struct table_plan tables; /* the mirror's present device-mapper tables */
	/* The regions whose writes are to bypass the daemon, through the dm-mirror NAME:direct. */
	struct route_runs runs;
	bool is_first; /* no region bypasses the daemon yet, so NAME:direct may have to be created */
	uint8_t unused[3];
	/*
	 * The helper process gives up if the writes in flight have not ended in this time. With 0 it changes
	 * nothing, and only reports which regions were written.
	 */
	unsigned patience_ms;
};
#pragma GCC diagnostic pop

#define SPREAD_FAILURE_BYTES 160

struct route_result {
	/*
	 * No write that has bypassed the daemon has failed: NAME:direct, the dm-mirror for such writes, led
	 * to the legs and showed no error after the writes to the regions that no longer use it had ended
	 * (hazard W3).
	 */
	bool is_clean;
	/* The regions that were written since the last such report, and possibly other regions nearby. */
	struct route_runs written;
	/*
	 * Why the device that spreads reads over the legs (NAME:spread) could not be used, so that reads go
	 * to the source. Otherwise the text is empty.
	 */
	char spread_failure[SPREAD_FAILURE_BYTES];
};

#define ROUTE_TEXT_BYTES (32 + 24 * ROUTE_RUNS_MAX + SPREAD_FAILURE_BYTES)

/*
 * Appends the regions of `window` to the runs. The last run is extended instead if it is adjacent, or if
 * there is no room for another.
 */
void route_runs_append(struct route_runs *runs, struct window window);

/* True if the tables are valid, and the runs are in order and within the mirror. */
bool route_plan_is_valid(const struct route_plan *plan);

/*
 * Formats the answer of a helper process that has succeeded, whatever its request was. The text begins with
 * "ok".
 */
void route_result_format(const struct route_result *result, char ret_text[ROUTE_TEXT_BYTES]);

/* Parses a text from route_result_format(). A malformed part is treated as missing. */
void route_result_parse(const char *text, struct route_result *ret_result);

#endif
