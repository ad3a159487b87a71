/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The life cycle of external tables, and how they are matched with device-mapper's listing. */
#include "tests/unit/lone_core.h"

GROUP_TEARDOWN(lone_end);

TEST(a_full_run_directory_refuses_only_new_tables)
{
	lone_begin(NULL);
	lone.has_no_space = true;
	assert_int_equal(construct(1, SYNCED), -ENOMEM);
	assert_non_null(strstr(lone.last_error, "no space"));
	list_target(1, SYNCED, 1);
	lone_restart();
	assert_int_equal(ask_about(1, ULOG_MARK_REGION, 3), 0);
	assert_int_equal(ask(1, ULOG_DTR), 0);
	assert_null(table_status(1));
}

TEST(only_an_identical_ctr_is_a_repetition)
{
	static const struct row {
		unsigned table;
		const char *constructor;
		bool repeats;
	} rows[] = {{1, ON_DISK, true}, {1 | OTHER_LOG, ON_DISK, false}, {1, ON_DISK " sync", false}};

	for (const struct row *row = rows; row < END_OF(rows); row++) {
		const struct ulog_request request = request_for(1, ULOG_RESUME);

		lone_begin(NULL);
		hold(INSPECTIONS);
		construct(1, ON_DISK);
		assert_int_equal(construct(row->table, row->constructor), WAITS);
		hold(0);
		assert_int_equal(lone.replies[1], row->repeats ? 0 : -EINVAL);
		assert_int_equal(lone.replies[2], 0);
		assert_int_equal(external_table_count(lone.core), 1);
		assert_int_equal(external_owns(lone.core, &request), row->table == 1);
	}
}

TEST(a_reused_luid_ends_the_table_whose_dtr_was_lost)
{
	lone_begin(NULL);
	activate(1, SYNCED);
	hold(IO(CLOSE));
	assert_int_equal(construct(1, SYNCED), 0);
	assert_string_equal(table_status(1)->state, "constructed");
	hold(0);
	assert_int_equal(external_table_count(lone.core), 1);
}

TEST(a_table_can_be_suspended_before_it_is_resumed_or_located)
{
	lone_begin(NULL);
	construct(1, SYNCED);
	assert_int_equal(ask(1, ULOG_PRESUSPEND), 0);
	assert_int_equal(ask(1, ULOG_RESUME), WAITS);
	assert_int_equal(ask(1, ULOG_POSTSUSPEND), 0);
}

TEST(a_log_device_is_read_unless_it_serves_this_log)
{
	static const struct row {
		unsigned table;
		const char *constructor;
		bool is_read;
	} rows[] = {{2, ON_DISK, false},
		    {2 | OTHER_LOG, ON_DISK, true},
		    {2, "512 clustered-disk 8:1 8", true}};

	for (const struct row *row = rows; row < END_OF(rows); row++) {
		lone_begin(NULL);
		activate(1, ON_DISK);
		load(row->table, row->constructor);
		assert_int_equal(lone.has_read_content, row->is_read);
	}
}

TEST(a_table_that_has_never_run_does_not_vouch_for_its_log_device)
{
	lone_begin(NULL);
	load(1, ON_DISK);
	lone.has_read_content = false;
	load(2, ON_DISK);
	assert_true(lone.has_read_content);
}

TEST(a_table_under_inspection_can_only_be_destroyed)
{
	lone_begin(NULL);
	hold(INSPECTIONS);
	construct(1, ON_DISK);
	post((struct event){.type = EVENT_DISTRUST});
	assert_int_equal(table_status(1)->failures, 0);
	assert_int_equal(ask(1, ULOG_RESUME), -EINVAL);
	assert_int_equal(ask(1, ULOG_DTR), 0);
	hold(0);
	assert_null(table_status(1));
}

