/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Marks, the log device and copies of external tables. The rules are those of protocol/EXTERNAL. */
#include "tests/unit/lone_core.h"

#include "protocol/disk/log_device.h"
#include "protocol/timeouts.h"

GROUP_TEARDOWN(lone_end);

#define UNCOPIED 9

/* Node 2 leads, and acknowledges everything. All regions but UNCOPIED are in sync. */
static void begin_as_follower(const struct external_config *config)
{
	lone_begin(config);
	view_is_restated(2);
	peer_joins(2);
	peer_sends(XR_DUE, UNCOPIED);
	peer_sends(XR_LEAD, 0);
	node_sends(2, (struct external_record){.type = XR_ACK, .value = UINT32_MAX});
	activate(1, SYNCED);
}

static void begin_as_leader(void)
{
	lone_begin(NULL);
	view_is_restated(2);
	activate(1, SYNCED);
	peer_joins(2);
}

/* --- marks --- */

TEST(the_newest_copies_of_a_request_are_answered)
{
	lone_begin(NULL);
	activate(1, SYNCED);
	hold(FRAMES);
	for (unsigned copy = 0; copy < 40; copy++) {
		assert_int_equal(ask_about(1, ULOG_FLUSH, 3), WAITS);
		pass_ms(15000);
	}
	assert_int_equal(table_status(1)->wait_ns, 600 * CORE_NS_PER_S);
	assert_int_equal(node_status()->requests_dropped, 8);
	hold(0);
	for (unsigned age = 0; age < 40; age++)
		assert_int_equal(lone.replies[lone.last_request - age], age < 32 ? 0 : WAITS);
}

TEST(without_lingering_a_region_is_dirty_from_mark_to_clear)
{
	lone_begin(&(struct external_config){.linger_ns = 0});
	activate(1, SYNCED);
	hold(FRAMES);
	ask_about(1, ULOG_MARK_REGION, 3);
	assert_int_equal(ask_about(1, ULOG_IS_CLEAN, 3), 0);
	hold(IO(FLUSH_WRITES));
	ask_about(1, ULOG_CLEAR_REGION, 3);
	assert_int_equal(ask_about(1, ULOG_IS_CLEAN, 3), 0);
	hold(0);
	assert_int_equal(ask_about(1, ULOG_IS_CLEAN, 3), 1);
}

static bool expects_request_after(enum ulog_type type)
{
	(void)ask_about(1, type, 3);
	return lone.request_follows;
}

TEST(only_a_writers_next_request_is_awaited)
{
	lone_begin(NULL);
	activate(1, SYNCED);
	assert_false(expects_request_after(ULOG_IN_SYNC));
	assert_true(expects_request_after(ULOG_MARK_REGION));
	assert_true(expects_request_after(ULOG_CLEAR_REGION));
	assert_false(expects_request_after(ULOG_FLUSH)); /* with integrated_flush */
	assert_false(expects_request_after(ULOG_CLEAR_REGION));
	for (unsigned i = 0; i < 3; i++)
		assert_true(expects_request_after(ULOG_IN_SYNC));
	assert_false(expects_request_after(ULOG_IN_SYNC));
}

TEST(no_mark_is_withdrawn_once_the_daemon_cannot_flush_the_legs)
{
	lone_begin(NULL);
	activate(1, SYNCED);
	lone.failing = IO(FLUSH_WRITES);
	for (region_t region = 3; region <= 4; region++) {
		ask_about(1, ULOG_FLUSH, region);
		ask_about(1, ULOG_CLEAR_REGION, region);
		pass_ms(LINGER_DEFAULT_S * 600);
	}
	pass_ms(LINGER_DEFAULT_S * 2000);
	assert_int_equal(node_status()->logs->blocked_regions, 2);
	assert_int_equal(lone.io[EXTERNAL_IO_FLUSH_WRITES], 1);
}

TEST(a_distrusted_table_marks_everything_once)
{
	lone_begin(NULL);
	activate(1, SYNCED);
	lone.sent[XR_MARK] = 0;
	post((struct event){.type = EVENT_DISTRUST});
	post((struct event){.type = EVENT_DISTRUST});
	assert_int_equal(node_status()->logs->blocked_regions, REGIONS);
	assert_int_equal(lone.sent[XR_MARK], 1);
}

