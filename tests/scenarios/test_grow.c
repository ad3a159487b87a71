/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The command `grow`. */
#include "tests/scenarios/more_legs.h"

#include <errno.h>

#include "tests/unit/runner.h"

TEST(a_mirror_grows_with_its_disks_while_it_is_used)
{
	const struct control_request grow = {.type = CONTROL_GROW, .name = MIRROR};
	struct small_cluster *cluster = cluster_new(true);
	struct superblock label;
	const char *text;
	uint64_t answers;

	activate(cluster, 1);
	activate(cluster, 2);
	writes(cluster, 1, 5);
	assert_int_equal(command(cluster, 2, &grow, &text), -ENOSPC);
	disks_grow(cluster);
	memset(data_on_disk(cluster, 0, 2 * CLUSTER_REGIONS - 1), 0xab, 100);
	answers = work_of(cluster).effects[EFFECT_ANSWER];
	tables_wait(cluster, true);
	command_begins(cluster, 2, &grow);
	pass_ms(cluster, 1000);
	assert_int_equal(work_of(cluster).effects[EFFECT_ANSWER], answers); /* the device has its old size */
	tables_wait(cluster, false);
	assert_int_equal(work_of(cluster).effects[EFFECT_ANSWER], answers + 1);
	pass_ms(cluster, 3000);
	label = label_on_disk(cluster, 1);
	assert_int_equal(superblock_regions(&label), 2 * CLUSTER_REGIONS);
	assert_int_equal(data_on_disk(cluster, 1, 2 * CLUSTER_REGIONS - 1)[0], 0xab);
	writes(cluster, 1, 2 * CLUSTER_REGIONS - 1);
}

static int grow_to(struct small_cluster *cluster, uint64_t size_bytes)
{
	return command(cluster, 1,
		       &(struct control_request){.type = CONTROL_GROW,
						 .name = MIRROR,
						 .size_bytes = size_bytes},
		       NULL);
}

TEST(a_mirror_grows_to_a_given_size_that_fits)
{
	const uint64_t old_bytes = CLUSTER_REGIONS * REGION_BYTES;
	struct small_cluster *cluster = cluster_new(true);

	activate(cluster, 1);
	activate(cluster, 2);
	disks_grow(cluster);
	assert_int_equal(grow_to(cluster, old_bytes), -EBUSY);
	assert_int_equal(grow_to(cluster, old_bytes + 4096), -EBUSY);
	assert_int_equal(grow_to(cluster, 2 * old_bytes + FIT_TAIL_BYTES + REGION_BYTES), -ENOSPC);
	assert_int_equal(label_on_disk(cluster, 1).size_bytes, old_bytes);
	assert_int_equal(grow_to(cluster, old_bytes + 3 * REGION_BYTES), 0);
	pass_ms(cluster, 3000);
	assert_int_equal(label_on_disk(cluster, 1).size_bytes, old_bytes + 3 * REGION_BYTES);
	writes(cluster, 2, CLUSTER_REGIONS + 2);
}

TEST(a_mirror_does_not_grow_before_its_resync_has_ended)
{
	const struct control_request pause = {.type = CONTROL_COPY_PAUSE};
	const uint64_t old_bytes = CLUSTER_REGIONS * REGION_BYTES;
	struct small_cluster *cluster = cluster_new(true);

	activate(cluster, 1);
	activate(cluster, 2);
	assert_int_equal(command(cluster, 1, &pause, NULL), 0);
	writes(cluster, 2, 5);
	node_kill_daemon(cluster, 2);
	node_is_dead(cluster, 2);
	pass_ms(cluster, 10000);
	assert_true(dirty_on_disk(cluster, 0, 1, 5));
	disks_grow(cluster);
	assert_int_equal(grow_to(cluster, 0), -EBUSY);
	assert_contains(last_answer_of(cluster, 1), "no region needs resync");
	assert_int_equal(label_on_disk(cluster, 1).size_bytes, old_bytes);
}

/* The leader is still loading the table for the first size. */
TEST(a_second_grow_gets_its_regions_resynced_too)
{
	struct control_request grow = {.type = CONTROL_GROW, .name = MIRROR};
	struct small_cluster *cluster = cluster_new(true);

	activate(cluster, 1);
	activate(cluster, 2);
	disks_grow(cluster);
	tables_of_node_wait(cluster, 1);
	for (region_t last = CLUSTER_REGIONS; last < CLUSTER_REGIONS + 2; last++) {
		grow.size_bytes = (last + 1) * REGION_BYTES;
		assert_int_equal(command(cluster, 2, &grow, NULL), 0);
		assert_true(dirty_on_disk(cluster, 0, 1, last));
	}
}