TEST(a_repeated_dtr_also_waits_until_the_devices_are_closed)
{
	lone_begin(NULL);
	activate(1, SYNCED);
	hold(IO(CLOSE));
	assert_int_equal(ask(1, ULOG_DTR), WAITS);
	post((struct event){.type = EVENT_DISTRUST});
	assert_int_equal(lone.errors, 0);
	assert_int_equal(ask(1, ULOG_GET_SYNC_COUNT), -ESRCH);
	assert_int_equal(ask(1, ULOG_DTR), WAITS);
	hold(0);
	assert_int_equal(last_reply(), 0);
}

TEST(a_suspend_ends_the_requests_that_wait_for_the_join)
{
	for (int is_distrusted = 0; is_distrusted <= 1; is_distrusted++) {
		lone_begin(NULL);
		load(1, SYNCED);
		assert_int_equal(ask(1, ULOG_POSTSUSPEND), 0);
		if (is_distrusted)
			post((struct event){.type = EVENT_DISTRUST});
		hold(FRAMES);
		assert_int_equal(ask(1, ULOG_RESUME), WAITS);
		assert_int_equal(table_status(1)->wait, EXTERNAL_WAIT_NONE);
		assert_int_equal(ask_about(1, ULOG_IN_SYNC, 3), WAITS);
		assert_int_equal(ask(1, ULOG_POSTSUSPEND), WAITS);
		assert_int_equal(table_status(1)->waiting_requests, 1);
		hold(0);
		assert_int_equal(last_reply(), 0);
	}
}

/* Its mark is still granted, but is about to be withdrawn. */
TEST(a_table_that_resumes_while_it_leaves_writes_only_after_the_next_join)
{
	lone_begin(NULL);
	activate(1, SYNCED);
	external_repair_pause(lone.core, lone.now_ns, true);
	ask_about_two(1, ULOG_FLUSH, 3, 4);
	ask_about(1, ULOG_CLEAR_REGION, 4);
	hold(IO(FLUSH_WRITES));
	assert_int_equal(ask(1, ULOG_POSTSUSPEND), WAITS);
	assert_int_equal(ask_about(1, ULOG_FLUSH, 3), WAITS);
	assert_int_equal(table_status(1)->waiting_requests, 1);
	hold(0);
	assert_int_equal(last_reply(), 0);
}

TEST(a_suspended_table_gets_the_full_count_only_after_io_has_implied_its_resume)
{
	lone_begin(NULL);
	activate(1, SYNCED);
	ask(1, ULOG_POSTSUSPEND);
	assert_int_equal(ask(1, ULOG_GET_SYNC_COUNT), REGIONS - 1);
	hold(FRAMES);
	ask_about(1, ULOG_IS_REMOTE_RECOVERING, 3);
	assert_string_equal(table_status(1)->membership, "joining");
	hold(0);
	assert_int_equal(ask(1, ULOG_GET_SYNC_COUNT), REGIONS);
}

TEST(the_hint_is_not_lifted_while_the_kernel_copies_unless_the_table_is_lost)
{
	for (int is_lost = 0; is_lost <= 1; is_lost++) {
		lone_begin(NULL);
		activate(1, UNSYNCED);
		assert_int_equal(ask(1, ULOG_GET_RESYNC_WORK), 1);
		lone_restart();
		if (is_lost)
			post((struct event){.type = EVENT_DISTRUST});
		assert_int_equal(ask_about(1, ULOG_IS_REMOTE_RECOVERING, 3), 1);
		assert_int_equal(lone.second_number, is_lost ? REGIONS : 0);
	}
}

TEST(only_an_interrupted_reconnect_fails_the_table)
{
	for (int ends = 0; ends <= 1; ends++) {
		lone_begin(NULL);
		activate(1, SYNCED);
		assert_int_equal(reconnect(1, SYNCED), 0);
		if (ends)
			assert_int_equal(ask(1, ULOG_RESUME), 0);
		lone_restart();
		assert_int_equal(table_status(1)->failures, ends ? 0 : EXTERNAL_FAILED_STATE_LOST);
	}
}

