/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "tests/unit/unit.h"

#include <errno.h>
#include <stdio.h>

#include "protocol/local/route_plan.h"

static const char good_text[] = "name data\n"
				"mirror 01234567-89ab-cdef-0123-456789abcdef\n"
				"remove 0\n"
				"stop 0\n"
				"listed 3\n"
				"source 1\n"
				"preferred 0\n"
				"replace 1\n"
				"fail-held 0\n"
				"suspended 0\n"
				"restack 0\n"
				"shortcut 0\n"
				"size 1073741824\n"
				"region 524288\n"
				"offset 1048576\n"
				"adopted 0\n"
				"major 8\n"
				"minor 16\n"
				"state building\n"
				"suspended 1\n"
				"major 253\n"
				"minor 1048575\n"
				"state good\n"
				"suspended 0\n"
				"major 0\nminor 0\nstate out\nsuspended 0\n"
				"major 0\nminor 0\nstate out\nsuspended 1\n";

static void test_plan_as_text(void **state)
{
	(void)state;
	struct table_plan plan;
	char text[TABLE_PLAN_BYTES];

	assert_int_equal(table_plan_parse(good_text, &plan), 0);
	assert_string_equal(plan.name, "data");
	assert_int_equal(plan.mirror.bytes[0], 0x01);
	assert_false(plan.remove);
	assert_int_equal(plan.listed, FIRST_LEGS);
	assert_int_equal(plan.source, 1);
	assert_true(plan.replace);
	assert_false(plan.fail_held);
	assert_false(plan.suspended);
	assert_true(plan.size_bytes == 1 << 30);
	assert_int_equal(plan.region_bytes, 512 << 10);
	assert_true(plan.data_offset_bytes == 1 << 20);
	assert_int_equal(plan.legs[0].major, 8);
	assert_int_equal(plan.legs[0].minor, 16);
	assert_int_equal(plan.legs[0].state, LEG_BUILDING);
	assert_true(plan.legs[0].suspended);
	assert_int_equal(plan.legs[1].major, 253);
	assert_int_equal(plan.legs[1].minor, 1048575);
	assert_int_equal(plan.legs[1].state, LEG_GOOD);
	assert_false(plan.legs[1].suspended);
	assert_true(plan.legs[3].suspended);

	assert_int_equal(table_plan_format(&plan, text), sizeof(good_text) - 1);
	assert_string_equal(text, good_text);
}

/* Nothing but the mirror counts when it is to be removed. */
static void test_plan_to_remove(void **state)
{
	(void)state;
	static const char expected[] =
	    "name data\nmirror 01234567-89ab-cdef-0123-456789abcdef\nremove 1\nstop 0\n";
	struct table_plan plan;
	char text[TABLE_PLAN_BYTES];

	assert_int_equal(table_plan_parse(good_text, &plan), 0);
	plan.remove = true;
	assert_int_equal(table_plan_format(&plan, text), sizeof(expected) - 1);
	assert_string_equal(text, expected);
	assert_int_equal(table_plan_parse(text, &plan), 0);
	assert_true(plan.remove);
	assert_int_equal(plan.source, 0);
}

static void test_longest_plan(void **state)
{
	(void)state;
	struct table_plan plan = {
	    .listed = ALL_LEGS,
	    .source = 3,
	    .size_bytes = UINT64_MAX - 511,
	    .region_bytes = UINT32_MAX - 511,
	    .data_offset_bytes = UINT64_MAX - 511,
	};
	struct table_plan back;
	char text[TABLE_PLAN_BYTES];

	memset(plan.name, 'x', MIRROR_NAME_BYTES - 1);
	for (unsigned leg = 0; leg < LEGS; leg++) {
		plan.legs[leg].major = 0xfff;
		plan.legs[leg].minor = 0xfffff;
		plan.legs[leg].state = LEG_BUILDING;
		plan.legs[leg].rank = LEGS - 1;
	}
	assert_in_range(table_plan_format(&plan, text), 1, 600);
	assert_int_equal(table_plan_parse(text, &back), 0);
	assert_string_equal(back.name, plan.name);
	assert_true(back.size_bytes == plan.size_bytes);
	assert_int_equal(back.legs[3].rank, LEGS - 1);
}