TEST(distrust_concerns_a_joining_table_but_not_a_quiet_one)
{
	lone_begin(NULL);
	activate(2 | OTHER_LOG, SYNCED);
	load(1, SYNCED);
	pass_ms(1000);
	hold(FRAMES);
	ask_about(1, ULOG_IN_SYNC, 3);
	post((struct event){.type = EVENT_DISTRUST, .distrust.since_ns = lone.now_ns});
	hold(0);
	assert_int_equal(node_status()->logs->blocked_regions, REGIONS);
	assert_int_equal(table_status(2)->failures, 0);
}

TEST(without_quorum_only_a_flush_without_marks_is_answered)
{
	begin_as_leader();
	ask_about_two(1, ULOG_FLUSH, 3, 4);
	ask_about(1, ULOG_CLEAR_REGION, 4);
	view_begins(2, false);
	assert_int_equal(ask(1, ULOG_FLUSH), 0);
	assert_int_equal(ask_about(1, ULOG_FLUSH, 4), WAITS);
}

TEST(a_region_that_is_marked_again_gives_way_to_a_claim)
{
	begin_as_follower(NULL);
	ask_about(1, ULOG_FLUSH, 3);
	peer_sends(XR_CLAIM, 3);
	assert_int_equal(ask_about(1, ULOG_FLUSH, 3), WAITS);
	assert_int_equal(table_status(1)->wait, EXTERNAL_WAIT_COPY);
}

TEST(a_write_that_awaits_the_resync_does_not_hide_another_wait)
{
	begin_as_follower(NULL);
	assert_int_equal(ask_about(1, ULOG_IS_REMOTE_RECOVERING, UNCOPIED), 1);
	assert_int_equal(table_status(1)->wait, EXTERNAL_WAIT_RESYNC);
	peer_sends(XR_CLAIM, 3);
	assert_int_equal(ask_about(1, ULOG_FLUSH, 3), WAITS);
	assert_int_equal(table_status(1)->wait, EXTERNAL_WAIT_COPY);
	assert_int_equal(table_status(1)->wait_node, 2);
}

TEST(a_repeated_flush_keeps_its_waiting_mark)
{
	begin_as_follower(NULL);
	peer_sends(XR_CLAIM, 3);
	assert_int_equal(ask_about(1, ULOG_FLUSH, 3), WAITS);
	assert_int_equal(ask_about(1, ULOG_FLUSH, 3), WAITS);
	peer_sends(XR_RELEASE, 0);
	assert_int_equal(last_reply(), 0);
	assert_int_equal(lone.sent[XR_UNMARK], 0);
}

/* Rule 13: the write to region 0 marks the regions 0 to 7, of which 2 and 3 then need a resync. */
TEST(wide_marks_give_way_only_when_the_resync_reaches_them)
{
	begin_as_follower(&(struct external_config){.linger_ns = LINGER_DEFAULT_S * NS_PER_S,
						    .widening_misses = 1,
						    .extent_regions = 8});
	assert_int_equal(ask_about(1, ULOG_FLUSH, 0), 0);
	peer_sends(XR_DUE, 2);
	peer_sends(XR_DUE, 3);
	peer_sends(XR_CLAIM, UNCOPIED);
	assert_int_equal(table_status(1)->lingering_regions, 7);
	peer_sends(XR_CLAIM, 2);
	assert_int_equal(table_status(1)->lingering_regions, 5);
}

/* --- the log device --- */

TEST(nosync_applies_to_a_blank_device_but_not_to_an_unknown_version)
{
	for (int is_blank = 0; is_blank <= 1; is_blank++) {
		lone_begin(NULL);
		if (!is_blank) {
			bytes_put_u32(lone.log_device, LOG_DEVICE_MAGIC);
			bytes_put_u32(lone.log_device + 4, LOG_DEVICE_VERSION + 1);
		}
		activate(1, ON_DISK " nosync");
		assert_int_equal(ask(1, ULOG_GET_SYNC_COUNT), is_blank ? REGIONS : 0);
		assert_int_equal(table_status(1)->refusal, is_blank ? REFUSAL_NONE : REFUSAL_LOG_UNREADABLE);
	}
}

TEST(a_log_that_cannot_be_read_at_a_resume_is_entirely_dirty)
{
	lone_begin(NULL);
	activate(1, ON_DISK " nosync");
	assert_int_equal(ask(1, ULOG_POSTSUSPEND), 0);
	lone.failing = IO(READ_LOG);
	assert_int_equal(ask(1, ULOG_RESUME), 0);
	assert_int_equal(table_status(1)->refusal, REFUSAL_NONE);
	assert_int_equal(ask(1, ULOG_GET_SYNC_COUNT), 0);
}

