/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "protocol/local/route_plan.h"

#include <errno.h>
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

/* One line for each run. Returns the new length of the text. */
static size_t runs_format(const struct route_runs *runs, char text[ROUTE_TEXT_BYTES], size_t length)
{
	for (size_t i = 0; i < runs->count; i++)
		length += (size_t)snprintf(text + length, ROUTE_TEXT_BYTES - length,
					   "%" PRIu32 " %" PRIu32 "\n", runs->items[i].first,
					   runs->items[i].count);
	return length;
}

/* Returns the rest of the text, which begins with the first line that is no further run. */
static const char *runs_parse(const char *text, struct route_runs *ret_runs)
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
	return text;
}

void route_plan_format(const struct route_plan *plan, char ret_text[ROUTE_TEXT_BYTES])
{
	int length = snprintf(ret_text, ROUTE_TEXT_BYTES, "%d %u\n", plan->is_first, plan->patience_ms);
	char tables[TABLE_PLAN_BYTES];
	size_t used = runs_format(&plan->runs, ret_text, (size_t)length);

	(void)table_plan_format(&plan->tables, tables);
	(void)snprintf(ret_text + used, ROUTE_TEXT_BYTES - used, "%s", tables);
}

int route_plan_parse(const char *text, struct route_plan *ret_plan)
{
	const struct table_plan *tables = &ret_plan->tables;
	char again[ROUTE_TEXT_BYTES], *end;

	ret_plan->is_first = strtoul(text, &end, 10) != 0;
	ret_plan->patience_ms = (unsigned)strtoul(end, &end, 10);
	if (*end != '\n' || table_plan_parse(runs_parse(end + 1, &ret_plan->runs), &ret_plan->tables) != 0 ||
	    tables->size_bytes == 0 || tables->region_bytes == 0 ||
	    runs_end(&ret_plan->runs) > (tables->size_bytes - 1) / tables->region_bytes + 1)
		return -EINVAL;
	route_plan_format(ret_plan, again);
	return strcmp(again, text) == 0 ? 0 : -EINVAL;
}

void route_result_format(const struct route_result *result, char ret_text[ROUTE_TEXT_BYTES])
{
	int length = snprintf(ret_text, ROUTE_TEXT_BYTES, "%s", result->is_clean ? CLEAN_LINE : "ok\n");
	size_t used = runs_format(&result->written, ret_text, (size_t)length);

	if (result->spread_failure[0] != '\0')
		(void)snprintf(ret_text + used, ROUTE_TEXT_BYTES - used, UNSPREAD_WORD "%s\n",
			       result->spread_failure);
}

void route_result_parse(const char *text, struct route_result *ret_result)
{
	const char *line = strstr(text, "\n" UNSPREAD_WORD);
	const char *failure = line == NULL ? "" : line + strlen("\n" UNSPREAD_WORD);

	(void)snprintf(ret_result->spread_failure, SPREAD_FAILURE_BYTES, "%.*s", (int)strcspn(failure, "\n"),
		       failure);
	ret_result->is_clean = strncmp(text, CLEAN_LINE, strlen(CLEAN_LINE)) == 0;
	(void)runs_parse(ret_result->is_clean ? text + strlen(CLEAN_LINE) : "", &ret_result->written);
}
