/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What the core for external tables tells other nodes, what it believes of them, and for which it waits. */
#include "tests/unit/lone_core.h"

GROUP_TEARDOWN(lone_end);

static const uint8_t future_frame[] = {EXTERNAL_FRAME_VERSION + 1, XR_COMPLETE};

/* Its kernel may have tables of which it knows nothing yet. */
TEST(before_its_start_a_daemon_states_nothing_and_keeps_the_lock)
{
	lone_create(NULL);
	view_begins(2, true);
	post((struct event){.type = EVENT_EXIT});
	assert_int_equal(lone.effects[EFFECT_SEND], 0);
	assert_int_equal(lone.effects[EFFECT_FENCE_RELEASE], 0);
}

TEST(only_a_daemon_without_tables_announces_its_exit)
{
	for (int tables = 0; tables <= 1; tables++) {
		lone_begin(NULL);
		if (tables > 0)
			activate(1, SYNCED);
		hold(FRAMES);
		view_begins(2, true);
		nodes_are_listed(3);
		post((struct event){.type = EVENT_EXIT});
		assert_int_equal(lone.sent[XR_EXIT], tables == 0);
		assert_int_equal(lone.effects[EFFECT_FENCE_UNWATCH], tables);
	}
}

TEST(late_and_stray_events_change_nothing)
{
	lone_begin(NULL);
	load(1, SYNCED);
	hold(LOCKS);
	ask(1, ULOG_RESUME);
	ask(1, ULOG_DTR);
	hold(0);
	post((struct event){.type = EVENT_NODE_DEAD, .node_dead = {.node = 2, .boot = 1}});
	peer_sends(XR_COMPLETE, 0);
	deliver(2, future_frame, sizeof(future_frame));
	activate(2, SYNCED);
	assert_int_equal(lone.effects[EFFECT_FENCE_HOLD], 2);
	view_begins(0, true);
	node_sends(1, (struct external_record){.type = XR_COMPLETE});
	assert_false(node_status()->quorate);
	assert_int_equal(table_status(2)->wait, EXTERNAL_WAIT_COROSYNC);
}

static void peer_sends_a_truncated_record(void)
{
	struct external_record record = {.type = XR_EXTENSION};
	struct bytes_writer records, payload;

	bytes_writer_init(&payload);
	bytes_write_u8(&payload, 1);
	bytes_writer_init(&records);
	extension_write_record(&records, XR_STANDING, &payload);
	record.extension.records = records.bytes;
	record.extension.records_bytes = (uint16_t)records.size;
	node_sends(2, record);
	bytes_writer_fini(&records);
	bytes_writer_fini(&payload);
}

TEST(an_unreadable_restatement_blocks_the_view_and_ends_tenure)
{
	for (int is_newer = 0; is_newer <= 1; is_newer++) {
		lone_begin(NULL);
		activate(1, SYNCED);
		view_begins(2, true);
		if (is_newer)
			deliver(2, future_frame, sizeof(future_frame));
		else
			peer_sends_a_truncated_record();
		assert_non_null(strstr(lone.last_error, is_newer ? "upgrade" : "malformed"));
		assert_int_equal(lone.sent[XR_COMPLETE], 2);
		view_is_restated(2);
		assert_int_equal(table_status(1)->wait, EXTERNAL_WAIT_CHECKPOINT);
		assert_int_equal(table_status(1)->wait_node, 2);
		view_begins(1, true);
		assert_int_equal(table_status(1)->wait, EXTERNAL_WAIT_FENCING);
	}
}

static void peer_states(uint64_t features)
{
	const uint8_t stated[] = {XR_STATED, 0, 1, 0, 0};

	node_sends(2, (struct external_record){.type = XR_EXTENSION,
					       .extension = {.features.compatible = features,
							     .records = stated,
							     .records_bytes = sizeof(stated)}});
}

