/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The table helper or the daemon is killed while the devices change. */
#include <errno.h>

#include "tests/scenarios/more_legs.h"
#include "tests/unit/runner.h"

TEST(open_devices_of_a_killed_helper_take_part_in_leg_changes)
{
	struct small_cluster *cluster = cluster_active_on(1);

	helper_gets_stuck(cluster);
	command_begins(cluster, 2, &ACTIVATION);
	pass_ms(cluster, 3000);
	mirror_is_open(cluster, 2, true);
	stuck_helper_ends(cluster, 2, -EIO);
	assert_int_equal(command_ends(cluster, 2, NULL), -EIO);
	pass_ms(cluster, 3000);
	failure_awaits_votes(cluster, leg_bit(1));
	assert_true(leg_is_suspended(cluster, 2, 1));
	votes_resume(cluster);
	await_legs(cluster, "go");
	writes_byte(cluster, 2, 5, 0xab);
}

TEST(reload_is_finished_without_the_group)
{
	struct small_cluster *cluster = cluster_active_on(3);

	node_kill_daemon(cluster, 1);
	reload_is_interrupted(cluster, 1);
	node_kill_daemon(cluster, 2);
	node_kill_daemon(cluster, 3);
	group_stalls(cluster);
	node_start(cluster, 1, false);
	pass_ms(cluster, 1000);
	assert_false(last_plan_of(cluster, 1).suspended);
	writes(cluster, 1, 5);
}

TEST(reload_is_finished_without_a_disk)
{
	struct small_cluster *cluster = cluster_active_on(1);

	node_kill_daemon(cluster, 1);
	reload_is_interrupted(cluster, 1);
	leg_fails(cluster, 0, 1, true);
	node_start(cluster, 1, false);
	await_legs(cluster, "og");
	writes(cluster, 1, 5);
}

TEST(stop_is_not_taken_for_a_reload)
{
	struct small_cluster *cluster = cluster_active_on(2);
	uint64_t incarnation = header_on_disk(cluster, 0, 2).life;

	failure_awaits_votes(cluster, leg_bit(1));
	leg_fails(cluster, 0, 2, true);
	pass_ms(cluster, 15000);
	assert_int_equal(role_of(cluster, 2), MEMBER_STOPPED);
	assert_true(last_plan_of(cluster, 2).suspended);
	votes_resume(cluster);
	await_legs(cluster, "go");
	node_kill_daemon(cluster, 2);
	leg_fails(cluster, 0, 2, false);
	node_start(cluster, 2, false);
	pass_ms(cluster, 5000);
	assert_int_not_equal(header_on_disk(cluster, 0, 2).life, incarnation);
}

TEST(repeated_activation_outlasts_a_failed_reload)
{
	struct small_cluster *cluster = cluster_active_on(1);

	node_kill_daemon(cluster, 1);
	helper_gets_stuck(cluster);
	searches_wait(cluster, true);
	node_start(cluster, 1, false);
	command_begins(cluster, 1, &ACTIVATION);
	searches_wait(cluster, false);
	stuck_helper_ends(cluster, 1, -EIO);
	assert_int_equal(command_ends(cluster, 1, NULL), 0);
	writes(cluster, 1, 5);
}

/* Node 2 has voted in an earlier round. Its new daemon must reload the top device before it votes again. */
TEST(leg_without_its_disk_is_not_resumed_for_a_promotion)
{
	struct small_cluster *cluster = cluster_active_on(3);

	fail_leg(cluster, 1);
	copies_wait(cluster, true);
	begin_replacement(cluster, 1);
	pass_ms(cluster, 1000);
	tables_of_node_wait(cluster, 3);
	copies_wait(cluster, false);
	for (unsigned i = 0; i < 100 && !leg_is_suspended(cluster, 2, 1); i++)
		pass_ms(cluster, 50);
	assert_int_equal(header_on_disk(cluster, 0, 2).vote, newest_label(cluster).generation);
	node_kill_daemon(cluster, 2);
	leg_fails(cluster, 1, 2, true);
	node_kill_daemon(cluster, 1);
	node_start(cluster, 1, false);
	pass_ms(cluster, 100);
	node_start(cluster, 2, false);
	pass_ms(cluster, 5000);
	assert_true(leg_is_suspended(cluster, 2, 1));
	tables_wait(cluster, false);
	await_legs(cluster, "go");
	writes_byte(cluster, 2, 5, 0xab);
}

