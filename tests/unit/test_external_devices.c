/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Which legs and log devices an external table may have, and what follows from errors on its legs. */
#include "tests/unit/lone_core.h"

GROUP_TEARDOWN(lone_end);

#define LOG_DEVICE (&lone.devices[2])

static device_identity_t wwid(const char *name)
{
	return device_identity(IDENTITY_WWID, name, 0);
}

/* Node 2 leads, and acknowledges everything. */
static void begin_beside_leader(void)
{
	lone_begin(NULL);
	view_is_restated(2);
	peer_joins(2);
	peer_sends(XR_LEAD, 0);
	node_sends(2, (struct external_record){.type = XR_ACK, .value = UINT32_MAX});
}

static void peer_outdates(leg_mask_t legs)
{
	node_sends(2, (struct external_record){.type = XR_INCOMPLETE, .incomplete.outdated = legs});
}

static void remove_only_table(unsigned table)
{
	assert_int_equal(ask(table, ULOG_POSTSUSPEND), 0);
	assert_int_equal(ask(table, ULOG_DTR), 0);
	lone.target_count = 0;
}

/* --- the log device --- */

TEST(the_refusal_of_a_log_device_names_the_cause)
{
	for (int is_zoned = 0; is_zoned <= 1; is_zoned++) {
		lone_begin(NULL);
		lone.inspection.is_zoned = is_zoned;
		lone.inspection.is_read_only = !is_zoned;
		assert_int_equal(construct(1, ON_DISK), -EINVAL);
		assert_non_null(strstr(lone.last_error, is_zoned ? "log device 8:0 is zoned"
								 : "log device 8:0 is write-protected"));
		assert_null(table_status(1));
	}
}

TEST(a_log_device_that_becomes_write_protected_refuses_only_new_tables)
{
	lone_begin(NULL);
	activate(1, ON_DISK " nosync");
	ask(1, ULOG_POSTSUSPEND);
	LOG_DEVICE->is_read_only = true;
	assert_int_equal(ask(1, ULOG_RESUME), 0);
	assert_string_equal(table_status(1)->membership, "member");
	remove_only_table(1);
	activate(2, ON_DISK);
	assert_int_equal(table_status(2)->refusal, REFUSAL_LOG_READ_ONLY);
}

TEST(a_full_resync_is_announced_only_if_the_legs_have_changed)
{
	for (int has_new_leg = 0; has_new_leg <= 1; has_new_leg++) {
		lone_begin(NULL);
		lone.devices[0].identity = wwid("first");
		lone.devices[1].identity = wwid("second");
		LOG_DEVICE->size_sectors = sizeof(lone.log_device) / 512;
		activate(1, ON_DISK " nosync");
		remove_only_table(1);
		if (has_new_leg)
			lone.devices[1].identity = wwid("third");
		activate(2, ON_DISK);
		assert_int_equal(ask(2, ULOG_GET_SYNC_COUNT), has_new_leg ? 0 : REGIONS);
		assert_int_equal(strstr(lone.last_notice, "all regions will be resynced") != NULL,
				 has_new_leg);
	}
}

/* A kernel that has run since the header was written may have sent writes to the first leg alone. */
TEST(the_header_vouches_for_a_dirty_region_only_if_the_log_was_not_running)
{
	static uint8_t marked[sizeof(lone.log_device)];

	for (int was_running = 0; was_running <= 1; was_running++) {
		lone_begin(NULL);
		lone.devices[0].identity = wwid("first");
		lone.devices[1].identity = wwid("second");
		LOG_DEVICE->size_sectors = sizeof(lone.log_device) / 512;
		activate(1, ON_DISK " nosync");
		assert_int_equal(ask_about(1, ULOG_MARK_REGION, 9), 0);
		assert_int_equal(ask(1, ULOG_FLUSH), 0);
		memcpy(marked, lone.log_device, sizeof(marked));
		remove_only_table(1);
		memcpy(lone.log_device, marked, sizeof(marked));
		view_is_restated(2);
		node_sends(2, (struct external_record){.type = was_running ? XR_MEMBER : XR_JOIN,
						       .geometry = {REGIONS * REGION_SECTORS, REGION_SECTORS,
								    true, 2},
						       .value = 1});
		hold(IO(COPY));
		load(2, ON_DISK);
		assert_int_equal(ask(2, ULOG_RESUME), WAITS);
		peer_sends(XR_LEAVE, 0);
		assert_true(node_status()->logs->known);
		assert_int_equal(node_status()->logs->unsynced_regions, was_running ? REGIONS : 0);
	}
}