TEST(a_dropped_table_that_reconnects_ends_with_its_dtr)
{
	lone_begin(NULL);
	activate(1, SYNCED);
	lone_restart();
	load(2, SYNCED);
	lone.target_count = 0;
	hold(IO(CLOSE));
	ask(2, ULOG_DTR);
	assert_string_equal(table_status(1)->state, "destroyed");
	assert_int_equal(reconnect(1, SYNCED), 0);
	ask(1, ULOG_RESUME);
	ask(1, ULOG_DTR);
	hold(0);
	assert_int_equal(last_reply(), 0);
	assert_int_equal(external_table_count(lone.core), 0);
}

TEST(the_status_shows_the_log_device_of_the_member)
{
	for (unsigned member = 1; member <= 2; member++) {
		lone_begin(NULL);
		load(1, "512 clustered-disk 8:1 8");
		load(2, "512 clustered-disk 8:2 8");
		assert_int_equal(ask(member, ULOG_RESUME), 0);
		assert_int_equal(node_status()->logs->device.minor, member);
	}
}

TEST(the_regions_of_a_failed_table_become_due_in_its_own_log)
{
	static const struct row {
		unsigned table;
		const char *constructor;
		int count;
	} rows[] = {{2, SYNCED, REGIONS - 1},
		    {2 | OTHER_LOG, SYNCED, REGIONS},
		    {2, "512 clustered-core 16 nosync", 0}};

	for (const struct row *row = rows; row < END_OF(rows); row++) {
		lone_begin(NULL);
		activate(1, SYNCED);
		ask_about_two(1, ULOG_SET_REGION_SYNC, 3, 0);
		ask(1, ULOG_POSTSUSPEND);
		activate(row->table, row->constructor);
		assert_int_equal(ask(row->table, ULOG_GET_SYNC_COUNT), row->count);
	}
}

/* --- listings --- */

/* How a target or a table differs from a running one of the usual log. OTHER_LOG is another such flag. */
enum {
	PLAIN = 0,
	SUSPENDED = 1,
	INACTIVE = 2,
	OTHER_TEXT = 4,
	OTHER_LEGS = 8,
	OTHER_START = 16,
	SILENT = 32,
	ABSENT = 64
};

static void list_variant(unsigned flags, uint32_t minor)
{
	struct mirror_target *target = list_target(flags & OTHER_LOG, flags & OTHER_TEXT ? UNSYNCED : SYNCED,
						   minor);

	target->suspended = (flags & SUSPENDED) != 0;
	target->inactive = (flags & INACTIVE) != 0;
	target->layout.legs[0].offset_sectors = flags & OTHER_LEGS;
	target->layout.start_sector = flags & OTHER_START;
}

TEST(a_resume_is_located_on_the_most_likely_device)
{
	static const struct row {
		unsigned earlier; /* table on device 1 */
		unsigned first, second, chosen;
	} rows[] = {
	    {ABSENT, OTHER_LOG, PLAIN, 2},    {ABSENT, OTHER_TEXT, PLAIN, 2},
	    {ABSENT, INACTIVE, PLAIN, 2},     {ABSENT, SUSPENDED, PLAIN, 1},
	    {ABSENT, PLAIN, SUSPENDED, 2},    {PLAIN, SUSPENDED, PLAIN, 2},
	    {SUSPENDED, SUSPENDED, PLAIN, 1}, {SUSPENDED, PLAIN, PLAIN, 2},
	    {OTHER_LOG, SUSPENDED, PLAIN, 1}, {SILENT, SUSPENDED, PLAIN, 1},
	    {SILENT, PLAIN, INACTIVE, 1},     {SILENT | SUSPENDED, SUSPENDED, PLAIN, 1},
	};

	for (const struct row *row = rows; row < END_OF(rows); row++) {
		lone_begin(NULL);
		construct(2, SYNCED);
		if (row->earlier != ABSENT)
			activate(1 | (row->earlier & OTHER_LOG), SYNCED);
		if (row->earlier & SUSPENDED)
			ask(1, ULOG_POSTSUSPEND);
		if (row->earlier & SILENT)
			lone_restart();
		lone.target_count = 0;
		list_variant(row->first, 1);
		list_variant(row->second, 2);
		hold(IO(OPEN));
		ask(2, ULOG_RESUME);
		assert_int_equal(table_status(2)->device.minor, row->chosen);
		if (row->earlier & SILENT)
			assert_string_equal(table_status(1)->state, "suspended");
		hold(0);
		assert_int_equal(external_table_count(lone.core), row->earlier & (SILENT | ABSENT) ? 1 : 2);
	}
}

