/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The comparison of an external table's legs (daemon/core/external/verify.h). */
#include <stdio.h>

#include "daemon/core/external/verify.h"
#include "protocol/fields.h"
#include "tests/unit/lone_core.h"

/* 40 MiB and a sector, which is three windows, in regions of 1 MiB. */
#define LARGE	      "81921 clustered-core 2048 nosync"
#define LARGE_BYTES   (UINT64_C(81921) * SECTOR_BYTES)
#define MIB	      (UINT64_C(1) << 20)
#define FAULTS_MAX    4
#define EQUAL	      1
#define SHORT_WAIT_MS 6000  /* confirms a difference in a region without a mark */
#define LONG_WAIT_MS  46000 /* confirms any difference */

/* Each leg has the same data, apart from these ranges. */
static struct fault {
	leg_mask_t legs;
	uint64_t offset_bytes, size_bytes, hash;
} faults[FAULTS_MAX];

/* What the run has reported. The texts list the findings as "FIRST_OFFSET: REGION...". */
static struct {
	enum verify_outcome outcome;
	const char *cause;
	uint64_t regions, different_regions;
	char different[64], lost[64], outvoted[TARGET_LEGS_MAX][64], unreadable[TARGET_LEGS_MAX][64];
} ended;

static uint64_t faulty_hash(unsigned leg, uint64_t offset_bytes)
{
	for (const struct fault *fault = faults; fault < END_OF(faults); fault++)
		if ((fault->legs & leg_mask_of(leg)) != 0 &&
		    offset_bytes - fault->offset_bytes < fault->size_bytes)
			return fault->hash;
	return EQUAL;
}

static void describe(const struct verify_finding *finding, char text[64])
{
	int length = 0;

	for (uint64_t first, end = 0;
	     length < 40 && region_set_next_run(&finding->regions, end, &first, &end);) {
		if (length == 0)
			length = sprintf(text, "%llu:", (unsigned long long)finding->first_bytes);
		length += sprintf(text + length, " %u", (unsigned)first);
		end = first + 1;
	}
}

static void on_end(const struct verify_report *report)
{
	assert_int_equal(ended.outcome, VERIFY_NEVER);
	ended.outcome = report->outcome;
	ended.cause = report->cause;
	ended.regions = report->verified_regions;
	ended.different_regions = region_set_count(&report->different.regions);
	describe(&report->different, ended.different);
	describe(&report->lost, ended.lost);
	for (unsigned leg = 0; leg < TARGET_LEGS_MAX; leg++) {
		describe(&report->outvoted[leg], ended.outvoted[leg]);
		describe(&report->unreadable[leg], ended.unreadable[leg]);
	}
}

static void begin(const char *constructor, unsigned legs)
{
	lone_begin(NULL);
	memset(faults, 0, sizeof(faults));
	lone.hash_fn = faulty_hash;
	lone.verify_ended_fn = on_end;
	load(1, constructor);
	lone.targets[0].layout.leg_count = legs;
	assert_int_equal(ask(1, ULOG_RESUME), 0);
}

static void start(void)
{
	memset(&ended, 0, sizeof(ended));
	assert_null(external_verify_start(lone.core, lone.now_ns, "log"));
	pass_ms(0);
}

static void expect_complete(const char *different)
{
	assert_int_equal(ended.outcome, VERIFY_COMPLETE);
	assert_string_equal(ended.different, different);
}

static void expect_interrupted(const char *cause)
{
	assert_int_equal(ended.outcome, VERIFY_INTERRUPTED);
	assert_string_equal(ended.cause, cause);
}

static void suspend(unsigned table)
{
	assert_int_equal(ask(table, ULOG_PRESUSPEND), 0);
	assert_int_equal(ask(table, ULOG_POSTSUSPEND), 0);
}

static void mark(region_t region)
{
	assert_int_equal(ask_about(1, ULOG_MARK_REGION, region), 0);
	assert_int_equal(ask(1, ULOG_FLUSH), 0);
}

