/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A disk log under a table with another length or region size (rule 10 of protocol/EXTERNAL). */
#include "tests/unit/lone_core.h"

#include "protocol/disk/log_device.h"

GROUP_TEARDOWN(lone_end);

#define DISK " clustered-disk 8:0 "

struct range {
	uint64_t first, end;
};

static void begin_with_log(uint64_t regions, struct range dirty)
{
	struct region_set set = REGION_SET_EMPTY;

	lone_begin(NULL);
	region_set_add_range(&set, dirty.first, dirty.end);
	log_device_encode(0, sizeof(lone.log_device), regions, &set, lone.log_device);
	region_set_fini(&set);
}

/* Exactly these regions are not in sync, and are dirty on the log device. */
static void expect_due(const struct range *ranges, size_t count)
{
	struct region_set expected = REGION_SET_EMPTY, dirty = REGION_SET_EMPTY;
	uint64_t regions;

	for (size_t i = 0; i < count; i++)
		region_set_add_range(&expected, ranges[i].first, ranges[i].end);
	assert_int_equal(node_status()->logs->unsynced_regions, region_set_count(&expected));
	assert_int_equal(log_device_header(lone.log_device, &regions), LOG_HEADER_VALID);
	log_device_decode(lone.log_device, regions, &dirty);
	assert_true(region_set_equal(&dirty, &expected));
	region_set_fini(&expected);
	region_set_fini(&dirty);
}

TEST(dirty_bits_also_count_at_the_region_size_that_the_header_implies)
{
	static const struct row {
		uint64_t stored;
		struct range dirty;
		const char *constructor;
		struct range due[2];
	} rows[] = {{64, {32, 64}, "512" DISK "16", {{16, 32}}},
		    {64, {0, 0}, "512" DISK "16", {{0, 0}}},
		    {64, {9, 10}, "512" DISK "32", {{2, 3}, {9, 10}}},
		    {63, {62, 63}, "500" DISK "16", {{31, 32}}},
		    {32, {5, 6}, "512" DISK "8 nosync", {{5, 6}, {10, 12}}},
		    {32, {31, 32}, "500" DISK "8 nosync", {{31, 32}, {62, 63}}},
		    {80000, {79999, 80000}, "640000" DISK "16", {{39999, 40000}}},
		    {80000, {0, 0}, "640000" DISK "16", {{0, 0}}},
		    /* No region size explains these. */
		    {64, {9, 10}, "384" DISK "8", {{9, 10}}},
		    {64, {9, 10}, "768" DISK "8", {{9, 10}, {64, 96}}},
		    {UINT64_MAX, {9, 10}, ON_DISK, {{9, 10}}}};

	for (const struct row *row = rows; row < END_OF(rows); row++) {
		begin_with_log(row->stored, row->dirty);
		activate(1, row->constructor);
		expect_due(row->due, 2);
	}
}

TEST(a_longer_log_whose_rest_is_unreadable_is_refused)
{
	begin_with_log(80000, (struct range){0, 0});
	load(1, "640000" DISK "16");
	hold(IO(READ_LOG));
	assert_int_equal(ask(1, ULOG_RESUME), WAITS);
	lone.failing = IO(READ_LOG);
	hold(0);
	assert_int_equal(table_status(1)->refusal, REFUSAL_LOG_UNREADABLE);
}

static void reload(const char *old, struct range dirty, const char *constructor)
{
	begin_with_log(UINT64_MAX, dirty);
	activate(1, old);
	assert_int_equal(ask(1, ULOG_POSTSUSPEND), 0);
	activate(2, constructor);
}

TEST(a_reload_with_another_region_size_keeps_what_is_due)
{
	reload(ON_DISK, (struct range){32, 64}, "512" DISK "16");
	expect_due(&(struct range){16, 32}, 1);
	reload(ON_DISK, (struct range){32, 64}, "1024" DISK "16");
	expect_due(&(struct range){0, 64}, 1);
}

TEST(a_grow_resyncs_an_incomplete_last_region)
{
	static const struct row {
		const char *old, *constructor;
		struct range due;
	} rows[] = {{"508" DISK "8", "768" DISK "8", {63, 96}},
		    {"508" DISK "8", ON_DISK, {63, 64}},
		    {ON_DISK, "768" DISK "8", {64, 96}},
		    {"508" DISK "8", "768" DISK "8 nosync", {0, 0}},
		    {"508" DISK "8", "508" DISK "8", {0, 0}},
		    {"508" DISK "8", "506" DISK "8", {0, 0}}};

	for (const struct row *row = rows; row < END_OF(rows); row++) {
		reload(row->old, (struct range){0, 0}, row->constructor);
		expect_due(&row->due, 1);
	}
}

TEST(a_table_that_has_never_run_says_nothing_about_the_log)
{
	begin_with_log(REGIONS, (struct range){0, 0});
	load(1, "1024" DISK "16");
	activate(2, ON_DISK);
	expect_due(NULL, 0);
}