/* The leader dies before the others have heard of the new size. Its slot alone has the new regions. */
static void recover_after_unseen_grow(uint64_t read_ms)
{
	const struct control_request pause = {.type = CONTROL_COPY_PAUSE};
	const struct control_request grow = {.type = CONTROL_GROW, .name = MIRROR};
	struct small_cluster *cluster = cluster_new(true);

	activate(cluster, 1);
	activate(cluster, 2);
	assert_int_equal(command(cluster, 1, &pause, NULL), 0);
	disks_grow(cluster);
	writes_wait_from_decision(cluster, 1);
	command_begins(cluster, 1, &grow);
	pass_ms(cluster, 100);
	assert_true(label_on_disk(cluster, 0).size_bytes > CLUSTER_REGIONS * REGION_BYTES);
	labels_wait(cluster, 2);
	node_kill_daemon(cluster, 1);
	node_is_dead(cluster, 1);
	pass_ms(cluster, read_ms);
	labels_wait(cluster, NODE_NONE);
	labels_come(cluster);
	pass_ms(cluster, 5000);
	assert_true(dirty_on_disk(cluster, 0, 2, CLUSTER_REGIONS));
	cluster_free(cluster);
}

TEST(a_slot_is_recovered_with_the_regions_that_its_node_has_added)
{
	recover_after_unseen_grow(500);
}

TEST(a_slot_is_not_recovered_while_the_superblocks_are_late)
{
	recover_after_unseen_grow(8000);
}

/* It has loaded its bitmaps only up to the previous size. */
TEST(a_node_that_learns_of_a_grow_while_it_activates_resyncs_the_new_part)
{
	const struct control_request pause = {.type = CONTROL_COPY_PAUSE};
	struct small_cluster *cluster = cluster_new(true);

	/* The last region is incomplete, so it grows too. */
	for (unsigned leg = 0; leg < 2; leg++) {
		struct superblock label = label_on_disk(cluster, leg);

		label.size_bytes -= BLOCK_BYTES;
		label_write(&label, metadata_on_disk(cluster, leg));
	}
	activate(cluster, 1);
	assert_int_equal(command(cluster, 1, &pause, NULL), 0);
	disks_grow(cluster);
	writes_of_node_wait(cluster, 2);
	command_begins(cluster, 2, &(struct control_request){.type = CONTROL_ACTIVATE, .name = MIRROR});
	pass_ms(cluster, 100);
	assert_int_equal(grow_to(cluster, 0), 0);
	writes_wait(cluster, false);
	assert_int_equal(command_ends(cluster, 2, NULL), 0);
	assert_true(dirty_on_disk(cluster, 0, 2, CLUSTER_REGIONS - 1));
	assert_true(dirty_on_disk(cluster, 0, 2, CLUSTER_REGIONS));
}

/* The node crashes, and the superblocks with the new size are lost. Its next activation rewrites the block with the new bits. */
TEST(an_activating_node_keeps_resync_bits_beyond_the_size_that_it_knows)
{
	const struct control_request pause = {.type = CONTROL_COPY_PAUSE};
	struct small_cluster *cluster = cluster_new(true);
	uint8_t superblocks[2][SUPERBLOCK_AREA_BYTES];

	activate(cluster, 1);
	assert_int_equal(command(cluster, 1, &pause, NULL), 0);
	writes(cluster, 1, 5);
	disks_grow(cluster);
	for (unsigned leg = 0; leg < 2; leg++)
		memcpy(superblocks[leg], metadata_on_disk(cluster, leg), SUPERBLOCK_AREA_BYTES);
	writes_wait_from_decision(cluster, 1);
	command_begins(cluster, 1, &(struct control_request){.type = CONTROL_GROW, .name = MIRROR});
	pass_ms(cluster, 100);
	node_kill_daemon(cluster, 1);
	writes_wait(cluster, false);
	for (unsigned leg = 0; leg < 2; leg++)
		memcpy(metadata_on_disk(cluster, leg), superblocks[leg], SUPERBLOCK_AREA_BYTES);
	assert_true(dirty_on_disk(cluster, 0, 1, CLUSTER_REGIONS));
	assert_false(dirty_on_disk(cluster, 0, 1, 5));

	node_start(cluster, 1, true);
	command_begins(cluster, 1, &(struct control_request){.type = CONTROL_ACTIVATE, .name = MIRROR});
	pass_ms(cluster, 100);
	headers_wait(cluster, 1);
	pass_ms(cluster, 10000);
	assert_true(dirty_on_disk(cluster, 0, 1, 5));
	assert_true(dirty_on_disk(cluster, 0, 1, CLUSTER_REGIONS));
}