static struct fault block(leg_mask_t legs, uint64_t offset_bytes, uint64_t hash)
{
	return (struct fault){legs, offset_bytes, BLOCK_BYTES, hash};
}

GROUP_TEARDOWN(lone_end);

/* --- findings --- */

TEST(equal_legs_are_read_once_without_a_message)
{
	unsigned frames;

	begin(LARGE, 2);
	frames = lone.effects[EFFECT_SEND];
	start();
	expect_complete("");
	assert_int_equal(ended.regions, 41);
	assert_int_equal(lone.hashed_bytes, LARGE_BYTES);
	assert_int_equal(lone.effects[EFFECT_SEND], frames);
	assert_null(external_verify_progress(lone.core, "log"));
}

TEST(two_legs_differ_without_a_majority)
{
	begin(LARGE, 2);
	faults[0] = block(2, 17 * MIB + 300 * BLOCK_BYTES, 3);
	faults[1] = block(1, 40 * MIB, 3); /* the short last block */
	start();
	pass_ms(SHORT_WAIT_MS);
	expect_complete("19054592: 18 40");
	assert_string_equal(ended.outvoted[0], "");
	assert_string_equal(ended.outvoted[1], "");
	assert_int_equal(lone.io[EXTERNAL_IO_COPY] + lone.sent[XR_CLAIM], 0);
}

TEST(the_lowest_offset_is_reported_although_it_is_confirmed_last)
{
	begin(LARGE, 2);
	mark(0);
	faults[0] = block(2, BLOCK_BYTES, 3);
	faults[1] = block(2, 17 * MIB, 3);
	start();
	pass_ms(LONG_WAIT_MS);
	expect_complete("4096: 0 17");
}

TEST(a_majority_outvotes_legs_and_a_tie_does_not)
{
	begin(SYNCED, 9);
	faults[0] = block(0x101, 2 * BLOCK_BYTES, 3);
	faults[1] = block(0x00f, 5 * BLOCK_BYTES, 3);
	faults[2] = block(0x100, 5 * BLOCK_BYTES, EXTERNAL_HASH_UNREADABLE);
	start();
	pass_ms(SHORT_WAIT_MS);
	expect_complete("8192: 2 5");
	for (unsigned leg = 0; leg < TARGET_LEGS_MAX; leg++) {
		assert_string_equal(ended.outvoted[leg], leg == 0 || leg == 8 ? "8192: 2" : "");
		assert_string_equal(ended.unreadable[leg], leg == 8 ? "20480: 5" : "");
	}
}

TEST(a_block_that_no_leg_can_read_is_lost_and_fails_no_table)
{
	begin(SYNCED, 2);
	faults[0] = block(1, 1 * BLOCK_BYTES, EXTERNAL_HASH_UNREADABLE);
	faults[1] = block(3, 7 * BLOCK_BYTES, EXTERNAL_HASH_UNREADABLE);
	start();
	pass_ms(SHORT_WAIT_MS);
	expect_complete("4096: 1");
	assert_string_equal(ended.lost, "28672: 7");
	assert_string_equal(ended.unreadable[0], "4096: 1 7");
	assert_int_equal(table_status(1)->failures, 0);
}

TEST(regions_may_be_smaller_than_a_block)
{
	begin("128 clustered-core 2 nosync", 2);
	faults[0] = (struct fault){2, 5 * 1024, 1024, 3};
	start();
	pass_ms(SHORT_WAIT_MS);
	expect_complete("5120: 5");
}

TEST(legs_that_differ_everywhere_are_not_all_read_again)
{
	const uint64_t size_bytes = 4096 * MIB;

	begin("8388608 clustered-core 2048 nosync", 2);
	faults[0] = (struct fault){2, 0, size_bytes, 3};
	start();
	for (unsigned seconds = 0; seconds < 20; seconds++)
		pass_ms(1000);
	assert_int_equal(ended.outcome, VERIFY_COMPLETE);
	assert_int_equal(ended.different_regions, 4096);
	assert_true(lone.hashed_bytes < size_bytes + size_bytes / 2);
}

