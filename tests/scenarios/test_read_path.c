/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What the daemon does about the reads that bypass it (hazards S1 to S6). */
#include <errno.h>

#include "tests/scenarios/disk_incidents.h"
#include "daemon/core/timers.h"

#define DIVERTED_MS (DISRUPTION_NS / NS_PER_MS)

static uint64_t table_changes(struct small_cluster *cluster)
{
	return work_of(cluster).effects[EFFECT_TABLES];
}

/* --- the suspend of NAME:read --- */

static void waiting_write_is_deferred_once_the_next_table_is_loaded(void **state)
{
	struct small_cluster *cluster = cluster_active_on(1);

	(void)state;
	writes_wait(cluster, true);
	assert_false(ask(cluster, 1, ULOG_FLUSH, 5).given);
	helper_gets_stuck(cluster);
	reader_health_is(cluster, 1, "RR");
	pass_ms(cluster, 3000);
	assert_false(answer_of(cluster, 1).given);
	table_is_loaded(cluster, 1);
	assert_true(answer_of(cluster, 1).given);
	assert_int_equal(answer_of(cluster, 1).error, -EIO);
	cluster_free(cluster);
}

static void waiting_write_does_not_block_the_helper_of_a_previous_daemon(void **state)
{
	struct small_cluster *cluster = cluster_active_on(1);

	(void)state;
	node_kill_daemon(cluster, 1);
	helper_gets_stuck(cluster);
	node_start(cluster, 1, false);
	pass_ms(cluster, 100);
	writes(cluster, 1, 4);
	writes_wait(cluster, true);
	assert_false(ask(cluster, 1, ULOG_FLUSH, 40).given);
	pass_ms(cluster, 1100);
	assert_true(answer_of(cluster, 1).given);
	assert_int_equal(answer_of(cluster, 1).error, -EIO);
	cluster_free(cluster);
}

/* --- read errors --- */

static void reads_return_to_the_source_after_a_transient_error(void **state)
{
	struct small_cluster *cluster = cluster_active_on(1);
	uint64_t before = table_changes(cluster);

	(void)state;
	pass_ms(cluster, DIVERTED_MS);
	for (unsigned i = 0; i < 5; i++) {
		reader_health_is(cluster, 1, "RA");
		pass_ms(cluster, 1000);
	}
	assert_int_equal(table_changes(cluster), before + 1);
	pass_ms(cluster, DIVERTED_MS);
	assert_int_equal(table_changes(cluster), before + 2);
	assert_int_equal(work_of(cluster).effects[EFFECT_COPY], 0);
	cluster_free(cluster);
}

/* The disk has taken long to fail the retry. */
static void error_of_the_retry_is_repaired_during_a_reload(void **state)
{
	struct small_cluster *cluster = cluster_active_on(1);

	(void)state;
	pass_ms(cluster, DIVERTED_MS);
	(void)ask(cluster, 1, ULOG_IN_SYNC, 50);
	helper_gets_stuck(cluster);
	reader_health_is(cluster, 1, "RA");
	health_is(cluster, 1, "RA");
	health_is_unannounced(cluster, 1, "AA");
	stuck_helper_ends(cluster, 1, 0);
	pass_ms(cluster, 1000);
	assert_int_equal(work_of(cluster).effects[EFFECT_COPY], 1);
	cluster_free(cluster);
}

/* --- the limits of NAME --- */

static void top_device_is_reloaded_only_for_other_legs(void **state)
{
	struct small_cluster *cluster = cluster_active_on(1);

	(void)state;
	reader_health_is(cluster, 1, "RR");
	pass_ms(cluster, 100);
	assert_true(last_plan_of(cluster, 1).replace);
	assert_int_equal(last_plan_of(cluster, 1).restack_s, 0);
	fail_leg(cluster, 1);
	assert_int_equal(last_plan_of(cluster, 1).restack_s, 1);
	cluster_free(cluster);
}

