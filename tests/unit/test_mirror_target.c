/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The lines in which the table helper reports mirror targets. */
#include "tests/unit/runner.h"

#include <stdio.h>

#include "protocol/kernel/mirror_target.h"

#define TWO_LEGS "2 253:1 0 253:2 2048"

static bool round_trip(const char *name, const char *parameters, struct mirror_target *ret_target)
{
	const struct mirror_target_row row = {.device = {253, 7},
					      .start_sector = 4096,
					      .length_sectors = 2097152,
					      .inactive = true,
					      .name = name,
					      .parameters = parameters};
	char line[TARGET_LINE_BYTES];

	if (!mirror_target_format(&row, line))
		return false;
	assert_string_equal(strchr(line, '\n'), "\n");
	return mirror_target_parse(line, ret_target);
}

TEST(disk_log_yields_all_fields)
{
	struct mirror_target target;

	assert_true(round_trip("vg-lv",
			       "userspace 5 id clustered-disk 253:0 1024 nosync " TWO_LEGS " 1 handle_errors",
			       &target));
	assert_string_equal(target.uuid, "id");
	assert_string_equal(target.constructor, "2097152 clustered-disk 253:0 1024 nosync");
	assert_string_equal(target.layout.name, "vg-lv");
	assert_true(device_id_equal(target.layout.device, (struct device_id){253, 7}));
	assert_int_equal(target.layout.start_sector, 4096);
	assert_int_equal(target.layout.leg_count, 2);
	assert_true(device_id_equal(target.layout.legs[0].device, (struct device_id){253, 1}));
	assert_true(device_id_equal(target.layout.legs[1].device, (struct device_id){253, 2}));
	assert_int_equal(target.layout.legs[0].offset_sectors, 0);
	assert_int_equal(target.layout.legs[1].offset_sectors, 2048);
	assert_int_equal(target.layout.handle_errors, 1);
	assert_true(target.inactive);
	assert_false(target.suspended);
}

TEST(fields_are_delimited_by_content)
{
	static const struct {
		const char *parameters, *uuid, *constructor;
		unsigned legs, handle_errors;
	} cases[] = {
	    {"userspace 3 id clustered-core 8 " TWO_LEGS, "id", "2097152 clustered-core 8", 2, 0},
	    {"userspace 4 id integrated_flush clustered-core 8 " TWO_LEGS " 2 handle_errors keep_log", "id",
	     "2097152 clustered-core 8", 2, 1},
	    {"userspace 3 integrated_flush clustered-core 8 " TWO_LEGS, "integrated_flush",
	     "2097152 clustered-core 8", 2, 0},
	    {"userspace 4 id clustered-disk /dev/clustered 2 " TWO_LEGS, "id",
	     "2097152 clustered-disk /dev/clustered 2", 2, 0},
	    {"userspace 3 a b\n\\x20\377 clustered-core 8 " TWO_LEGS, "a b\n\\x20\377",
	     "2097152 clustered-core 8", 2, 0},
	    {"userspace 3 x clustered-core 8 2 1:1 0 1:2 0 1 handle_errors clustered-core 16 " TWO_LEGS,
	     "x clustered-core 8 2 1:1 0 1:2 0 1 handle_errors", "2097152 clustered-core 16", 2, 0},
	    {"userspace 3 id clustered-core 8 9 8:1 0 8:2 0 8:3 0 8:4 0 8:5 0 8:6 0 8:7 0 8:8 0 8:9 0", "id",
	     "2097152 clustered-core 8", 9, 0},
	};
	struct mirror_target target;

	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		assert_true(round_trip("a b\n\\\033", cases[i].parameters, &target));
		assert_string_equal(target.layout.name, "a b\n\\\033");
		assert_string_equal(target.uuid, cases[i].uuid);
		assert_string_equal(target.constructor, cases[i].constructor);
		assert_int_equal(target.layout.leg_count, cases[i].legs);
		assert_int_equal(target.layout.handle_errors, cases[i].handle_errors);
		assert_int_equal(target.keep_log, strstr(cases[i].parameters, "keep_log") != NULL);
	}
}