TEST(a_dead_leg_ends_the_run)
{
	begin("2147483648 clustered-core 512 nosync", 2);
	faults[0] = (struct fault){2, 0, UINT64_MAX, EXTERNAL_HASH_UNREADABLE};
	start();
	for (unsigned seconds = 0; seconds < 10; seconds++)
		pass_ms(1000);
	expect_interrupted("a leg has too many read errors");
	assert_string_not_equal(ended.unreadable[1], "");
}

/* --- writers --- */

/* Block 3 is rewritten each second with two patterns in turn, and each write takes that long on leg 1. */
static uint64_t hot_hash(unsigned leg, uint64_t offset_bytes)
{
	if (offset_bytes != 3 * BLOCK_BYTES)
		return faulty_hash(leg, offset_bytes);
	return (lone.now_ns / CORE_NS_PER_S + leg) % 2 == 0 ? 3 : 5;
}

TEST(a_block_that_is_written_without_end_neither_counts_nor_hides_its_neighbour)
{
	begin(LARGE, 2);
	mark(0);
	lone.hash_fn = hot_hash;
	for (unsigned run = 0; run < 50; run++) {
		faults[0] = block(run % 2 == 0 ? 0 : 2, 4 * BLOCK_BYTES, 7);
		start();
		pass_ms(LONG_WAIT_MS);
		expect_complete(run % 2 == 0 ? "" : "16384: 0");
	}
}

TEST(a_write_of_another_node_may_hang_on_one_leg)
{
	begin(SYNCED, 2);
	nodes_are_listed(2);
	view_is_restated(2);
	peer_joins(2);
	faults[0] = block(1, 9 * BLOCK_BYTES, 3);
	/* The mark is delivered late, but before this node's own message. */
	hold(FRAMES);
	start();
	pass_ms(SHORT_WAIT_MS);
	peer_sends(XR_MARK, 9);
	hold(0);
	pass_ms(14000);
	assert_int_equal(ended.outcome, VERIFY_NEVER);
	faults[0].legs = 3;
	pass_ms(2000);
	expect_complete("");
}

TEST(a_discard_in_flight_is_no_difference)
{
	begin(SYNCED, 2);
	faults[0] = (struct fault){1, 0, 8 * BLOCK_BYTES, 3};
	start();
	pass_ms(1400);
	faults[0].legs = 3;
	pass_ms(SHORT_WAIT_MS);
	expect_complete("");
}

TEST(a_run_waits_for_the_resync_of_a_due_region)
{
	begin(SYNCED, 2);
	nodes_are_listed(2);
	view_is_restated(2);
	peer_joins(2);
	faults[0] = block(1, 9 * BLOCK_BYTES, 3);
	start();
	external_repair_pause(lone.core, lone.now_ns, true);
	peer_sends(XR_DUE, 9);
	pass_ms(LONG_WAIT_MS);
	assert_int_equal(ended.outcome, VERIFY_NEVER);
	faults[0].legs = 0;
	external_repair_pause(lone.core, lone.now_ns, false);
	pass_ms(SHORT_WAIT_MS);
	expect_complete("");
}

/* --- the table --- */

TEST(a_run_reads_nothing_once_a_suspend_has_begun)
{
	begin(LARGE, 2);
	hold(IO(HASH));
	start();
	assert_int_equal(ask(1, ULOG_PRESUSPEND), 0);
	hold(0);
	pass_ms(SHORT_WAIT_MS);
	assert_int_equal(lone.io[EXTERNAL_IO_HASH], 1);
}