/* The good plan with one part of its text replaced. */
static int parse_changed(const char *part, const char *replacement)
{
	struct table_plan plan = {.source = 4711};
	const char *at = strstr(good_text, part);
	char text[2 * TABLE_PLAN_BYTES];

	assert_non_null(at);
	snprintf(text, sizeof(text), "%.*s%s%s", (int)(at - good_text), good_text, replacement,
		 at + strlen(part));
	int error = table_plan_parse(text, &plan);
	assert_int_equal(plan.source == 4711, error != 0); /* unchanged after an error */
	return error;
}

static void test_other_texts_are_refused(void **state)
{
	(void)state;
	static const struct {
		const char *part, *replacement;
	} bad[] = {
	    {"name data", "name -data"},
	    {"name data", "name "},
	    {"name data", "name"},
	    {"name data\n", ""},
	    {"name data", "name xxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxx"},
	    {"01234567", "0123456"},
	    {"remove 0", "remove 1"}, /* and yet there is more */
	    {"remove 0", "remove 2"},
	    {"remove 0", "remove no"},
	    {"listed 3", "listed 6"}, /* leg 0 is not out */
	    {"listed 3", "listed 19"},
	    {"source 1", "source 2"},
	    {"source 1", "source 4"},
	    {"source 1", "source 01"},
	    {"source 1", "source +1"},
	    {"source 1", "source -1"},
	    {"source 1", "source  1"},
	    {"source 1", "source 1 "},
	    {"source 1", "sources 1"},
	    {"source 1\n", "source 1\nsource 1\n"},
	    {"size 1073741824", "size 1073741825"},
	    {"size 1073741824", "size 18446744073709551616"},
	    {"region 524288", "region 4294967296"},
	    {"region 524288", "region 524289"},
	    {"offset 1048576", "offset 1"},
	    {"adopted 0", "adopted 1048576"},
	    {"adopted 0", "adopted 4611686018427387904"},
	    {"major 8", "major 4096"},
	    {"minor 16", "minor 1048576"},
	    {"state good", "state unknown"},
	    {"state good", "state "},
	    {"suspended 0\nrestack", "restack"},
	    {"restack 0", "restack 65536"},
	    {"major 253", "rank 0\nmajor 253"},
	    {"major 253", "rank 4\nmajor 253"},
	    {"stop 0", "stop 1"},
	    {"state good\nsuspended 0\n", "state good\n"},
	    {"state out\nsuspended 1\n", "state out\nsuspended 1"},
	    {"state out\nsuspended 1\n", "state out\nsuspended 1\n\n"},
	};
	struct table_plan plan;

	assert_int_equal(parse_changed("source 1", "source 0"), 0);
	assert_int_equal(parse_changed("listed 3", "listed 11"), 0);
	for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++)
		assert_int_equal(parse_changed(bad[i].part, bad[i].replacement), -EINVAL);
	assert_int_equal(table_plan_parse("", &plan), -EINVAL);
}

static int parse_route(const char *head, struct route_plan *ret_plan)
{
	char text[ROUTE_TEXT_BYTES];

	snprintf(text, sizeof(text), "%s%s", head, good_text);
	return route_plan_parse(text, ret_plan);
}

static void test_route_as_text(void **state)
{
	static const char *const refused[] = {
	    "1 25\n0 0\n", "1 25\n0 4\n4 1\n", "1 25\n8 1\n0 1\n", "1 25\n2047 2\n", "2 25\n", "1 -1\n", "",
	};
	struct route_plan plan;

	(void)state;
	assert_int_equal(parse_route("1 25\n0 4\n2040 8\n", &plan), 0);
	assert_true(plan.is_first && plan.patience_ms == 25 && plan.tables.source == 1);
	assert_true(plan.runs.count == 2 && plan.runs.items[1].first == 2040 &&
		    plan.runs.items[1].count == 8);
	for (size_t i = 0; i < sizeof(refused) / sizeof(refused[0]); i++)
		assert_int_equal(parse_route(refused[i], &plan), -EINVAL);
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
	    cmocka_unit_test(test_plan_as_text),	 cmocka_unit_test(test_plan_to_remove),
	    cmocka_unit_test(test_longest_plan),	 cmocka_unit_test(test_route_as_text),
	    cmocka_unit_test(test_longest_route_result), cmocka_unit_test(test_other_texts_are_refused),
	};

	return cmocka_run_group_tests_name("table_plan", tests, NULL, NULL);
}