TEST(a_failed_table_forgets_nosync_and_its_last_activation)
{
	lone_begin(NULL);
	activate(1, SYNCED);
	ask_about_two(1, ULOG_SET_REGION_SYNC, 3, 0);
	ask(1, ULOG_POSTSUSPEND);
	view_is_restated(2);
	assert_int_equal(ask(1, ULOG_RESUME), 0);
	assert_int_equal(ask_about(1, ULOG_IN_SYNC, 4), 0);
}

TEST(a_read_of_an_uncopied_region_is_no_waiting_write)
{
	lone_begin(NULL);
	hold(IO(COPY));
	activate(1, UNSYNCED);
	assert_int_equal(ask_about(1, ULOG_IN_SYNC, 3), 0);
	pass_ms(10);
	assert_int_equal(table_status(1)->wait, EXTERNAL_WAIT_NONE);
	assert_int_equal(table_status(1)->wait_ns, 0);
}

TEST(sync_applies_only_to_the_first_resume)
{
	lone_begin(NULL);
	activate(1, ON_DISK " sync");
	ask_about(1, ULOG_IS_REMOTE_RECOVERING, UNCOPIED);
	pass_ms(1000);
	ask(1, ULOG_POSTSUSPEND);
	assert_int_equal(ask(1, ULOG_RESUME), 0);
	assert_int_equal(node_status()->logs->repaired_regions, REGIONS);
}

TEST(only_nearby_blocks_are_written_together)
{
	static const struct row {
		unsigned distance, blocks;
	} rows[] = {{0, 1}, {3, 4}, {70, 2}};

	for (const struct row *row = rows; row < END_OF(rows); row++) {
		uint64_t before;

		lone_begin(NULL);
		activate(1, "2400000 clustered-disk 8:0 8 nosync");
		before = node_status()->device_write_bytes;
		assert_int_equal(ask_about_two(1, ULOG_FLUSH, 1, row->distance * 512 * 8), 0);
		assert_int_equal(node_status()->device_write_bytes - before, row->blocks * 512);
	}
}

TEST(after_a_lost_mark_only_handle_errors_fails_later_marks)
{
	for (uint32_t handles = 0; handles <= 1; handles++) {
		lone_begin(NULL);
		load(1, ON_DISK " nosync");
		lone.targets->layout.handle_errors = handles;
		ask(1, ULOG_RESUME);
		lone.failing = IO(WRITE_LOG);
		/* After an error a kernel without handle_errors would write all the same, but report no failed write. */
		assert_int_equal(ask_about(1, ULOG_FLUSH, 3), handles ? -EIO : 0);
		assert_int_equal(lone.effects[EFFECT_DEBT], !handles);
		assert_int_equal(table_status(1)->failures, EXTERNAL_FAILED_LOG_DEVICE);
		lone.failing = 0;
		assert_int_equal(ask_about(1, ULOG_FLUSH, 4), handles ? -EIO : 0);
		assert_true(node_status()->logs->device_failed);
	}
}

TEST(a_write_that_succeeds_before_the_nack_is_delivered_revokes_it)
{
	lone_begin(NULL);
	activate(1, ON_DISK " nosync");
	hold(IO(WRITE_LOG));
	lone.failing = IO(WRITE_LOG);
	ask_about(1, ULOG_MARK_REGION, 3);
	lone.failing = 0;
	ask_about(1, ULOG_MARK_REGION, 4);
	hold(FRAMES);
	hold(0);
	assert_int_equal(lone.sent[XR_NACK], 1);
	assert_int_equal(ask(1, ULOG_FLUSH), 0);
}

TEST(a_failed_log_device_is_reported_once)
{
	lone_begin(NULL);
	activate(1, ON_DISK " nosync");
	lone.failing = IO(WRITE_LOG);
	ask_about(1, ULOG_MARK_REGION, 3);
	ask_about(1, ULOG_MARK_REGION, 4);
	assert_int_equal(lone.sent[XR_NACK], 2);
	assert_int_equal(lone.errors, 1);
}

/* --- copies --- */

TEST(a_failed_copy_is_not_counted)
{
	lone_begin(NULL);
	lone.failing = IO(COPY);
	activate(1, UNSYNCED);
	pass_ms(1900);
	assert_int_equal(table_status(1)->failures, 0);
	pass_ms(5000);
	assert_int_equal(lone.io[EXTERNAL_IO_COPY], 3);
	assert_int_equal(table_status(1)->failures, EXTERNAL_FAILED_LEG);
	assert_int_equal(node_status()->logs->repaired_regions, 0);
}

