/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The texts of a table plan and of a route plan. */
#include "tests/fuzz/fuzz.h"

#include "protocol/local/route_plan.h"

static void check_route(const char *text)
{
	static char again[ROUTE_TEXT_BYTES];
	static struct route_result result;
	static struct route_plan plan;

	route_result_parse(text, &result);
	FUZZ_CHECK(result.written.count <= ROUTE_RUNS_MAX);
	FUZZ_CHECK(strlen(result.spread_failure) < SPREAD_FAILURE_BYTES &&
		   strchr(result.spread_failure, '\n') == NULL);
	if (route_plan_parse(text, &plan) != 0)
		return;
	route_plan_format(&plan, again);
	FUZZ_CHECK(strcmp(again, text) == 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	char *text = malloc(size + 1), again[TABLE_PLAN_BYTES]; /* exact, for the sanitizer */
	struct table_plan plan;

	FUZZ_CHECK(text != NULL);
	if (size > 0)
		memcpy(text, data, size);
	text[size] = 0;
	if (table_plan_parse(text, &plan) == 0) {
		FUZZ_CHECK(mirror_name_is_valid(plan.name));
		FUZZ_CHECK(plan.source < LEGS && plan.legs[0].state < LEG_STATES_END);
		FUZZ_CHECK(plan.remove || plan.stop ||
			   (leg_set_count(plan.listed) >= LEGS_MIN && leg_set_has(plan.listed, plan.source)));
		FUZZ_CHECK(table_plan_format(&plan, again) == strlen(text));
		FUZZ_CHECK(strcmp(again, text) == 0);
	}
	check_route(text);
	free(text);
	return 0;
}
