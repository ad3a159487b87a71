/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Several faults meet within one activation or leg change. */
#include <errno.h>

#include "protocol/disk/selection.h"
#include "tests/scenarios/more_legs.h"
#include "tests/unit/runner.h"

/* The devices are open, so they stay. The node then finds disk 1 again, and loses it before the heartbeat check. */
TEST(a_failed_activation_votes_to_fail_an_unchecked_disk)
{
	struct small_cluster *cluster = cluster_active_on(1);

	deactivate(cluster, 1);
	helper_gets_stuck(cluster);
	command_begins(cluster, 1, &ACTIVATION);
	pass_ms(cluster, 3000);
	mirror_is_open(cluster, 1, true);
	leg_fails(cluster, 1, 1, true);
	pass_ms(cluster, 2 * INTERVAL_MS);
	assert_failure_proposed(cluster, leg_bit(1));

	leg_fails(cluster, 1, 1, false);
	reads_wait(cluster, 1, true);
	stuck_helper_ends(cluster, 1, -EIO);
	assert_int_equal(command_ends(cluster, 1, NULL), -EIO);
	leg_fails(cluster, 1, 1, true);
	reads_end_in_errors(cluster);
	reads_wait(cluster, 1, false);
	assert_failure_proposed(cluster, leg_bit(1));

	pass_ms(cluster, 2 * INTERVAL_MS);
	assert_legs(cluster, "go");
	writes_byte(cluster, 1, 5, 0xab);
}

/*
 * Disk 1 was rolled back before the first heartbeat of node 2, which cannot read the receipts on disk 0. Its
 * `activate --degraded` waits for node 1, whose daemon is gone.
 */
static struct small_cluster *waiting_with_rolled_back_disk(void)
{
	struct small_cluster *cluster = cluster_active_on(1);

	snapshot_take(cluster, 1);
	writes_byte(cluster, 1, 5, 0xab);
	pass_ms(cluster, 4 * INTERVAL_MS);
	node_kill_daemon(cluster, 1);
	snapshot_restore(cluster, 1);
	leg_fails(cluster, 0, 2, true);
	command_begins(cluster, 2, &DEGRADED_ACTIVATION);
	pass_ms(cluster, 5 * INTERVAL_MS);
	assert_false(command_is_answered(cluster, 2));
	assert_int_equal(heartbeats_on_disk(cluster, 1).nodes[1].stored, 2);
	return cluster;
}

/* The death of node 1 ends the wait, either before the next periodic check or after it. */
TEST(a_waiting_start_honours_the_rejection_of_another_node)
{
	for (uint64_t wait_ms = 0; wait_ms <= 2 * INTERVAL_MS; wait_ms += 2 * INTERVAL_MS) {
		struct small_cluster *cluster = waiting_with_rolled_back_disk();

		assert_activation_refused(cluster, 3, disk_fault_text(DISK_STALE));
		pass_ms(cluster, wait_ms);
		node_is_dead(cluster, 1);
		pass_ms(cluster, 30000);
		assert_contains(warnings_of(cluster, 2), disk_fault_text(DISK_STALE));
		assert_int_equal(table_of(cluster, 2), 0);
		assert_int_equal(label_on_disk(cluster, 1).legs[0].state, LEG_GOOD);

		leg_fails(cluster, 0, 2, false);
		assert_int_not_equal(command_ends(cluster, 2, NULL), 0);
		assert_int_equal(command(cluster, 2, &DEGRADED_ACTIVATION, NULL), 0);
		await_legs(cluster, "go");
		assert_int_equal(*data_read_by(cluster, 2, 5), 0xab);
		cluster_free(cluster);
	}
}

/* The table of node 1 shows an error of leg 0, whose path is gone when the daemon examines that. It then returns. */
static void path_fails_briefly(struct small_cluster *cluster)
{
	leg_fails(cluster, 0, 1, true);
	health_is(cluster, 1, "DA");
	leg_fails(cluster, 0, 1, false);
	assert_int_equal(status_on(cluster, 1).lost_writes_s, 0);
}

/*
 * A failed helper has left a reload pending, which returns no errors. The suspended leg may have withheld a flush that reports a
 * lost cache, and the table would show the same.
 */