TEST(a_copy_is_discarded_if_the_table_fails_or_is_lost_meanwhile)
{
	for (int is_lost = 0; is_lost <= 1; is_lost++) {
		lone_begin(NULL);
		hold(IO(COPY));
		activate(1, UNSYNCED);
		if (is_lost) {
			post((struct event){.type = EVENT_DISTRUST});
			ask_about(1, ULOG_IN_SYNC, 3);
			pass_ms(120000);
			assert_int_equal(last_reply(), WAITS);
		} else {
			ask_about_two(1, ULOG_SET_REGION_SYNC, 3, 0);
		}
		hold(0);
		assert_int_equal(last_reply(), is_lost);
		assert_int_equal(node_status()->logs->unsynced_regions, REGIONS);
		assert_int_equal(lone.io[EXTERNAL_IO_FLUSH_COPIES], 0);
	}
}

TEST(a_kernel_copy_that_ends_during_the_restatement_counts)
{
	lone_begin(NULL);
	activate(1, UNSYNCED);
	assert_int_equal(ask(1, ULOG_GET_RESYNC_WORK), 1);
	hold(FRAMES);
	view_begins(2, true);
	ask_about_two(1, ULOG_SET_REGION_SYNC, 0, 1);
	hold(0);
	assert_int_equal(ask_about(1, ULOG_IN_SYNC, 0), 1);
}

TEST(the_daemon_copies_for_the_waiting_write_of_a_failed_table)
{
	uint64_t repaired;

	lone_begin(NULL);
	lone.failing = IO(WRITE_LOG);
	activate(1, ON_DISK);
	ask_about(1, ULOG_MARK_REGION, 9);
	ask(1, ULOG_FLUSH);
	pass_ms(5000);
	assert_int_equal(table_status(1)->failures, EXTERNAL_FAILED_LOG_DEVICE);
	ask(1, ULOG_POSTSUSPEND);
	assert_int_equal(ask(1, ULOG_RESUME), 0);
	repaired = node_status()->logs->repaired_regions;
	assert_int_equal(ask_about(1, ULOG_IS_REMOTE_RECOVERING, 3), 1);
	assert_int_equal(ask_about(1, ULOG_IS_REMOTE_RECOVERING, 3), 0);
	assert_int_equal(node_status()->logs->repaired_regions, repaired + 1);
}

TEST(a_suspend_admits_no_write_to_an_uncopied_region)
{
	begin_as_follower(NULL);
	ask(1, ULOG_PRESUSPEND);
	assert_int_equal(ask_about(1, ULOG_IS_REMOTE_RECOVERING, UNCOPIED), 1);
	assert_int_equal(lone.second_number, REGIONS);
	assert_int_equal(ask_about(1, ULOG_IN_SYNC, UNCOPIED), WAITS);
	pass_ms(600000);
	assert_int_equal(last_reply(), WAITS);
}

/* Release 0.8 has told this kernel that all regions are in sync, so its next write is not announced. */
TEST(a_table_that_was_stored_as_draining_waits_for_copies)
{
	lone_begin(NULL);
	activate(1, UNSYNCED);
	lone_table_file()->phase = TABLE_DRAINING;
	hold(IO(COPY));
	lone_restart();
	assert_string_equal(table_status(1)->state, "suspending");
	assert_int_equal(ask_about(1, ULOG_IN_SYNC, 3), WAITS);
	hold(0);
	assert_int_equal(last_reply(), 1);
}

TEST(the_kernel_is_not_given_a_marked_region)
{
	lone_begin(&(struct external_config){.claim_bytes = 1});
	load(1, UNSYNCED);
	assert_int_equal(ask_about(1, ULOG_FLUSH, 0), 0);
	assert_int_equal(node_status()->logs->claimed_regions, 1);
	assert_int_equal(ask(1, ULOG_GET_RESYNC_WORK), 0);
}

TEST(a_claim_waits_for_the_flush_of_an_earlier_view)
{
	lone_begin(NULL);
	hold(IO(FLUSH_COPIES));
	activate(1, UNSYNCED);
	ask_about(1, ULOG_IS_REMOTE_RECOVERING, UNCOPIED);
	view_is_restated(2);
	assert_int_equal(node_status()->logs->claimed_regions, 0);
	hold(0);
	assert_int_equal(ask(1, ULOG_GET_SYNC_COUNT), REGIONS);
}