/* The leg has missed the first block of a decision by node 1, and that node's resync bits. */
static void undo_decision(struct small_cluster *cluster, unsigned leg)
{
	const struct superblock decided = label_on_disk(cluster, leg);
	uint8_t *metadata = metadata_on_disk(cluster, leg);
	const struct region_set none = REGION_SET_EMPTY;
	struct superblock first;

	assert_int_equal(superblock_decode_block(metadata, &first), SUPERBLOCK_GOOD);
	if (first.generation == decided.generation)
		memcpy(metadata, metadata + BLOCK_BYTES, SECTOR_BYTES);
	else
		memcpy(metadata + BLOCK_BYTES, metadata, SECTOR_BYTES);
	slot_bits_encode(&none, 0, metadata + superblock_resync_offset(&decided, 1));
}

/* A ballot to fail leg 0 can complete a grow on leg 1 alone. Its leader dies, and the slots are then read from leg 0. */
static void activate_after_grow_on_one_disk(node_id_t node)
{
	struct small_cluster *cluster = cluster_new(true);

	activate(cluster, 1);
	assert_int_equal(command(cluster, 1, &(struct control_request){.type = CONTROL_COPY_PAUSE}, NULL), 0);
	disks_grow(cluster);
	data_on_disk(cluster, 0, CLUSTER_REGIONS)[0] = 0xab;
	writes_wait_from_decision(cluster, 1);
	command_begins(cluster, 1, &(struct control_request){.type = CONTROL_GROW, .name = MIRROR});
	pass_ms(cluster, 100);
	node_kill_daemon(cluster, 1);
	writes_wait(cluster, false);
	undo_decision(cluster, 0);
	assert_int_equal(label_on_disk(cluster, 0).size_bytes, CLUSTER_REGIONS * REGION_BYTES);
	assert_true(label_on_disk(cluster, 1).size_bytes > CLUSTER_REGIONS * REGION_BYTES);

	node_start(cluster, 1, true);
	activate(cluster, node);
	assert_int_equal(command(cluster, node, &(struct control_request){.type = CONTROL_COPY_RESUME}, NULL),
			 0);
	pass_ms(cluster, 20000);
	assert_int_equal(data_on_disk(cluster, 1, CLUSTER_REGIONS)[0], 0xab);
	cluster_free(cluster);
}

TEST(a_grow_on_one_disk_is_resynced_by_its_restarted_leader)
{
	activate_after_grow_on_one_disk(1);
}

TEST(a_grow_on_one_disk_is_resynced_by_another_node)
{
	activate_after_grow_on_one_disk(2);
}

/* Leg 0 fails just when the label shall say that the mirror has grown. */
TEST(a_disk_that_fails_while_the_mirror_grows_goes_out)
{
	const struct control_request grow = {.type = CONTROL_GROW, .name = MIRROR};
	struct small_cluster *cluster = cluster_new(true);

	activate(cluster, 1);
	activate(cluster, 2);
	disks_grow(cluster);
	writes_wait_from_decision(cluster, 1);
	command_begins(cluster, 2, &grow);
	pass_ms(cluster, 100);
	leg_fails(cluster, 0, NODE_NONE, true);
	writes_wait(cluster, false);
	pass_ms(cluster, 60000);
	assert_int_equal(label_on_disk(cluster, 1).legs[0].state, LEG_OUT);
	writes(cluster, 1, 10);
}

static bool has_grown(const struct small_cluster *cluster, unsigned leg)
{
	return label_on_disk(cluster, leg).size_bytes > CLUSTER_REGIONS * REGION_BYTES;
}

/* Node 2 completes a grow on leg 1 alone. Then that leg fails, and leg 0 returns but is slow to take the resync bits. */
static struct small_cluster *cluster_keeping_leg_without_growth(uint32_t round_blocks)
{
	const struct cluster_shape shape = {.nodes = CLUSTER_NODES,
					    .mirrors = 1,
					    .regions = CLUSTER_REGIONS,
					    .clean = true,
					    .round_blocks = round_blocks};
	struct small_cluster *cluster = cluster_new_of(&shape);