/* Node 1 has reloaded its mirrors, and the reload of its top device does not end. */
static void restack_gets_stuck(struct small_cluster *cluster)
{
	restack_is_stuck(cluster, true);
	node_kill_daemon(cluster, 1);
	node_start(cluster, 1, false);
	pass_ms(cluster, 100);
}

static void top_device_gets_more_time_and_longer_pauses(void **state)
{
	struct small_cluster *cluster = cluster_active_on(1);

	(void)state;
	restack_gets_stuck(cluster);
	for (unsigned seconds = 1; seconds <= 8; seconds *= 2) {
		uint64_t before = table_changes(cluster);

		assert_int_equal(last_plan_of(cluster, 1).restack_s, seconds);
		assert_false(last_plan_of(cluster, 1).replace);
		stuck_helper_ends(cluster, 1, -EINTR);
		pass_ms(cluster, seconds * 4000 - 100);
		assert_int_equal(table_changes(cluster), before);
		pass_ms(cluster, 200);
	}
	cluster_free(cluster);
}

/* These writes are what the top device is waiting for. */
static void last_leg_returns_errors_while_the_top_device_is_stale(void **state)
{
	struct small_cluster *cluster = cluster_active_on(1);

	(void)state;
	fail_leg(cluster, 1);
	restack_gets_stuck(cluster);
	write_fails(cluster, 1, 0);
	stuck_helper_ends(cluster, 1, -EINTR);
	pass_ms(cluster, 1100);
	assert_true(last_plan_of(cluster, 1).fail_held);
	cluster_free(cluster);
}

static void leg_is_not_in_sync_while_the_top_device_is_stale(void **state)
{
	struct small_cluster *cluster = cluster_active_on(1);

	(void)state;
	fail_leg(cluster, 1);
	restack_is_stuck(cluster, true);
	begin_replacement(cluster, 1);
	stuck_helper_ends(cluster, 1, -EINTR);
	restack_is_stuck(cluster, false);
	pass_ms(cluster, 900);
	assert_int_equal(label_on_disk(cluster, 0).proposal.state, LEG_GOOD);
	assert_int_equal(label_on_disk(cluster, 0).legs[1].state, LEG_BUILDING);
	assert_false(last_plan_of(cluster, 1).legs[1].suspended);
	pass_ms(cluster, 2000);
	assert_both_legs_in_sync(cluster);
	cluster_free(cluster);
}

static void top_device_is_not_reloaded_while_failed_writes_are_held(void **state)
{
	struct small_cluster *cluster = cluster_active_on(1);
	uint64_t before;

	(void)state;
	fail_leg(cluster, 1);
	restack_is_stuck(cluster, true);
	begin_replacement(cluster, 1);
	pass_ms(cluster, 900);
	assert_int_equal(label_on_disk(cluster, 0).proposal.state, LEG_GOOD);
	writes_wait_from_superblock(cluster, 1); /* of the abort */
	health_is(cluster, 1, "DA");
	stuck_helper_ends(cluster, 1, -EINTR);
	restack_is_stuck(cluster, false);
	before = table_changes(cluster);
	pass_ms(cluster, 5000);
	assert_int_equal(table_changes(cluster), before);
	writes_wait(cluster, false);
	pass_ms(cluster, 60000);
	assert_both_legs_in_sync(cluster);
	cluster_free(cluster);
}

/* The second suspend waits for the writes that arrived during the first. */
static void top_device_is_reloaded_twice_for_a_joining_leg(void **state)
{
	struct small_cluster *cluster = cluster_active_on(1);

	(void)state;
	fail_leg(cluster, 1);
	restack_is_stuck(cluster, true);
	begin_replacement(cluster, 1);
	stuck_helper_ends(cluster, 1, 0);
	pass_ms(cluster, 500);
	assert_int_equal(last_plan_of(cluster, 1).restack_s, 1);
	assert_int_equal(label_on_disk(cluster, 0).legs[1].state, LEG_BUILDING);
	restack_is_stuck(cluster, false);
	stuck_helper_ends(cluster, 1, 0);
	pass_ms(cluster, 30000);
	assert_both_legs_in_sync(cluster);
	cluster_free(cluster);
}

