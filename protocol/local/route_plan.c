/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "protocol/local/route_plan.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define CLEAN_LINE    "ok clean\n"
#define UNSPREAD_WORD "unspread "

static uint64_t runs_end(const struct route_runs *runs)
{
	return runs->count == 0
		   ? 0
		   : (uint64_t)runs->items[runs->count - 1].first + runs->items[runs->count - 1].count;
}

void route_runs_append(struct route_runs *runs, struct window window)
{
	if (runs->count > 0 && (runs_end(runs) == window.first || runs->count == ROUTE_RUNS_MAX))
		runs->items[runs->count - 1].count = window.first + window.count -
						     runs->items[runs->count - 1].first;
	else
		runs->items[runs->count++] = window;
}

bool route_plan_is_valid(const struct route_plan *plan)
{
	const struct table_plan *tables = &plan->tables;
	uint64_t end = 0;

	if (!table_plan_is_valid(tables) || tables->remove || tables->stop || tables->size_bytes == 0 ||
	    tables->region_bytes == 0 || plan->runs.count > ROUTE_RUNS_MAX)
		return false;
	for (size_t i = 0; i < plan->runs.count; i++) {
		struct window run = plan->runs.items[i];

		if (run.count == 0 || (i > 0 && run.first <= end))
			return false;
		end = (uint64_t)run.first + run.count;
	}
	return end <= UINT32_MAX && end <= (tables->size_bytes - 1) / tables->region_bytes + 1;
}

void route_result_format(const struct route_result *result, char ret_text[ROUTE_TEXT_BYTES])
{
	const struct route_runs *runs = &result->written;
	size_t used = (size_t)snprintf(ret_text, ROUTE_TEXT_BYTES, "%s",
				       result->is_clean ? CLEAN_LINE : "ok\n");

	for (size_t i = 0; i < runs->count; i++)
		used += (size_t)snprintf(ret_text + used, ROUTE_TEXT_BYTES - used,
					 "%" PRIu32 " %" PRIu32 "\n", runs->items[i].first,
					 runs->items[i].count);
	if (result->spread_failure[0] != '\0')
		(void)snprintf(ret_text + used, ROUTE_TEXT_BYTES - used, UNSPREAD_WORD "%s\n",
			       result->spread_failure);
}

/*
 * Parses lines of the form "FIRST COUNT" into runs of regions. It stops at the first line that is malformed
 * or does not lie beyond the previous run.
 */
static void runs_parse(const char *text, struct route_runs *ret_runs)
{
	ret_runs->count = 0;
	while (ret_runs->count < ROUTE_RUNS_MAX) {
		char *end;
		uint64_t first = strtoull(text, &end, 10), count = strtoull(end, &end, 10);

		if (*end != '\n' || count == 0 || first > UINT32_MAX || count > UINT32_MAX - first ||
		    (ret_runs->count > 0 && first <= runs_end(ret_runs)))
			break;
		ret_runs->items[ret_runs->count++] = (struct window){(region_t)first, (uint32_t)count};
		text = end + 1;
	}
}

void route_result_parse(const char *text, struct route_result *ret_result)
{
	const char *line = strstr(text, "\n" UNSPREAD_WORD);
	const char *failure = line == NULL ? "" : line + strlen("\n" UNSPREAD_WORD);

	(void)snprintf(ret_result->spread_failure, SPREAD_FAILURE_BYTES, "%.*s", (int)strcspn(failure, "\n"),
		       failure);
	ret_result->is_clean = strncmp(text, CLEAN_LINE, strlen(CLEAN_LINE)) == 0;
	runs_parse(ret_result->is_clean ? text + strlen(CLEAN_LINE) : "", &ret_result->written);
}