/* --- the legs of other tables --- */

TEST(one_identified_leg_shows_that_two_nodes_differ_in_their_order)
{
	for (unsigned position = 0; position < 2; position++) {
		struct external_record report = {.type = XR_LEGS};

		begin_beside_leader();
		report.report.identities.legs[0] = lone.devices[position].identity = wwid("first");
		node_sends(2, report);
		load(1, SYNCED);
		assert_int_equal(ask(1, ULOG_RESUME), position == 0 ? 0 : WAITS);
		assert_int_equal(table_status(1)->wait,
				 position == 0 ? EXTERNAL_WAIT_NONE : EXTERNAL_WAIT_ACTIVATION);
	}
}

TEST(the_refusal_for_an_outdated_first_leg_blames_no_other_table)
{
	begin_beside_leader();
	activate(1, SYNCED);
	peer_outdates(FIRST_LEG);
	assert_int_equal(ask(1, ULOG_POSTSUSPEND), 0);
	peer_sends(XR_LEAVE, 0);
	activate(2, SYNCED);
	assert_int_equal(table_status(2)->refusal, REFUSAL_FIRST_LEG_OUTDATED);
	assert_int_equal(table_status(2)->rival.node, NODE_NONE);
}

TEST(a_table_that_replaces_another_log_cannot_take_the_uuid_of_a_mirror_on_other_legs)
{
	struct external_record report = {.type = XR_LEGS, .report.identities.legs = {wwid("c"), wwid("d")}};

	begin_beside_leader();
	node_sends(2, report);
	lone.devices[0].identity = wwid("a");
	lone.devices[1].identity = wwid("b");
	activate(1 | OTHER_LOG, SYNCED);
	assert_int_equal(ask(1 | OTHER_LOG, ULOG_POSTSUSPEND), 0);
	assert_int_equal(construct(2, SYNCED), 0);
	lone.target_count = 0;
	(void)list_target(2, SYNCED, 1);
	ask(2, ULOG_RESUME);
	assert_int_equal(table_status(2)->refusal, REFUSAL_UUID_IN_USE);
}

/* --- leg errors --- */

/* After the full count, the kernel would retry the read on the second leg whatever the reply is (rule E). */
TEST(a_failed_read_waits_if_the_kernel_would_retry_it_on_an_outdated_leg)
{
	for (int fails_over = 0; fails_over <= 1; fails_over++) {
		begin_beside_leader();
		activate(1, SYNCED);
		if (fails_over)
			assert_int_equal(ask(1, ULOG_GET_SYNC_COUNT), REGIONS);
		peer_outdates(leg_mask_of(1));
		peer_sends(XR_DUE, 3);
		assert_int_equal(ask_about(1, ULOG_IN_SYNC, 3), 1);
		lone.has_read_error = true;
		assert_int_equal(ask_about(1, ULOG_IN_SYNC, 4), 1);
		assert_int_equal(ask_about(1, ULOG_IN_SYNC, 3), fails_over ? WAITS : 0);
		assert_int_equal(table_status(1)->wait == EXTERNAL_WAIT_LEG, fails_over);
	}
}