/* The helper of node 1 fails. Returns the pause before the next helper, which gets stuck. */
static unsigned pause_after_failure_ms(struct small_cluster *cluster)
{
	uint64_t plans = work_of(cluster).effects[EFFECT_TABLES];
	unsigned pause_ms = 0;

	stuck_helper_ends(cluster, 1, -EIO);
	helper_gets_stuck(cluster);
	for (; work_of(cluster).effects[EFFECT_TABLES] == plans; pause_ms += 10) {
		assert_in_range(pause_ms, 0, 5000);
		pass_ms(cluster, 10);
	}
	return pause_ms;
}

/* Until the reload, the kernel fails all writes to the regions that have had an error (hazard K7). */
TEST(failed_reload_for_an_outage_is_repeated_at_once)
{
	struct small_cluster *cluster = cluster_active_on(1);
	luid_t table = table_of(cluster, 1);

	helper_gets_stuck(cluster);
	health_is(cluster, 1, "DD");
	assert_true(last_plan_of(cluster, 1).fail_held);
	stuck_helper_ends(cluster, 1, -EIO);
	assert_int_equal(table_of(cluster, 1), table);
	pass_ms(cluster, 100);
	assert_int_not_equal(table_of(cluster, 1), table);
	writes(cluster, 1, 5);
}

TEST(outage_after_another_failed_reload_does_not_wait_for_its_pause)
{
	struct small_cluster *cluster = cluster_active_on(1);
	luid_t table = table_of(cluster, 1);

	helper_gets_stuck(cluster);
	health_is(cluster, 1, "RR");
	pass_ms(cluster, 1000);
	assert_true(last_plan_of(cluster, 1).replace);
	assert_false(last_plan_of(cluster, 1).fail_held);
	stuck_helper_ends(cluster, 1, -EIO);
	health_is(cluster, 1, "DD");
	assert_int_equal(table_of(cluster, 1), table);
	pass_ms(cluster, 100);
	assert_int_not_equal(table_of(cluster, 1), table);
}

/* The second reload repeats the held writes, and they fail again. NAME could not drain them (hazard S4). */
TEST(top_device_is_not_reloaded_before_the_status_of_the_new_table_is_known)
{
	struct small_cluster *cluster = cluster_active_on(1);
	luid_t table = table_of(cluster, 1);

	restack_is_stuck(cluster, true);
	helper_gets_stuck(cluster);
	health_is(cluster, 1, "DD");
	(void)pause_after_failure_ms(cluster);
	assert_true(last_plan_of(cluster, 1).replace);
	assert_false(last_plan_of(cluster, 1).fail_held);
	stuck_helper_ends(cluster, 1, 0);
	assert_int_equal(last_plan_of(cluster, 1).restack_s, 0);
	pass_ms(cluster, 100);
	assert_int_not_equal(table_of(cluster, 1), table);
	assert_int_not_equal(last_plan_of(cluster, 1).restack_s, 0);
}

TEST(pause_after_failed_plans_doubles_and_is_short_again_after_a_success)
{
	static const unsigned PAUSES_MS[] = {20, 40, 80, 160, 320, 640, 1000, 1000};
	struct small_cluster *cluster = cluster_active_on(1);

	for (unsigned outage = 0; outage < 2; outage++) {
		helper_gets_stuck(cluster);
		health_is(cluster, 1, "DD");
		for (size_t i = 0; i < sizeof(PAUSES_MS) / sizeof(PAUSES_MS[0]); i++)
			assert_int_equal(pause_after_failure_ms(cluster), PAUSES_MS[i]);
		stuck_helper_ends(cluster, 1, -EIO);
		pass_ms(cluster, 2000);
		writes(cluster, 1, 5);
	}
}