	activate(cluster, 1);
	activate(cluster, 2);
	pass_ms(cluster, 5000);
	disks_grow(cluster);
	data_on_disk(cluster, 0, CLUSTER_REGIONS)[0] = 0xab;
	writes_wait_from_decision(cluster, 1);
	command_begins(cluster, 1, &(struct control_request){.type = CONTROL_GROW, .name = MIRROR});
	pass_ms(cluster, 100);
	undo_decision(cluster, 0);
	undo_decision(cluster, 1);
	leg_fails(cluster, 0, 2, true);
	leg_takes_ms(cluster, 1, 2, 20);
	node_kill_daemon(cluster, 1);
	writes_wait(cluster, false);
	node_is_dead(cluster, 1);
	for (unsigned i = 0; i < 20000 && !has_grown(cluster, 1); i++)
		pass_ms(cluster, 1);
	next_write_waits(cluster, 2, 0);
	pass_ms(cluster, 65);
	leg_fails(cluster, 1, 2, true);
	pass_ms(cluster, 500);
	leg_fails(cluster, 0, 2, false);
	for (unsigned i = 0; i < 300 && !has_grown(cluster, 0); i++)
		pass_ms(cluster, 100);
	assert_true(has_grown(cluster, 1));
	return cluster;
}

TEST(a_proposal_does_not_bring_the_size_before_its_resync_bits)
{
	struct small_cluster *cluster = cluster_keeping_leg_without_growth(0);

	assert_false(dirty_on_disk(cluster, 0, 2, CLUSTER_REGIONS));
	assert_false(has_grown(cluster, 0));
	node_kill_daemon(cluster, 2);
	writes_wait(cluster, false);
	leg_fails(cluster, 1, 2, false);
	node_start(cluster, 1, true);
	node_start(cluster, 2, true);
	activate(cluster, 1);
	pass_ms(cluster, 30000);
	assert_int_equal(data_on_disk(cluster, 1, CLUSTER_REGIONS)[0], 0xab);
}

TEST(a_leg_that_has_missed_a_grow_is_kept_once_it_has_the_resync_bits)
{
	struct small_cluster *cluster = cluster_keeping_leg_without_growth(0);

	writes_wait(cluster, false);
	pass_ms(cluster, 15000);
	assert_int_equal(label_on_disk(cluster, 0).legs[1].state, LEG_OUT);
	assert_true(dirty_on_disk(cluster, 0, 2, CLUSTER_REGIONS));
	writes(cluster, 2, 5);
}

TEST(a_leg_catches_up_with_a_grow_in_several_rounds_while_the_other_fails)
{
	struct small_cluster *cluster = cluster_keeping_leg_without_growth(1);

	writes_wait(cluster, false);
	pass_ms(cluster, 30000);
	assert_int_equal(label_on_disk(cluster, 0).legs[1].state, LEG_OUT);
	assert_true(dirty_on_disk(cluster, 0, 2, CLUSTER_REGIONS));
	writes(cluster, 2, 5);
}

/* The kernel's table has the new size. Its requests are answered so that it can be stopped. */
TEST(a_daemon_with_only_an_outdated_disk_accepts_new_regions)
{
	struct small_cluster *cluster = cluster_active_on(1);

	fail_leg(cluster, 1);
	disks_grow(cluster);
	snapshot_take(cluster, 1);
	leg_changes(cluster, 1, LEG_BUILDING, &(struct uuid[]){label_on_disk(cluster, 0).legs[1].disk}[0]);
	await_legs(cluster, "gg");
	assert_int_equal(grow_to(cluster, 0), 0);
	pass_ms(cluster, 3000);
	node_kill_daemon(cluster, 1);
	snapshot_restore(cluster, 1);
	leg_fails(cluster, 0, 1, true);
	tables_wait(cluster, true);
	node_start(cluster, 1, false);
	pass_ms(cluster, 3000);
	assert_int_equal(ask(cluster, 1, ULOG_FLUSH, 5).error, -EIO);
	const struct answer answer = ask(cluster, 1, ULOG_IN_SYNC, CLUSTER_REGIONS + 1);

	assert_true(answer.given);
	assert_int_equal(answer.error, 0);
	tables_wait(cluster, false);
}
