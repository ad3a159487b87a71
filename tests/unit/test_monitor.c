/* SPDX-License-Identifier: GPL-2.0-or-later */
/* From a snapshot of the core for external tables to the output of status, check, events and metrics. */
#include "tests/unit/runner.h"

#include <stdio.h>

#include "daemon/status/external_diagnosis.h"
#include "tests/unit/monitored_node.h"

TEST_SETUP(node_set_up);
TEST_TEARDOWN(node_tear_down);

#define NODE_LINE "node 1, quorate; daemons run on nodes 1 2\n"

static void set_wait(struct external_table_status *table, enum external_wait wait, unsigned ms)
{
	table->wait = wait;
	table->wait_node = 3;
	table->wait_ns = ms * UINT64_C(1000000);
	table->waiting_requests = ms > 0;
}

static void set_due(struct monitored_node *node, uint64_t unsynced, uint64_t repair)
{
	node->log.unsynced_regions = unsynced;
	node->log.repair_regions = repair;
	node->log.synced_regions = node->log.regions - unsynced - repair;
}

TEST(healthy_log_is_one_row)
{
	struct monitored_node *node = *state;

	assert_string_equal(node_text(node),
			    NODE_LINE "\n"
				      "EXTERNAL  STATE  SIZE   IN SYNC  LOG    LEADER  ACTIVE ON  UUID\n"
				      "m         good   1 GiB  100 %    253:4  2       1 2        m-log\n"
				      "  legs: 0 /dev/sda, 1 /dev/sdb\n");
	assert_string_equal(node_check(node, NULL), "OK: active mirrors: 0, external logs: 1\n");
}

TEST(log_of_other_nodes_is_not_shown)
{
	struct monitored_node *node = *state;

	node->log.table_count = 0;
	assert_string_equal(node_text(node),
			    NODE_LINE "no mirror is active on this node. Next: mirrorlogctl scan\n");
	assert_string_equal(node_check(node, NULL), "OK: active mirrors: 0\n");
	assert_string_equal(node_member(node, "/logs"), "[]");
}

TEST(every_long_wait_is_critical_and_has_a_next_step)
{
	struct monitored_node *node = *state;

	for (enum external_wait wait = EXTERNAL_WAIT_NONE + 1; wait < EXTERNAL_WAITS_END; wait++) {
		char line[64];

		set_wait(&node->tables[0], wait, 10000);
		(void)snprintf(line, sizeof(line), "\n  %s since 12:00: ", diagnosis_wait_name(wait));
		assert_contains(node_text(node), line);
		assert_contains(node->printed, "\n  Next: ");
		assert_contains(node->printed, "\n  I/O of this node has waited for 10 s\n");
		assert_contains(node_check(node, NULL), "CRITICAL: m failed, I/O has waited for 10 s: ");
	}
}

TEST(wait_in_the_kernel_is_critical_and_names_the_leg)
{
	struct monitored_node *node = *state;
	struct external_table_status *table = &node->tables[0];

	table->leg_count = 2;
	table->io_wait_ns = 12 * CORE_NS_PER_S;
	assert_contains(node_check(node, NULL), "CRITICAL: m failed, I/O has waited for 12 s");
	assert_string_equal(node_member(node, "/logs/0/reason"), "\"stalled\"");
	table->legs[1].wait_ns = table->io_wait_ns;
	assert_contains(node_check(node, NULL), "leg 1 (/dev/sdb) has not answered for 12 s");
	assert_contains(node_metrics(node),
			"\nmirrorlogd_log_leg_wait_seconds{uuid=\"m-log\",leg=\"1\"} 12.000\n");
}

TEST(every_failure_is_critical_and_has_a_next_step)
{
	struct monitored_node *node = *state;

	for (unsigned failure = 1; failure <= EXTERNAL_FAILED_UNCOPIED; failure <<= 1) {
		node->tables[0].failures = failure;
		assert_contains(node_text(node), "m         FAILED");
		assert_contains(node->printed, diagnosis_failure_name(failure));
		assert_contains(node->printed, failure == EXTERNAL_FAILED_BY_COMMAND
						   ? "dmsetup suspend --nolockfs m."
						   : "dmsetup load m --table");
		assert_contains(node_check(node, "m"), "CRITICAL: m failed: ");
		assert_contains(node_metrics(node), "\nmirrorlogd_log_failed{uuid=\"m-log\"} 1\n");
	}
	node->tables[0].wait = EXTERNAL_WAIT_FENCING;
	assert_string_equal(node_member(node, "/logs/0/reason"), "\"fencing\"");
	assert_contains(node_check(node, "m"), "CRITICAL: m failed: ");
	node->tables[0].wait = EXTERNAL_WAIT_NONE;
	node->tables[0].failures = EXTERNAL_FAILED_LEG | EXTERNAL_FAILED_STATE_LOST;
	assert_string_equal(node_member(node, "/logs/0/reason"), "\"leg-failed\"");
	assert_string_equal(node_member(node, "/logs/0/tables/0/failures"),
			    "[\"leg-failed\",\"state-lost\"]");
}