TEST(the_throttle_of_one_log_spares_others_and_ends_at_once)
{
	begin_as_leader();
	assert_int_equal(external_repair_throttle(lone.core, lone.now_ns, "log", 1), 0);
	activate(2 | OTHER_LOG, SYNCED);
	assert_int_equal(node_status()->logs[1].repair_rate_bytes, 0);
	peer_sends(XR_DUE, 3);
	peer_sends(XR_DUE, 4);
	assert_int_equal(node_status()->logs->repair_regions, 1);
	assert_int_equal(external_repair_throttle(lone.core, lone.now_ns, "log", 0), 0);
	pass_ms(0);
	assert_int_equal(node_status()->logs->repair_regions, 0);
}

TEST(a_busy_region_is_retried_after_a_pause_and_starves_only_an_acting_leader)
{
	begin_as_leader();
	peer_sends(XR_MARK, 3);
	peer_sends(XR_DUE, 3);
	pass_ms(1000);
	assert_int_equal(lone.sent[XR_CLAIM], 1);
	pass_ms(30000);
	assert_true(node_status()->logs->is_starved);
	view_begins(2, false);
	assert_false(node_status()->logs->is_starved);
}

/* --- rules D and 17 --- */

TEST(pauses_double_from_25_to_800_ms)
{
	begin_as_follower(NULL);
	ask_about(1, ULOG_FLUSH, 3);
	peer_sends(XR_CLAIM, 3);
	for (unsigned ms = 25; ms <= 800; ms *= 2) {
		pass_ms(100);
		assert_int_equal(ask_about(1, ULOG_IN_SYNC, lone.woken_region + 1), 1);
		ask_about(1, ULOG_IN_SYNC, lone.woken_region);
		pass_ms(ms - 1);
		assert_int_equal(last_reply(), WAITS);
		pass_ms(1);
		assert_int_equal(last_reply(), 1);
	}
	pass_ms(10000);
	assert_int_equal(lone.effects[EFFECT_WAKE], 6);
}

TEST(a_pause_needs_a_region_that_the_kernel_does_not_hold)
{
	begin_as_follower(NULL);
	for (region_t region = 0; region < REGIONS; region++)
		ask_about(1, ULOG_FLUSH, region);
	peer_sends(XR_CLAIM, 3);
	pass_ms(1000);
	assert_int_equal(lone.effects[EFFECT_WAKE], 0);
}

static void access_waits_without_quorum(void)
{
	begin_as_follower(NULL);
	ask_about(1, ULOG_IS_REMOTE_RECOVERING, 0);
	view_begins(2, false);
	assert_int_equal(ask_about(1, ULOG_IN_SYNC, UNCOPIED), WAITS);
}

TEST(an_access_gives_up_only_a_region_that_a_failed_table_marks)
{
	begin_as_follower(NULL);
	ask_about(1, ULOG_IS_REMOTE_RECOVERING, 0);
	assert_int_equal(ask_about(1, ULOG_IN_SYNC, UNCOPIED), WAITS);
	peer_sends(XR_MARK, 3);
	peer_sends(XR_FAILED, 0);
	pass_ms(600000);
	assert_int_equal(table_status(1)->failures, 0);
	hold(FRAMES);
	peer_sends(XR_MARK, UNCOPIED);
	assert_int_equal(last_reply(), WAITS);
	hold(0);
	assert_int_equal(last_reply(), 0);
	assert_int_equal(table_status(1)->failures, EXTERNAL_FAILED_UNCOPIED);
}

TEST(after_fail_kept_a_suspend_ends_an_access_that_holds_up_reads)
{
	unsigned tables;

	access_waits_without_quorum();
	assert_int_equal(external_fail_kept(lone.core, lone.now_ns, NULL, &tables), 0);
	lone.has_reads = lone.has_writes = true;
	pass_ms(10000);
	assert_int_equal(table_status(1)->waiting_requests, 1);
	ask(1, ULOG_PRESUSPEND);
	assert_int_equal(table_status(1)->waiting_requests, 0);
}

TEST(fail_kept_spares_a_read_that_waits_for_the_join)
{
	unsigned tables;

	lone_begin(NULL);
	view_begins(1, false);
	load(1, SYNCED);
	assert_int_equal(ask_about(1, ULOG_IN_SYNC, 3), WAITS);
	assert_int_equal(external_fail_kept(lone.core, lone.now_ns, NULL, &tables), 0);
	assert_int_equal(tables, 0);
}
