/* SPDX-License-Identifier: GPL-2.0-or-later */
/* `re-add` of release 0.2 erases the heartbeats of a returning disk. That is no fault, but any other erasure is. */
#include "protocol/heartbeat.h"
#include "tests/scenarios/small_cluster.h"
#include "protocol/superblock_v1.h"

#define ROUND_MS (HEARTBEAT_INTERVAL_S * UINT64_C(1000))

static uint8_t *metadata_of(struct small_cluster *cluster, unsigned leg)
{
	return data_on_disk(cluster, leg, 0) - label_on_disk(cluster, leg).data_offset_bytes;
}

/* Leaves only one superblock on the disk of leg 1. */
static void prepare_disk(struct small_cluster *cluster, uint64_t generation, const struct uuid *disk)
{
	struct superblock label = label_on_disk(cluster, 0);
	uint8_t *metadata = metadata_of(cluster, 1);

	memset(metadata, 0, label.data_offset_bytes);
	label.generation = generation;
	label.self = 1;
	label.legs[1].disk = *disk;
	label.legs[1].state = LEG_BUILDING;
	superblock_encode(&label, metadata + (size_t)superblock_block(generation) * BLOCK_BYTES);
}

static void fail_and_re_add(struct small_cluster *cluster)
{
	const struct uuid disk = label_on_disk(cluster, 0).legs[1].disk;

	leg_changes(cluster, 1, LEG_OUT, &disk);
	pass_ms(cluster, 100);
	prepare_disk(cluster, label_on_disk(cluster, 1).generation, &disk);
	leg_changes(cluster, 1, LEG_BUILDING, &disk);
}

static bool has_rejected(struct small_cluster *cluster, node_id_t node, enum disk_fault_kind kind)
{
	return strstr(last_error_of(cluster, node), disk_fault_text(kind)) != NULL;
}

static struct small_cluster *two_active_nodes(bool clean)
{
	struct small_cluster *cluster = cluster_new(clean);

	copies_wait(cluster, !clean);
	activate(cluster, 1);
	activate(cluster, 2);
	pass_ms(cluster, 2 * ROUND_MS);
	return cluster;
}

static void expect_leg_returns(struct small_cluster *cluster)
{
	pass_ms(cluster, 5 * ROUND_MS);
	assert_int_equal(label_on_disk(cluster, 0).legs[1].state, LEG_GOOD);
	for (node_id_t node = 1; node <= CLUSTER_NODES; node++)
		assert_false(has_rejected(cluster, node, DISK_STALE));
	cluster_free(cluster);
}

static void erased_disk_returns(void **state)
{
	struct small_cluster *cluster = two_active_nodes(true);

	(void)state;
	fail_and_re_add(cluster);
	expect_leg_returns(cluster);
}

/* The disk misses the proposal to fail it, so the tool's superblock has the generation and state of the previous one. */
static void erased_disk_returns_after_it_failed_during_its_rebuild(void **state)
{
	struct small_cluster *cluster = two_active_nodes(false);
	const struct uuid disk = label_on_disk(cluster, 0).legs[1].disk;

	(void)state;
	activate(cluster, 3); /* its first count derives from the newest superblock */
	leg_fails(cluster, 1, NODE_NONE, true);
	copies_wait(cluster, false);
	copies_end(cluster);
	pass_ms(cluster, 3 * ROUND_MS);
	assert_int_equal(label_on_disk(cluster, 0).legs[1].state, LEG_OUT);
	leg_fails(cluster, 1, NODE_NONE, false);
	prepare_disk(cluster, label_on_disk(cluster, 1).generation, &disk);
	leg_changes(cluster, 1, LEG_BUILDING, &disk);
	expect_leg_returns(cluster);
}

/* Node 2 is taken for dead while its reads hang. The next one shows the erased disk before node 2 knows of a leg change. */
static void erased_disk_is_accepted_by_a_node_that_missed_both_changes(void **state)
{
	struct small_cluster *cluster = two_active_nodes(true);

	(void)state;
	labels_wait(cluster, 2);
	headers_wait(cluster, 2);
	members_are(cluster, 1 << 0 | 1 << 2);
	node_is_dead(cluster, 2);
	pass_ms(cluster, 100);
	fail_and_re_add(cluster);
	pass_ms(cluster, 2 * ROUND_MS);
	assert_false(has_rejected(cluster, 2, DISK_STALE));
	labels_wait(cluster, NODE_NONE);
	headers_wait(cluster, NODE_NONE);
	labels_come(cluster);
	headers_come(cluster);
	members_are(cluster, 1 << 0 | 1 << 1 | 1 << 2);
	expect_leg_returns(cluster);
}

/* The newest superblock, in the blocks of node 1, is newer than the first heartbeat of node 2, but node 2 has seen it before. */
static void erasure_without_a_new_superblock_is_a_fault(void **state)
{
	struct small_cluster *cluster = cluster_new(true);

	(void)state;
	activate(cluster, 2);
	pass_ms(cluster, 2 * ROUND_MS);
	activate(cluster, 1);
	pass_ms(cluster, 2 * ROUND_MS);
	assert_int_equal(generation_node(label_on_disk(cluster, 1).generation), 1);
	memset(metadata_of(cluster, 1) + HEARTBEAT_NODE_BYTES, 0, HEARTBEAT_NODE_BYTES);
	pass_ms(cluster, 2 * ROUND_MS);
	assert_true(has_rejected(cluster, 2, DISK_STALE));
	assert_int_equal(label_on_disk(cluster, 0).legs[1].state, LEG_OUT);
	cluster_free(cluster);
}

/* As after `replace --wipe` with the same device, for a node that has missed the leg's failure. */
static void reused_device_is_not_called_stale(void **state)
{
	struct small_cluster *cluster = two_active_nodes(true);

	(void)state;
	prepare_disk(cluster, 1, &(struct uuid){{0x77}});
	pass_ms(cluster, 2 * ROUND_MS);
	assert_true(has_rejected(cluster, 1, DISK_REASSIGNED) || has_rejected(cluster, 2, DISK_REASSIGNED));
	assert_int_equal(label_on_disk(cluster, 0).legs[1].state, LEG_OUT);
	cluster_free(cluster);
}

/* Node 1 reads only its own blocks, because it has never heard of another node. */
static void superblock_may_move_to_the_blocks_of_an_unknown_node(void **state)
{
	struct small_cluster *cluster = cluster_new(true);
	uint8_t *metadata = metadata_of(cluster, 1);
	struct superblock label;

	(void)state;
	activate(cluster, 1);
	pass_ms(cluster, 2 * ROUND_MS);
	label = label_on_disk(cluster, 1);
	for (size_t block = 0; block < BLOCKS_PER_NODE; block++)
		memset(metadata + block * BLOCK_BYTES, 0, HEARTBEAT_OFFSET);
	superblock_encode(&label, metadata + HEARTBEAT_NODE_BYTES);
	expect_leg_returns(cluster);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(erased_disk_returns),
	    cmocka_unit_test(erased_disk_returns_after_it_failed_during_its_rebuild),
	    cmocka_unit_test(erased_disk_is_accepted_by_a_node_that_missed_both_changes),
	    cmocka_unit_test(erasure_without_a_new_superblock_is_a_fault),
	    cmocka_unit_test(reused_device_is_not_called_stale),
	    cmocka_unit_test(superblock_may_move_to_the_blocks_of_an_unknown_node),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