/* Releases 0.3 and 0.4 send no STATED record, and 0.5 to 0.7 lack a flag. */
TEST(a_daemon_older_than_0_8_blocks_its_view)
{
	const uint64_t features[] = {0, FEATURES_REQUIRED & ~FEATURE_SETTING(SETTING_ONE_WRITER),
				     FEATURES_REQUIRED};

	for (size_t i = 0; i < 3; i++) {
		bool is_refused = features[i] != FEATURES_REQUIRED;

		lone_begin(NULL);
		activate(1, SYNCED);
		view_begins(2, true);
		if (features[i] != 0)
			peer_states(features[i]);
		node_sends(2, (struct external_record){.type = XR_COMPLETE});
		assert_int_equal(strstr(lone.last_error, "node 2 is older than 0.8") != NULL, is_refused);
		assert_int_equal(table_status(1)->wait == EXTERNAL_WAIT_CHECKPOINT, is_refused);
		assert_int_equal(lone.sent[XR_COMPLETE], 2);
	}
}

/* Rule 15: the frame may have had marks. */
TEST(a_view_with_an_unreadable_frame_is_not_recalled)
{
	for (int rejects = 0; rejects <= 1; rejects++) {
		lone_begin(NULL);
		activate(1, SYNCED);
		view_is_restated(2);
		if (rejects)
			deliver(2, future_frame, sizeof(future_frame));
		view_begins(1, true);
		assert_int_equal(ask(1, ULOG_GET_SYNC_COUNT), rejects ? 0 : REGIONS);
	}
}

TEST(a_restated_clearance_counts_only_without_better_knowledge)
{
	static const struct row {
		enum fencing fencing;
		bool was_seen;
		enum external_record_type verdict;
		bool is_awaited;
	} rows[] = {
	    {FENCING_NONE, false, XR_CLEARED, false},	 {FENCING_NONE, true, XR_CLEARED, true},
	    {FENCING_DLM, false, XR_CLEARED, true},	 {FENCING_DLM, true, XR_CONFIRM, false},
	    {FENCING_ASSUME, false, XR_SUSPECTED, true},
	};

	for (const struct row *row = rows; row < END_OF(rows); row++) {
		lone_begin(&(struct external_config){.fencing = row->fencing});
		activate(1, SYNCED);
		nodes_are_listed(3);
		if (row->was_seen)
			view_is_restated(3);
		view_is_restated(2);
		node_sends(2, (struct external_record){.type = row->verdict, .value = 3});
		assert_int_equal(node_status()->awaited_count, row->is_awaited);
	}
}

TEST(only_a_node_that_was_seen_is_restated_and_awaited_with_assume)
{
	lone_begin(&(struct external_config){.fencing = FENCING_ASSUME});
	nodes_are_listed(4);
	activate(1, SYNCED);
	view_is_restated(3);
	view_is_restated(2);
	assert_int_equal(node_status()->awaited_count, 1);
	assert_int_equal(lone.sent[XR_SUSPECTED], 1);
}

TEST(the_status_has_one_entry_for_the_members_of_a_node)
{
	lone_begin(NULL);
	activate(1, SYNCED);
	activate(2, SYNCED);
	assert_int_equal(node_status()->logs->member_count, 1);
	assert_int_equal(node_status()->logs->members->tables, 2);
}

TEST(reports_about_a_node_in_the_view_are_ignored)
{
	lone_begin(&(struct external_config){.fencing = FENCING_NONE});
	activate(1, SYNCED);
	view_is_restated(3);
	node_sends(2, (struct external_record){.type = XR_CONFIRM, .value = 3});
	node_sends(2, (struct external_record){.type = XR_OFFERED,
					       .value = 3,
					       .modes = fencing_bit(FENCING_DLM)});
	view_is_restated(2);
	assert_int_equal(node_status()->awaited_count, 1);
	assert_int_equal(node_status()->awaited_modes[0], fencing_bit(FENCING_NONE));
}

TEST(unseen_nodes_are_awaited_while_they_are_listed)
{
	lone_begin(NULL);
	activate(1, SYNCED);
	nodes_are_listed(EXTERNAL_NODES_MAX + 2);
	assert_int_equal(node_status()->awaited_count, EXTERNAL_NODES_MAX);
	nodes_are_listed(2);
	assert_int_equal(node_status()->awaited_count, 1);
}

TEST(an_absent_node_with_another_fencing_mode_is_awaited_only_for_a_table)
{
	lone_begin(NULL);
	view_begins(2, true);
	node_sends(2, (struct external_record){.type = XR_STATED, .modes = fencing_bit(FENCING_NONE)});
	view_begins(1, true);
	assert_int_equal(node_status()->awaited_count, 0);
	load(1, SYNCED);
	assert_int_equal(ask(1, ULOG_RESUME), WAITS);
	assert_int_equal(table_status(1)->wait, EXTERNAL_WAIT_MODE);
	assert_int_equal(node_status()->awaited_count, 1);
}

