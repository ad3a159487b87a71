/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A disk that has left the mirror is not written to, and does not block the mirror while it stays visible. */
#include <string.h>

#include "tests/scenarios/disk_incidents.h"

/* The old disk of leg 0 remains visible. The leg's device is then free to stand for a new disk. */
static void set_leg_0_aside(struct small_cluster *cluster)
{
	snapshot_take(cluster, 0);
	snapshot_appears(cluster, 0);
}

/* Leg 0 has failed, because it was rolled back to a time when leg 1 was out. */
static struct small_cluster *cluster_with_outdated_superblock(void)
{
	struct small_cluster *cluster = cluster_active_on(1);

	fail_leg(cluster, 1);
	snapshot_take(cluster, 0);
	re_add_leg(cluster, 1);
	snapshot_restore(cluster, 0);
	pass_ms(cluster, 2 * INTERVAL_MS);
	assert_leg_rejected(cluster, 1, 0, DISK_STALE);
	assert_int_equal(label_on_disk(cluster, 0).legs[1].state, LEG_OUT);
	return cluster;
}

static void rolled_back_disk_does_not_block_its_replacement(void **state)
{
	struct small_cluster *cluster = cluster_with_outdated_superblock();

	(void)state;
	set_leg_0_aside(cluster);
	replace_leg(cluster, 0);
	cluster_free(cluster);
}

/* Node 2 has not rejected the disk itself. */
static void rolled_back_disk_does_not_block_a_node_that_joins_later(void **state)
{
	struct small_cluster *cluster = cluster_with_outdated_superblock();

	(void)state;
	set_leg_0_aside(cluster);
	activate(cluster, 2);
	replace_leg(cluster, 0);
	cluster_free(cluster);
}

/* Receipts for the new disk have replaced those that exposed the old one. */
static void rolled_back_disk_does_not_block_activation_after_its_replacement(void **state)
{
	struct small_cluster *cluster = cluster_with_outdated_superblock();

	(void)state;
	set_leg_0_aside(cluster);
	replace_leg(cluster, 0);
	deactivate(cluster, 1);
	activate(cluster, 1);
	writes(cluster, 1, 5);
	assert_both_legs_in_sync(cluster);
	cluster_free(cluster);
}

/* The overwrite destroys the superblocks of node 1, and uncovers one that node 2 wrote while leg 1 was out. */
static void overwritten_disk_does_not_block_its_replacement(void **state)
{
	struct small_cluster *cluster = cluster_active_on(2);

	(void)state;
	fail_leg(cluster, 1);
	deactivate(cluster, 1);
	pass_ms(cluster, INTERVAL_MS);
	activate(cluster, 1);
	re_add_leg(cluster, 1);
	deactivate(cluster, 2);
	memset(metadata_on_disk(cluster, 0), 0xa5, HEARTBEAT_NODE_BYTES);
	pass_ms(cluster, 2 * INTERVAL_MS);
	assert_leg_rejected(cluster, 1, 0, DISK_OVERWRITTEN);
	assert_int_equal(label_on_disk(cluster, 0).legs[1].state, LEG_OUT);
	set_leg_0_aside(cluster);
	activate(cluster, 3);
	replace_leg(cluster, 0);
	cluster_free(cluster);
}

/* Each disk was used without the other, and leg 1 has never rejoined. */
static void split_brain_is_still_reported_after_a_replacement(void **state)
{
	struct small_cluster *cluster = cluster_active_on(1);

	(void)state;
	deactivate(cluster, 1);
	leg_fails(cluster, 1, NODE_NONE, true);
	assert_int_equal(command(cluster, 1, &DEGRADED_ACTIVATION, NULL), 0);
	deactivate(cluster, 1);
	snapshot_take(cluster, 0);
	pass_ms(cluster, 60000);

	leg_fails(cluster, 1, NODE_NONE, false);
	leg_fails(cluster, 0, NODE_NONE, true);
	assert_int_equal(command(cluster, 1, &DEGRADED_ACTIVATION, NULL), 0);
	leg_fails(cluster, 0, NODE_NONE, false);
	replace_leg(cluster, 0);
	deactivate(cluster, 1);
	snapshot_appears(cluster, 0);
	assert_activation_refused(cluster, 2, "split brain");
	cluster_free(cluster);
}

/* Node 2 has opened both disks, and a slow read holds it up while leg 1 fails. */
static void stalled_activation_does_not_write_to_a_disk_that_has_left(void **state)
{
	struct small_cluster *cluster = cluster_active_on(1);

	(void)state;
	headers_wait(cluster, 2);
	command_begins(cluster, 2, &ACTIVATION);
	fail_leg(cluster, 1);
	headers_wait(cluster, NODE_NONE);
	headers_come(cluster);
	pass_ms(cluster, INTERVAL_MS);
	writes(cluster, 2, 5);
	assert_int_equal(header_on_disk(cluster, 0, 2).state, AREA_IN_USE);
	assert_int_equal(header_on_disk(cluster, 1, 2).state, AREA_EMPTY);
	cluster_free(cluster);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(rolled_back_disk_does_not_block_its_replacement),
	    cmocka_unit_test(rolled_back_disk_does_not_block_a_node_that_joins_later),
	    cmocka_unit_test(rolled_back_disk_does_not_block_activation_after_its_replacement),
	    cmocka_unit_test(overwritten_disk_does_not_block_its_replacement),
	    cmocka_unit_test(split_brain_is_still_reported_after_a_replacement),
	    cmocka_unit_test(stalled_activation_does_not_write_to_a_disk_that_has_left),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
