/* SPDX-License-Identifier: GPL-2.0-or-later */
/* How the core for external tables learns of errors on legs, and what follows. The rules are those of protocol/EXTERNAL. */
#include "tests/unit/lone_core.h"

GROUP_TEARDOWN(lone_end);

#define SECOND_LEG leg_mask_of(1)

/* --- status queries, before Linux 5.18 --- */

static void begin_with_slow_queries(void)
{
	lone_begin(NULL);
	lone.has_old_kernel = true;
	activate(1, SYNCED);
	hold(QUERIES);
	assert_int_equal(ask(1, ULOG_GET_SYNC_COUNT), WAITS);
}

TEST(the_daemon_sleeps_while_a_query_hangs_and_then_makes_the_next)
{
	begin_with_slow_queries();
	ask_about(1, ULOG_IN_SYNC, 3);
	pass_ms(60000);
	assert_true(external_deadline_ns(lone.core) > lone.now_ns);
	assert_int_equal(lone.effects[EFFECT_EXAMINE], 1);
	hold(0);
	assert_int_equal(lone.effects[EFFECT_EXAMINE], 2);
}

/* Waking the kernel is a read of the mirror. It is useless for a failed table, which never gets a full count. */
TEST(a_kernel_whose_count_a_query_has_lowered_is_woken_unless_the_table_has_failed)
{
	for (int has_error = 0; has_error <= 1; has_error++) {
		begin_with_slow_queries();
		lone.has_write_error = has_error;
		lone.effects[EFFECT_WAKE] = 0;
		assert_int_equal(ask(1, ULOG_GET_SYNC_COUNT), REGIONS - 1);
		assert_int_equal(ask(1, ULOG_GET_SYNC_COUNT), REGIONS - 1);
		hold(0);
		assert_int_equal(table_status(1)->failures, has_error ? EXTERNAL_FAILED_LEG : 0);
		assert_int_equal(lone.effects[EFFECT_WAKE], !has_error);
	}
}

/* --- after a failed write --- */

static void fail_write(region_t region)
{
	assert_int_equal(ask_about(1, ULOG_FLUSH, region), 0);
	assert_int_equal(ask_about_two(1, ULOG_SET_REGION_SYNC, region, 0), 0);
	assert_true(table_status(1)->legs[1].is_incomplete);
}

/* The table lacks handle_errors, so its kernel continues to write region 3 on the first leg alone. */
static void miss_second_leg(const char *constructor)
{
	load(1, constructor);
	lone.targets->layout.handle_errors = 0;
	assert_int_equal(ask(1, ULOG_RESUME), 0);
	lone.has_write_error = true;
	fail_write(3);
}

static void suspend_and_resume(void)
{
	assert_int_equal(ask(1, ULOG_POSTSUSPEND), 0);
	assert_int_equal(ask(1, ULOG_RESUME), 0);
}

/* Rule J: the dirty bits of a working log device show all that the second leg lacks. */
TEST(a_resume_after_a_missed_write_causes_no_full_resync)
{
	lone_begin(NULL);
	miss_second_leg(ON_DISK " nosync");
	suspend_and_resume();
	assert_int_equal(lone.effects[EFFECT_DEBT], 0);
	assert_int_equal(node_status()->logs->synced_regions, REGIONS - 1);
}

/* Rule 21. The kernel shows no error, because the full count has erased it. */
TEST(a_table_with_an_erased_error_may_resume_while_all_regions_are_in_sync)
{
	lone_begin(NULL);
	activate(1, SYNCED);
	assert_int_equal(ask(1, ULOG_GET_SYNC_COUNT), REGIONS);
	fail_write(3);
	suspend_and_resume();
	assert_int_equal(table_status(1)->refusal, REFUSAL_NONE);
	assert_string_equal(table_status(1)->membership, "member");
}

/* --- restores (rule F) --- */

static void peer_asks_for_restore(region_t region, leg_mask_t source, leg_mask_t targets)
{
	peer_sends(XR_MARK, region);
	node_sends(2, (struct external_record){.type = XR_RESTORE,
					       .value = region,
					       .restore = {source, targets}});
}

TEST(the_leader_attempts_no_restore_from_a_leg_that_has_missed_a_write_to_the_region)
{
	lone_begin(NULL);
	view_is_restated(2);
	miss_second_leg(SYNCED);
	peer_joins(2);
	peer_asks_for_restore(3, SECOND_LEG, FIRST_LEG);
	pass_ms(5000);
	assert_int_equal(lone.sent[XR_CLAIM], 0);
	peer_asks_for_restore(4, SECOND_LEG, FIRST_LEG);
	assert_int_equal(lone.sent[XR_RESTORED], 1);
}

/* The daemon has already read region 0 for the kernel, which has not asked for work before that claim expired. */
TEST(the_kernel_is_not_given_a_region_that_the_daemon_restores)
{
	lone_begin(NULL);
	view_is_restated(2);
	activate(1, UNSYNCED);
	peer_joins(2);
	hold(IO(COPY));
	node_sends(2, (struct external_record){.type = XR_RESTORE, .restore = {FIRST_LEG, SECOND_LEG}});
	pass_ms(300);
	assert_int_equal(node_status()->logs->claimed_regions, 1);
	assert_int_equal(ask(1, ULOG_GET_RESYNC_WORK), 0);
	hold(0);
	assert_int_equal(lone.sent[XR_RESTORED], 1);
	assert_int_equal(ask(1, ULOG_GET_RESYNC_WORK), 1);
}

/* Each report is a message to all nodes. */
TEST(legs_are_reported_again_only_if_the_report_differs)
{
	lone_begin(NULL);
	activate(1, SYNCED);
	lone.sent[XR_LEGS] = 0;
	for (unsigned i = 0; i < 3; i++) {
		assert_int_equal(ask(1, ULOG_GET_SYNC_COUNT), REGIONS); /* the first full count is news */
		pass_ms(60000);
	}
	assert_int_equal(lone.sent[XR_LEGS], 1);
}