TEST(a_confirmed_death_outlasts_the_view_unless_dlm_can_be_asked)
{
	static const struct row {
		enum fencing fencing;
		unsigned awaited, probes;
	} rows[] = {{FENCING_NONE, 0, 0}, {FENCING_ASSUME, 0, 0}, {FENCING_DLM, 1, 1}};

	for (const struct row *row = rows; row < END_OF(rows); row++) {
		lone_begin(&(struct external_config){.fencing = row->fencing});
		nodes_are_listed(3);
		view_is_restated(3);
		view_begins(1, true);
		load(1, SYNCED);
		assert_int_equal(external_confirm_dead(lone.core, lone.now_ns, 3), 0);
		pass_ms(0);
		view_is_restated(2);
		assert_int_equal(ask(1, ULOG_RESUME), row->awaited > 0 ? WAITS : 0);
		assert_int_equal(lone.effects[EFFECT_FENCE_WATCH], row->probes);
	}
}

TEST(confirm_dead_needs_a_table_on_any_node_that_waits)
{
	lone_begin(NULL);
	nodes_are_listed(4);
	view_is_restated(2);
	assert_int_equal(external_confirm_dead(lone.core, lone.now_ns, 3), -ENOENT);
	peer_joins(2);
	assert_int_equal(external_confirm_dead(lone.core, lone.now_ns, 3), 0);
	pass_ms(0);
	assert_int_equal(external_confirm_dead(lone.core, lone.now_ns, 3), -ENOENT);
	peer_sends(XR_LEAD, 0);
	peer_sends(XR_LEAVE, 0);
	assert_int_equal(external_confirm_dead(lone.core, lone.now_ns, 4), -ENOENT);
}

TEST(a_join_is_repeated_if_a_view_or_another_geometry_overtakes_it)
{
	lone_begin(NULL);
	load(1, SYNCED);
	hold(FRAMES);
	ask(1, ULOG_RESUME);
	view_begins(2, true);
	hold(0);
	peer_sends(XR_STATED, 0);
	hold(FRAMES);
	peer_sends(XR_COMPLETE, 0);
	peer_joins(3);
	hold(0);
	assert_int_equal(table_status(1)->wait, EXTERNAL_WAIT_ACTIVATION);
	peer_sends(XR_LEAVE, 0);
	assert_int_equal(last_reply(), 0);
	assert_int_equal(lone.sent[XR_JOIN], 3);
}

/* The table's JOIN is on its way when that of another mirror with the same UUID overtakes it. */
TEST(the_later_of_two_conflicting_tables_that_join_together_is_refused)
{
	struct external_record legs = {.type = XR_LEGS};

	lone_begin(NULL);
	view_is_restated(2);
	for (unsigned leg = 0; leg < 2; leg++) {
		lone.devices[leg].identity = device_identity(IDENTITY_WWID, leg == 0 ? "a" : "b", 0);
		legs.report.identities.legs[leg] = device_identity(IDENTITY_WWID, leg == 0 ? "c" : "d", 0);
	}
	load(1, SYNCED);
	hold(FRAMES);
	ask(1, ULOG_RESUME);
	assert_string_equal(table_status(1)->membership, "joining");
	peer_joins(2);
	node_sends(2, legs);
	peer_sends(XR_LEAD, 0);
	node_sends(2, (struct external_record){.type = XR_ACK, .value = UINT32_MAX});
	hold(0);
	assert_int_equal(table_status(1)->refusal, REFUSAL_UUID_IN_USE);
}

TEST(a_large_restatement_is_split_into_frames)
{
	lone_begin(&(struct external_config){.frame_bytes = 64, .widening_misses = 1000});
	activate(1, "131072 clustered-core 8 nosync");
	for (region_t i = 0; i < 80; i++)
		ask_about(1, ULOG_MARK_REGION, 200 * i);
	view_is_restated(2);
	assert_int_equal(node_status()->logs->members->marked_regions, 80);
	assert_in_range(lone.largest_frame_bytes, 64, 128);
}