TEST(other_parameters_are_rejected)
{
	static const char *const cases[] = {
	    "",
	    "core 2 1024 nosync " TWO_LEGS,
	    "userspace 3 id other-type 8 " TWO_LEGS,
	    "userspace 3 clustered-core 8 " TWO_LEGS,
	    "userspace 3 id clustered-core 8",
	    "userspace 3 id clustered-core 8 1 253:1 0",
	    "userspace 3 id clustered-core 8 3 253:1 0 253:2 0",
	    "userspace 3 id clustered-core 8 2 253:1 0 253:4294967296 0",
	    "userspace 3 id clustered-core 8 2 253:1 0 253:2 18446744073709551617",
	    "userspace 3 id clustered-core 8 10 8:0 0 8:1 0 8:2 0 8:3 0 8:4 0 8:5 0 8:6 0 8:7 0 8:8 0 8:9 0",
	};
	struct mirror_target target;

	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++)
		assert_false(round_trip("m", cases[i], &target));
}

TEST(texts_fit_up_to_the_kernels_limits)
{
	struct mirror_target target;
	char text[512], name[TARGET_NAME_BYTES + 1];

	for (int extra = 0; extra <= 1; extra++) {
		(void)snprintf(text, sizeof(text), "userspace 3 %0*d clustered-core 8 " TWO_LEGS,
			       LOG_UUID_BYTES - 1 + extra, 0);
		assert_int_equal(round_trip("m", text, &target), !extra);
		(void)snprintf(text, sizeof(text), "userspace 3 id clustered-core %0*d " TWO_LEGS,
			       TARGET_CONSTRUCTOR_BYTES - (int)sizeof("2097152 clustered-core ") + extra, 8);
		assert_int_equal(round_trip("m", text, &target), !extra);
		(void)snprintf(name, sizeof(name), "%0*d", TARGET_NAME_BYTES - 1 + extra, 0);
		assert_int_equal(round_trip(name, "userspace 3 id clustered-core 8 " TWO_LEGS, &target),
				 !extra);
	}
}

TEST(malformed_lines_are_rejected)
{
#define PARAMETERS "userspace\\x203\\x20id\\x20clustered-core\\x208\\x202\\x208:1\\x200\\x208:2\\x200"
	static const char *const lines[] = {
	    "00112233-4455-6677-8899-aabbccddeeff data\n",
	    "target 253:7 0 8 active suspended m",
	    "target 253:7 0 8 active suspended m\n" PARAMETERS,
	    "target 253:7 0 8 active suspended m\\x00 " PARAMETERS,
	    "target 253:7 0 8 active suspended m\\x4 " PARAMETERS,
	    "target 253:7 0 8 active suspended m " PARAMETERS "\\x",
	    "target 253:7 0 8 active suspended m " PARAMETERS " more",
	    "target 253:7 0 -8 active suspended m " PARAMETERS,
	};
	struct mirror_target target;

	assert_true(mirror_target_parse("target 253:7 0 8 active suspended m " PARAMETERS "\nnext", &target));
	assert_true(target.suspended && !target.inactive);
	for (size_t i = 0; i < sizeof(lines) / sizeof(lines[0]); i++)
		assert_false(mirror_target_parse(lines[i], &target));
}

/* Without any one of its parts, each of which ends at a `|`. */
static void assert_each_part_is_needed(const char *parts, bool is_line)
{
	struct mirror_target target;
	bool is_whole = false;

	for (unsigned omitted = 0; !is_whole; omitted++) {
		char text[256] = "", *end = text;
		unsigned part = 0;

		for (const char *at = parts; *at != '\0'; at++)
			if (*at == '|')
				part++;
			else if (part != omitted)
				*end++ = *at;
		is_whole = omitted == part;
		if ((is_line ? mirror_target_parse(text, &target) : round_trip("m", text, &target)) !=
		    is_whole)
			fail_msg("wrong verdict on '%s'", text);
	}
}

TEST(each_part_of_a_line_is_needed)
{
	assert_each_part_is_needed("target |253|:|7| |0| |8| active| running |m| |" PARAMETERS "|", true);
	assert_each_part_is_needed("userspace |3| |id| clustered-core 8 2| |8|:|1| |0| |8|:|2| |0|", false);
	assert_false(round_trip("m", "userspace 3 id clustered-core 8 " TWO_LEGS "x",
				&(struct mirror_target){0}));
	assert_false(round_trip("m", "userspace 3 id clustered-core 8 " TWO_LEGS " x",
				&(struct mirror_target){0}));
}