TEST(failed_log_device_is_critical_before_any_write)
{
	struct monitored_node *node = *state;

	node->log.device_failed = true;
	assert_contains(node_text(node), "  253:4 FAILED  ");
	assert_contains(node_check(node, NULL), "CRITICAL: m failed: the log device failed");
	assert_contains(node_metrics(node), "\nmirrorlogd_log_device_dead{uuid=\"m-log\"} 1\n");
}

TEST(failure_on_another_node_is_a_warning)
{
	struct monitored_node *node = *state;

	node->members[1].failed = true;
	assert_contains(node_check(node, NULL), "WARNING: m degraded: the table on node 2 has failed");
	assert_contains(node->printed, "while it is the leader. Next: on node 2: mirrorlogctl status\n");
}

TEST(advice_for_an_absent_node_follows_the_fencing_mode)
{
	struct monitored_node *node = *state;

	set_wait(&node->tables[0], EXTERNAL_WAIT_FENCING, 0);
	assert_contains(node_check(node, NULL), "WARNING: m good: node 3 is absent");
	assert_contains(node->printed, "dlm_tool status\n");
	node->fencing = FENCING_NONE;
	assert_contains(node_text(node), "mirrorlogctl confirm-dead 3\n");
	node->fencing = FENCING_ASSUME;
	assert_contains(node_text(node), "Next: on node 3: systemctl start mirrorlogd");
	assert_string_equal(node_member(node, "/logs/0/waits_for_node"), "3");
}

TEST(replaced_table_does_not_hide_a_waiting_resume)
{
	struct monitored_node *node = *state;

	node->tables[0].state = "suspended";
	node->tables[0].membership = "idle";
	node->tables[0].failures = EXTERNAL_FAILED_LEG;
	node->log.table_count = 2;
	assert_string_equal(node_member(node, "/logs/0/state"), "\"failed\"");
	node->tables[1].state = "resumed";
	node->tables[1].membership = "joining";
	set_wait(&node->tables[1], EXTERNAL_WAIT_ACTIVATION, 1);
	assert_contains(node_text(node), "waits until all nodes have suspended the mirror");
	assert_contains(node->printed, "on every other node: dmsetup suspend --noflush --nolockfs m.");
	assert_contains(node->printed, "if this table is wrong: mirrorlogctl fail-kept m.");
	assert_contains(node->printed,
			"  table 1 of m: suspended, idle, FAILED\n  table 2: resumed, joining\n");
}

TEST(short_waits_under_load_are_not_reported)
{
	static const enum external_wait waits[] = {EXTERNAL_WAIT_LEADER, EXTERNAL_WAIT_COPY,
						   EXTERNAL_WAIT_COROSYNC, EXTERNAL_WAIT_RESYNC};
	struct monitored_node *node = *state;

	assert_contains(node_events(node), "\"event\":\"state\",\"log\":{\"uuid\":\"m-log\"");
	for (unsigned i = 0; i < 40; i++) {
		set_wait(&node->tables[0], waits[i / 10], i % 2 * 4999);
		node->tables[0].held_regions = node->members[0].marked_regions = node->log.digest = i;
		assert_string_equal(node_events(node), "");
		(void)node_check(node, "m");
		assert_int_equal(node->health, HEALTH_OK);
	}
	assert_string_equal(node->logged, "");
}

TEST(events_follow_a_log_until_it_is_gone)
{
	struct monitored_node *node = *state;

	assert_null(strstr(node_events(node), "\"logs\""));
	node->log.leader = 1;
	assert_contains(node_events(node), "\"event\":\"change\",\"log\":");
	node->external.log_count = 0;
	assert_contains(node_events(node), "\"event\":\"log-gone\",\"uuid\":\"m-log\"}\n");
	assert_string_equal(node_events(node), "");
}

TEST(lasting_problem_is_logged_once_and_so_is_its_end)
{
	struct monitored_node *node = *state;

	node->external.connected = false;
	set_wait(&node->tables[0], EXTERNAL_WAIT_COROSYNC, 0);
	for (unsigned i = 0; i < 20; i++) {
		(void)node_look(node);
		assert_int_equal(node->logged[0] != '\0', i >= 5);
	}
	assert_contains(node->summary, "m: this node is not connected");
	set_wait(&node->tables[0], EXTERNAL_WAIT_NONE, 0);
	(void)node_look(node);
	assert_string_equal(
	    node->logged,
	    "m: corosync: this node is not connected to corosync. Resumes and writes to unmarked "
	    "regions wait. Next: systemctl status corosync\nm: corosync: solved after 20 s\n");
	assert_string_equal(node->summary, "");
}