TEST(a_run_is_refused_while_it_would_mislead)
{
	begin(UNSYNCED, 2);
	assert_string_equal(external_verify_start(lone.core, lone.now_ns, "log"),
			    "the legs are not in sync yet");
	begin(SYNCED, 2);
	suspend(1);
	assert_string_equal(external_verify_start(lone.core, lone.now_ns, "log"), "the table is not resumed");
	assert_int_equal(ask(1, ULOG_RESUME), 0);
	hold(IO(HASH));
	start();
	assert_string_equal(external_verify_start(lone.core, lone.now_ns, "log"),
			    "the legs are being compared already");
	lone.has_write_error = true;
	(void)ask_about_two(1, ULOG_SET_REGION_SYNC, 3, 0);
	expect_interrupted("a table of the mirror has failed");
}

TEST(a_suspend_waits_for_one_read_and_the_next_table_continues)
{
	begin(LARGE, 2);
	faults[0] = block(2, 0, 3);
	hold(IO(HASH));
	start();
	assert_int_equal(ask(1, ULOG_PRESUSPEND), 0);
	assert_int_equal(ask(1, ULOG_POSTSUSPEND), WAITS);
	hold(0);
	assert_int_equal(last_reply(), 0);
	assert_int_equal(lone.io[EXTERNAL_IO_HASH], 1);
	assert_int_equal(lone.io[EXTERNAL_IO_CLOSE], 1);
	pass_ms(LONG_WAIT_MS);
	assert_int_equal(construct(2, LARGE), 0);
	assert_int_equal(ask(2, ULOG_RESUME), 0);
	assert_int_equal(ask(1, ULOG_DTR), 0);
	pass_ms(SHORT_WAIT_MS);
	expect_complete("0: 0");
}

TEST(other_legs_a_removal_and_a_long_suspend_end_a_run)
{
	for (unsigned change = 0; change < 3; change++) {
		begin(SYNCED, 2);
		faults[0] = block(2, 0, 3);
		start();
		suspend(1);
		if (change == 0) {
			assert_int_equal(construct(2, SYNCED), 0);
			lone.targets[0].layout.legs[1].offset_sectors = 8;
			assert_int_equal(ask(2, ULOG_RESUME), 0);
			expect_interrupted("the legs or the size have changed");
		} else if (change == 1) {
			assert_int_equal(ask(1, ULOG_DTR), 0);
			expect_interrupted("the table was removed");
		} else {
			pass_ms(301000);
			expect_interrupted("it has made no progress for 5 minutes");
		}
	}
}

TEST(another_size_ends_a_run)
{
	static const char SMALLER[] = "256 clustered-core 8 nosync";

	begin(SYNCED, 2);
	faults[0] = block(2, 0, 3);
	start();
	suspend(1);
	assert_int_equal(construct(2, SMALLER), 0);
	memcpy(lone.targets[0].constructor, SMALLER, sizeof(SMALLER));
	assert_int_equal(ask(2, ULOG_RESUME), 0);
	expect_interrupted("the legs or the size have changed");
}

TEST(the_read_of_a_cancelled_run_does_not_count_for_the_next)
{
	begin(LARGE, 2);
	hold(IO(HASH));
	start();
	assert_true(external_verify_cancel(lone.core, lone.now_ns, "log"));
	assert_int_equal(ended.outcome, VERIFY_CANCELLED);
	assert_false(external_verify_cancel(lone.core, lone.now_ns, "log"));
	start();
	hold(0);
	expect_complete("");
	assert_int_equal(lone.hashed_bytes, 16 * MIB + LARGE_BYTES);
}

TEST(the_limit_for_repairs_applies)
{
	begin(LARGE, 2);
	assert_int_equal(external_repair_throttle(lone.core, lone.now_ns, "log", 2 * MIB), 0);
	start();
	pass_ms(9500);
	assert_int_equal(external_verify_progress(lone.core, "log")->verified_regions, 20);
	assert_int_equal(external_repair_throttle(lone.core, lone.now_ns, "log", 0), 0);
	pass_ms(0);
	expect_complete("");
}