TEST(a_table_that_is_not_listed_is_sought_once_a_second)
{
	lone_begin(NULL);
	construct(1, SYNCED);
	ask(1, ULOG_RESUME);
	pass_ms(2500);
	assert_int_equal(table_status(1)->wait, EXTERNAL_WAIT_TARGET);
	assert_int_equal(lone.effects[EFFECT_LIST_TARGETS], 3);
	list_variant(PLAIN, 1);
	pass_ms(500);
	assert_int_equal(last_reply(), 0);
}

TEST(a_restart_compares_the_files_with_the_listing)
{
	static const struct row {
		unsigned flags, minor;
		const char *state;
		bool adopts;
	} rows[] = {
	    {PLAIN, 1, "resumed", false},	{SUSPENDED, 1, "suspended", false},
	    {INACTIVE, 1, "suspended", false},	{OTHER_LEGS, 1, "suspended", false},
	    {PLAIN, 2, "suspended", true},	{SUSPENDED, 2, "suspended", false},
	    {INACTIVE, 2, "suspended", false},	{OTHER_START, 1, "suspended", true},
	    {OTHER_TEXT, 1, "suspended", true}, {OTHER_LOG, 1, "gone", true},
	};

	for (const struct row *row = rows; row < END_OF(rows); row++) {
		const struct external_table_status *table;

		lone_begin(NULL);
		activate(1, SYNCED);
		lone.target_count = 0;
		list_variant(row->flags, row->minor);
		lone_restart();
		table = table_status(1);
		assert_string_equal(table != NULL ? table->state : "gone", row->state);
		assert_int_equal(table_status(0) != NULL, row->adopts);
	}
}

TEST(a_later_listing_shows_the_lost_suspend_before_a_reload)
{
	lone_begin(NULL);
	activate(1, SYNCED);
	construct(2 | OTHER_LOG, SYNCED);
	lone_restart();
	assert_non_null(table_status(2));
	lone.target_count = 0;
	list_variant(SUSPENDED, 1);
	list_variant(OTHER_LOG, 2);
	assert_int_equal(ask(2 | OTHER_LOG, ULOG_RESUME), 0);
	assert_string_equal(table_status(1)->state, "suspended");
}

TEST(a_table_that_was_suspended_without_a_daemon_leaves_without_io)
{
	lone_begin(NULL);
	activate(1, ON_DISK " nosync");
	ask_about(1, ULOG_FLUSH, 3);
	lone.targets->suspended = true;
	lone.io[EXTERNAL_IO_WRITE_LOG] = 0;
	hold(IO(OPEN));
	lone_restart();
	assert_int_equal(node_status()->logs->member_count, 0);
	hold(0);
	assert_int_equal(lone.io[EXTERNAL_IO_WRITE_LOG], 0);
}

TEST(a_table_whose_resume_was_lost_is_not_adopted)
{
	lone_begin(NULL);
	load(1, SYNCED);
	lone_restart();
	assert_int_equal(external_table_count(lone.core), 1);
}

TEST(an_adopted_table_copies_nothing)
{
	lone_create(NULL);
	(void)list_target(1, SYNCED, 1);
	list_target(OTHER_LOG, "512 clustered-unknown 8", 2);
	lone_restart();
	assert_int_equal(external_table_count(lone.core), 1);
	assert_int_equal(ask_about(1, ULOG_IN_SYNC, 3), 1);
	assert_int_equal(lone.io[EXTERNAL_IO_COPY], 0);
}

TEST(a_stored_sync_owes_nothing_after_a_restart)
{
	lone_begin(NULL);
	activate(1, ON_DISK " sync");
	lone_restart();
	assert_non_null(table_status(1));
	assert_int_equal(lone.effects[EFFECT_DEBT], 0);
}
