/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "tests/unit/unit.h"

#include "protocol/local/route_plan.h"

static const struct table_plan GOOD = {
    .name = "data",
    .listed = FIRST_LEGS,
    .source = 1,
    .size_bytes = 1 << 30,
    .region_bytes = 512 << 10,
    .data_offset_bytes = 1 << 20,
    .legs = {{.major = 0xfff, .minor = 16, .state = LEG_BUILDING},
	     {.major = 253, .minor = 0xfffff, .state = LEG_GOOD},
	     {.state = LEG_OUT},
	     {.state = LEG_OUT}},
};

/* The verdict on the good plan after an assignment to one of its fields. */
#define IS_VALID_WITH(assignment) (plan = GOOD, plan.assignment, table_plan_is_valid(&plan))

static void test_fields_must_be_in_range(void **state)
{
	struct table_plan plan;

	(void)state;
	assert_true(IS_VALID_WITH(source = 0));
	assert_true(IS_VALID_WITH(listed = 11));
	assert_true(IS_VALID_WITH(adopted_bytes = 1 << 30));
	assert_true(IS_VALID_WITH(legs[0].rank = LEGS - 1));
	assert_false(IS_VALID_WITH(name[0] = '-'));
	assert_false(IS_VALID_WITH(listed = 6)); /* leg 0 is not out */
	assert_false(IS_VALID_WITH(listed = 19));
	assert_false(IS_VALID_WITH(preferred = 16));
	assert_false(IS_VALID_WITH(source = 2));
	assert_false(IS_VALID_WITH(source = 33));
	assert_false(IS_VALID_WITH(size_bytes += 1));
	assert_false(IS_VALID_WITH(region_bytes += 1));
	assert_false(IS_VALID_WITH(data_offset_bytes = 1));
	assert_false(IS_VALID_WITH(adopted_bytes = 1 << 20));
	assert_false(IS_VALID_WITH(adopted_bytes = (2 << 20) + 1));
	assert_false(IS_VALID_WITH(adopted_bytes = (1 << 30) + 512));
	assert_false(IS_VALID_WITH(sector_bytes = 2 * BLOCK_BYTES));
	assert_false(IS_VALID_WITH(restack_s = 65536));
	assert_false(IS_VALID_WITH(legs[0].major += 1));
	assert_false(IS_VALID_WITH(legs[1].minor += 1));
	assert_false(IS_VALID_WITH(legs[1].state = LEG_STATES_END));
	assert_false(IS_VALID_WITH(legs[0].rank = LEGS));
}

static void test_removal_and_stop_need_only_a_name(void **state)
{
	(void)state;
	assert_true(table_plan_is_valid(&(struct table_plan){.name = "data", .remove = true}));
	assert_true(table_plan_is_valid(&(struct table_plan){.name = "data", .stop = true}));
	assert_false(table_plan_is_valid(&(struct table_plan){.name = "data"}));
	assert_false(table_plan_is_valid(&(struct table_plan){.remove = true}));
}

static bool route_is_valid(struct window first, struct window second)
{
	return route_plan_is_valid(&(struct route_plan){.tables = GOOD, .runs = {2, {first, second}}});
}

static void test_runs_must_ascend_within_the_mirror(void **state)
{
	(void)state;
	assert_true(route_is_valid((struct window){0, 4}, (struct window){2040, 8}));
	assert_false(route_is_valid((struct window){0, 4}, (struct window){2040, 9}));
	assert_false(route_is_valid((struct window){0, 0}, (struct window){8, 1}));
	assert_false(route_is_valid((struct window){0, 4}, (struct window){4, 1}));
	assert_false(route_is_valid((struct window){8, 1}, (struct window){0, 1}));
	assert_false(route_plan_is_valid(&(struct route_plan){.tables = GOOD,
							      .runs.count = ROUTE_RUNS_MAX + 1}));
}

#define ROUTES_WITH(assignment)                                                                              \
	(route = (struct route_plan){.tables = GOOD}, route.assignment, route_plan_is_valid(&route))

static void test_route_needs_running_tables(void **state)
{
	struct route_plan route;

	(void)state;
	assert_true(ROUTES_WITH(is_first = true));
	assert_false(ROUTES_WITH(tables.source = 2));
	assert_false(ROUTES_WITH(tables.remove = true));
	assert_false(ROUTES_WITH(tables.stop = true));
	assert_false(ROUTES_WITH(tables.size_bytes = 0));
	assert_false(ROUTES_WITH(tables.region_bytes = 0));
}

static void test_route_result_ends_at_a_bad_line(void **state)
{
	static const char *const texts[] = {"ok clean\n0 2\n",	    "ok clean\n0 2\n3 1",
					    "ok clean\n0 2\n3 0\n", "ok clean\n0 2\n4294967296 1\n",
					    "ok clean\n0 2\n2 1\n", "ok clean\n0 2\n3 4294967293\n"};
	struct route_result result;
	char text[ROUTE_TEXT_BYTES];

	(void)state;
	for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++) {
		route_result_parse(texts[i], &result);
		route_runs_append(&result.written, (struct window){2, 3});
		route_result_format(&result, text);
		assert_string_equal(text, "ok clean\n0 5\n");
	}
}

static void test_longest_route_result(void **state)
{
	struct route_result result = {.is_clean = true}, parsed;
	char text[ROUTE_TEXT_BYTES];

	(void)state;
	for (uint32_t i = 0; i <= ROUTE_RUNS_MAX; i++)
		route_runs_append(&result.written, (struct window){1000000000 + 2000000 * i, 1000000});
	memset(result.spread_failure, 'x', SPREAD_FAILURE_BYTES - 1);
	route_result_format(&result, text);
	route_result_parse(text, &parsed);
	assert_string_equal(parsed.spread_failure, result.spread_failure);
	assert_true(parsed.is_clean);
	assert_int_equal(parsed.written.count, ROUTE_RUNS_MAX);
	assert_int_equal(parsed.written.items[ROUTE_RUNS_MAX - 1].count, 3000000);
	route_result_parse("ok\n", &parsed);
	assert_false(parsed.is_clean);
	assert_string_equal(parsed.spread_failure, "");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(test_fields_must_be_in_range),
	    cmocka_unit_test(test_removal_and_stop_need_only_a_name),
	    cmocka_unit_test(test_runs_must_ascend_within_the_mirror),
	    cmocka_unit_test(test_route_needs_running_tables),
	    cmocka_unit_test(test_route_result_ends_at_a_bad_line),
	    cmocka_unit_test(test_longest_route_result),
	};

	return cmocka_run_group_tests_name("table_plan", tests, NULL, NULL);
}