TEST(the_status_keeps_one_event_for_each_of_the_latest_leg_errors)
{
	lone_begin(NULL);
	lone.has_write_error = true;
	for (unsigned table = 1; table <= EXTERNAL_LEG_EVENTS + 2; table++) {
		const size_t count = table < EXTERNAL_LEG_EVENTS ? table : EXTERNAL_LEG_EVENTS;
		const struct external_status *status;

		lone.last_request = 0;
		activate(table, UNSYNCED " sync"); /* the failed leg is remembered, and could be the first */
		for (unsigned read = 0; read < 2; read++) {
			ask_about(table, ULOG_IN_SYNC, 3);
			pass_ms(2000);
		}
		remove_only_table(table);
		status = node_status();
		assert_int_equal(status->leg_event_count, count);
		for (size_t i = 0; i < count; i++) {
			const struct external_leg_event *event = &status->leg_events[i];

			assert_int_equal(event->serial, table - count + 1 + i);
			assert_string_equal(event->uuid, "log");
			assert_int_equal(event->position, 1);
			assert_int_equal(event->leg.errors, LEG_ERROR_WRITE);
		}
	}
}

/* --- what a restarted daemon learns --- */

static bool file_has_flag(enum table_leg_flag flag)
{
	struct table_extension extension;
	struct bytes_reader reader;

	bytes_reader_init(&reader, (const uint8_t *)(lone_table_file() + 1) + 2 * REGIONS / 8,
			  TABLE_EXTENSION_BYTES);
	assert_true(table_extension_load(&reader, &extension));
	return (extension.legs.flags & flag) != 0;
}

/* Rule K: the command may have been meant for another leg. */
TEST(a_resume_ends_the_effect_of_fail_kept_in_the_file_too)
{
	unsigned tables;

	begin_beside_leader();
	activate(1, SYNCED);
	assert_int_equal(ask(1, ULOG_GET_SYNC_COUNT), REGIONS);
	peer_outdates(leg_mask_of(1));
	peer_sends(XR_DUE, 3);
	lone.has_read_error = true;
	assert_int_equal(ask_about(1, ULOG_IN_SYNC, 3), WAITS);
	assert_int_equal(external_fail_kept(lone.core, lone.now_ns, "log", &tables), 0);
	assert_int_equal(ask(1, ULOG_PRESUSPEND), 0);
	assert_int_equal(ask(1, ULOG_POSTSUSPEND), 0);
	assert_true(file_has_flag(LEGS_ARE_GIVEN_UP));
	hold(~0u); /* later steps store the file again */
	assert_int_equal(ask(1, ULOG_RESUME), WAITS);
	assert_false(file_has_flag(LEGS_ARE_GIVEN_UP));
}

/* Rule 24: the guess lasts until the kernel's worker begins its next pass. */
TEST(a_status_query_does_not_erase_a_guessed_read_from_the_file)
{
	lone_begin(NULL);
	view_is_restated(2);
	peer_joins(2);
	peer_sends(XR_DUE, 3);
	peer_sends(XR_LEAD, 0);
	node_sends(2, (struct external_record){.type = XR_ACK, .value = UINT32_MAX});
	activate(1, SYNCED);
	ask_about(1, ULOG_IS_REMOTE_RECOVERING, 0);
	/* A long time without an event would count as a stall, after which no request begins a pass. */
	for (unsigned i = 0; i < 100; i++) {
		pass_ms(200);
		post((struct event){.type = EVENT_TIMER});
	}
	lone.has_reads = true;
	assert_int_equal(ask_about(1, ULOG_IN_SYNC, 3), 0);
	assert_true(file_has_flag(LEGS_READ_IS_GUESSED));
	ask(1, ULOG_GET_SYNC_COUNT);
	ask(1, ULOG_STATUS_INFO);
	assert_true(file_has_flag(LEGS_READ_IS_GUESSED));
	ask(1, ULOG_GET_SYNC_COUNT);
	assert_false(file_has_flag(LEGS_READ_IS_GUESSED));
}