TEST(resync_shows_progress_and_is_healthy)
{
	struct monitored_node *node = *state;

	for (unsigned left = 2048; left > 1024; left -= 32) {
		set_due(node, left, 0);
		(void)node_look(node);
	}
	set_due(node, 1024, 0);
	assert_contains(node_text(node), "copying  1 GiB  50 %, 16 MiB/s, 33 s left");
	assert_string_equal(node_check(node, "m-log"), "OK: active mirrors: 0, external logs: 1\n");
	set_due(node, 0, 1);
	assert_string_equal(node_member(node, "/logs/0/synced_percent"), "99.95");
}

TEST(pause_is_a_warning_only_where_it_stops_repair)
{
	struct monitored_node *node = *state;

	set_due(node, 0, 7);
	node->external.repair_paused = true;
	assert_contains(node_check(node, NULL), "OK");
	node->log.leader = 1;
	assert_contains(node_check(node, NULL), "WARNING: m copying: repair is paused");
}

TEST(check_needs_a_named_table_to_be_resumed)
{
	struct monitored_node *node = *state;

	assert_contains(node_check(node, "other"), "CRITICAL: other is not active");
	node->tables[0].membership = "idle";
	assert_contains(node_check(node, NULL), "OK");
	assert_contains(node_check(node, "m-log"), "CRITICAL: the external table m is not resumed");
	assert_int_equal(node->health, HEALTH_CRITICAL);
}

TEST(names_and_uuids_are_escaped)
{
	struct monitored_node *node = *state;

	(void)snprintf(node->log.uuid, sizeof(node->log.uuid), "a\"\\\n\xff");
	(void)snprintf(node->tables[0].name, sizeof(node->tables[0].name), "it's;\x1b%%s");
	node->tables[0].failures = EXTERNAL_FAILED_LEG;
	assert_contains(node_text(node), "\nit's;\\x1b%s  FAILED");
	assert_contains(node->printed, "  a\"\\\\x0a\\xff\n");
	assert_contains(node->printed, "dmsetup load 'it'\\''s;\\x1b%s' --table");
	assert_contains(node_metrics(node),
			"_log_info{uuid=\"a\\\"\\\\\\\\x0a\\\\xff\",name=\"it's;\\\\x1b%s\"} 1\n");
	assert_contains(node_check(node, node->log.uuid), " failed: ");
	assert_contains(node_check(node, "it's;\\x1b%s"), " failed: ");
}

TEST(longest_name_does_not_cut_the_advice)
{
	struct monitored_node *node = *state;

	node->tables[0].failures = EXTERNAL_FAILED_STATE_LOST;
	for (const char *byte = "'\xff"; *byte != '\0'; byte++) {
		memset(node->tables[0].name, *byte, sizeof(node->tables[0].name) - 1);
		assert_contains(node_text(node), "lacks sync and nosync\n");
	}
}

TEST(node_with_a_high_id_is_connected)
{
	struct monitored_node *node = *state;

	node->managed.node = node->external.members[2] = 1000;
	node->external.member_count = 3;
	node->managed.connected = false;
	status_explain(&node->managed.trouble, REASON_COROSYNC, "not connected");
	assert_contains(node_text(node), "node 1000, quorate; daemons run on nodes 1 2 1000\n\n");
	node->external.quorate = false;
	assert_contains(node_check(node, NULL), "WARNING: too few nodes");
	assert_contains(node->printed, "Next: corosync-quorumtool -s");
}

TEST(high_id_is_explained_where_no_external_table_is_loaded)
{
	struct monitored_node *node = *state;

	node->managed.node = 1000;
	node->managed.connected = false;
	node->log.table_count = 0;
	status_explain(&node->managed.trouble, REASON_COROSYNC, "not connected");
	assert_contains(node_text(node), "this node cannot use managed mirrors: its ID is above 32");
	assert_contains(node->printed, "Next: give each node a nodeid from 1 to 16 in corosync.conf");
	assert_null(strstr(node->printed, "not connected"));
}

TEST(node_without_quorum_says_that_external_writes_wait)
{
	struct monitored_node *node = *state;

	status_explain(&node->managed.trouble, REASON_QUORUM, "writes go on");
	node->log.table_count = 0;
	assert_string_equal(node_member(node, "/text"), "\"writes go on\"");
	node->log.table_count = 1;
	assert_contains(node_member(node, "/text"), "those to external tables wait");
}

TEST(active_nodes_are_sorted)
{
	struct monitored_node *node = *state;

	node->members[0].node = UINT32_MAX;
	assert_string_equal(node_member(node, "/logs/0/active_nodes"), "[2,4294967295]");
}

TEST(failed_leg_is_logged_at_once_and_solved_after_the_resync)
{
	struct monitored_node *node = *state;

	node->tables[0].failures = EXTERNAL_FAILED_LEG;
	(void)node_look(node);
	assert_contains(node->logged, "m: leg-failed: a write, copy or flush failed on a leg");
	node->tables[0].failures = 0;
	set_due(node, 100, 0);
	(void)node_look(node);
	assert_null(strstr(node->logged, "solved"));
	set_due(node, 0, 0);
	(void)node_look(node);
	assert_contains(node->logged, "m: leg-failed: solved after 2 s\n");
}