TEST(a_reload_that_repeats_failed_io_examines_the_error_again)
{
	struct small_cluster *cluster = cluster_active_on(1);

	writes(cluster, 1, 5);
	helper_gets_stuck(cluster);
	failure_awaits_votes(cluster, leg_bit(1));
	stuck_helper_ends(cluster, 1, -EIO);
	pass_ms(cluster, 1500);
	assert_true(leg_is_suspended(cluster, 1, 1));
	path_fails_briefly(cluster);
	votes_resume(cluster);
	await_legs(cluster, "go");
	pass_ms(cluster, INTERVAL_MS);
	assert_false(last_plan_of(cluster, 1).fail_held);
	assert_int_not_equal(status_on(cluster, 1).lost_writes_s, 0);
}

TEST(a_reload_that_returns_the_errors_raises_no_alarm)
{
	struct small_cluster *cluster = cluster_active_on(1);
	luid_t table;

	fail_leg(cluster, 1);
	writes(cluster, 1, 5);
	table = table_of(cluster, 1);
	path_fails_briefly(cluster);
	assert_int_equal(table_of(cluster, 1), table);
	pass_ms(cluster, 15000);
	assert_int_not_equal(table_of(cluster, 1), table);
	assert_true(last_plan_of(cluster, 1).fail_held);
	assert_int_equal(status_on(cluster, 1).lost_writes_s, 0);
}

/* --- disks that mirrorlogctl prepares --- */

/* As `re-add`, which replaces the superblocks of leg 1 in ascending order, and keeps the heartbeats. */
static void prepare_blocks(struct small_cluster *cluster, const struct superblock *label, size_t count)
{
	for (size_t i = 0; i < count; i++) {
		uint8_t block[BLOCK_BYTES] = {};

		if (i < BLOCKS_PER_NODE)
			superblock_encode(label, block);
		memcpy(metadata_on_disk(cluster, 1) + i * BLOCK_BYTES, block, HEARTBEAT_OFFSET);
	}
}

/* The search of node 3 reads the disk after that many blocks, and ends before or after the leg has joined. */
static void search_meets_re_add(size_t blocks, bool ends_after_join)
{
	struct small_cluster *cluster = cluster_active_on(3);
	struct superblock label, old;

	deactivate(cluster, 3);
	fail_leg(cluster, 1);
	old = label_on_disk(cluster, 1);
	label = label_on_disk(cluster, 0);
	label = superblock_for_returning_disk(&label, &old, label.legs[1].since_s);
	prepare_blocks(cluster, &label, blocks);
	searches_wait(cluster, true);
	command_begins(cluster, 3, &ACTIVATION);
	searches_hang(cluster);
	prepare_blocks(cluster, &label, SUPERBLOCKS_MAX);
	if (ends_after_join)
		re_add_leg(cluster, 1);
	assert_false(command_is_answered(cluster, 3));
	searches_end(cluster);
	if (!ends_after_join)
		re_add_leg(cluster, 1);
	assert_int_equal(command_ends(cluster, 3, NULL), 0);
	pass_ms(cluster, 3 * INTERVAL_MS);
	assert_both_legs_in_sync(cluster);
	assert_string_equal(warnings_of(cluster, 3), "");
	cluster_free(cluster);
}

TEST(a_slow_search_does_not_reject_a_disk_that_is_being_re_added)
{
	for (size_t blocks = 0; blocks <= (size_t)CLUSTER_NODES * BLOCKS_PER_NODE; blocks++) {
		search_meets_re_add(blocks, false);
		search_meets_re_add(blocks, true);
	}
}

/* The heartbeat carries a superblock from when leg 0 was the only one in sync. A killed `replace` has erased all others. */
TEST(a_late_heartbeat_on_an_erased_disk_is_no_split_brain)
{
	struct small_cluster *cluster = cluster_active_on(1);
	uint8_t late[BLOCK_BYTES];
	struct superblock erased, current;

	fail_leg(cluster, 1);
	pass_ms(cluster, 2 * INTERVAL_MS);
	memcpy(late, metadata_on_disk(cluster, 0), sizeof(late));
	replace_leg(cluster, 1);
	fail_leg(cluster, 0);
	memset(metadata_on_disk(cluster, 0), 0, SUPERBLOCK_AREA_BYTES);
	memcpy(metadata_on_disk(cluster, 0), late, sizeof(late));
	erased = label_on_disk(cluster, 0);
	current = label_on_disk(cluster, 1);
	assert_true(superblocks_diverge(&erased, &current));
	pass_ms(cluster, 60000);
	assert_null(strstr(status_on(cluster, 1).trouble.text, "split brain"));
	assert_string_equal(status_on(cluster, 1).legs[0].returned_path, "");
	replace_leg(cluster, 0);
}