/* --- inherited devices --- */

static void restarted_daemon_stops_reads_until_it_finds_its_disks(void **state)
{
	struct small_cluster *cluster = cluster_active_on(1);

	(void)state;
	node_kill_daemon(cluster, 1);
	for (unsigned leg = 0; leg < LEGS_MIN; leg++)
		leg_fails(cluster, leg, 1, true);
	node_start(cluster, 1, false);
	pass_ms(cluster, 100);
	assert_true(leg_is_suspended(cluster, 1, 0) && leg_is_suspended(cluster, 1, 1));
	for (unsigned leg = 0; leg < LEGS_MIN; leg++)
		leg_fails(cluster, leg, 1, false);
	pass_ms(cluster, 5000);
	assert_false(leg_is_suspended(cluster, 1, 0) || leg_is_suspended(cluster, 1, 1));
	writes(cluster, 1, 5);
	cluster_free(cluster);
}

static void restarted_daemon_stops_reads_from_a_rolled_back_disk(void **state)
{
	struct small_cluster *cluster = cluster_active_on(1);

	(void)state;
	fail_leg(cluster, 1);
	snapshot_take(cluster, 0);
	pass_ms(cluster, 2 * INTERVAL_MS);
	node_kill_daemon(cluster, 1);
	snapshot_restore(cluster, 0);
	node_start(cluster, 1, false);
	pass_ms(cluster, 100);
	assert_true(leg_is_suspended(cluster, 1, 0));
	pass_ms(cluster, 60000);
	assert_true(leg_is_suspended(cluster, 1, 0));
	cluster_free(cluster);
}

/* --- the in-sync hint (hazard K22) --- */

static void first_resume_waits_up_to_5_s_for_a_status_query(void **state)
{
	struct small_cluster *cluster = cluster_active_on(1);
	uint64_t replies;

	(void)state;
	helper_gets_stuck(cluster);
	reader_health_is(cluster, 1, "RR");
	pass_ms(cluster, 3000);
	table_is_loaded(cluster, 1);
	statuses_hang(cluster);
	replies = work_of(cluster).effects[EFFECT_REPLY];
	loaded_table_resumes(cluster, 1);
	pass_ms(cluster, 4900);
	assert_int_equal(work_of(cluster).effects[EFFECT_REPLY], replies + 2); /* the sync counts */
	pass_ms(cluster, 200);
	assert_int_equal(work_of(cluster).effects[EFFECT_REPLY], replies + 3);
	cluster_free(cluster);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(waiting_write_is_deferred_once_the_next_table_is_loaded),
	    cmocka_unit_test(waiting_write_does_not_block_the_helper_of_a_previous_daemon),
	    cmocka_unit_test(reads_return_to_the_source_after_a_transient_error),
	    cmocka_unit_test(error_of_the_retry_is_repaired_during_a_reload),
	    cmocka_unit_test(top_device_is_reloaded_only_for_other_legs),
	    cmocka_unit_test(top_device_gets_more_time_and_longer_pauses),
	    cmocka_unit_test(last_leg_returns_errors_while_the_top_device_is_stale),
	    cmocka_unit_test(leg_is_not_in_sync_while_the_top_device_is_stale),
	    cmocka_unit_test(top_device_is_not_reloaded_while_failed_writes_are_held),
	    cmocka_unit_test(top_device_is_reloaded_twice_for_a_joining_leg),
	    cmocka_unit_test(restarted_daemon_stops_reads_until_it_finds_its_disks),
	    cmocka_unit_test(restarted_daemon_stops_reads_from_a_rolled_back_disk),
	    cmocka_unit_test(first_resume_waits_up_to_5_s_for_a_status_query),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
