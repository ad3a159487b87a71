/* SPDX-License-Identifier: GPL-2.0-or-later */
/* No rebuild, resync or change of the source destroys a block that a leg in sync still has. Sound data is 0 or GOOD here. */
#include "tests/scenarios/more_legs.h"
#include "tests/unit/runner.h"

#define ODD  0xdd
#define GOOD 0x60

static const struct control_request VERIFY = {.type = CONTROL_VERIFY, .name = MIRROR};
static const struct control_request REPAIR = {.type = CONTROL_VERIFY, .name = MIRROR, .repair = true};
static const struct control_request PAUSE = {.type = CONTROL_COPY_PAUSE},
				    RESUME = {.type = CONTROL_COPY_RESUME};

static leg_set_t recorded(struct small_cluster *cluster, enum flaw_kind kind)
{
	const struct superblock superblock = newest_label(cluster);

	return flaws_legs_with(&superblock.flaws, kind, ALL_BYTES);
}

static void restart_all(struct small_cluster *cluster)
{
	for (node_id_t node = 1; node <= CLUSTER_NODES; node++)
		deactivate(cluster, node);
	for (node_id_t node = 1; node <= CLUSTER_NODES; node++)
		activate(cluster, node);
	pass_ms(cluster, 5000);
}

/* Three legs, of which one is odd in region 20. Only the disks still know that. */
static struct small_cluster *cluster_with_odd_leg(unsigned leg)
{
	struct small_cluster *cluster = cluster_with_legs(3);

	*data_on_disk(cluster, leg, 20) = ODD;
	succeeds(cluster, 2, VERIFY);
	assert_int_equal(recorded(cluster, FLAW_ODD), leg_bit(leg));
	restart_all(cluster);
	return cluster;
}

/* --- odd legs --- */

TEST(odd_leg_does_not_succeed_a_replaced_source)
{
	struct small_cluster *cluster = cluster_with_odd_leg(1);

	succeeds(cluster, 1, replacement_of(cluster, 0, 3));
	await_legs(cluster, "-ggg");
	pass_ms(cluster, 5000);
	assert_int_equal(*data_read_by(cluster, 3, 20), 0);
	assert_byte_on(cluster, 0xc, 20, 0);
}

TEST(odd_leg_does_not_succeed_a_dead_source)
{
	struct small_cluster *cluster = cluster_with_odd_leg(1);

	leg_fails(cluster, 0, NODE_NONE, true);
	await_legs(cluster, "ogg");
	assert_int_equal(*data_read_by(cluster, 3, 20), 0);
	assert_int_equal(status_on(cluster, 3).legs[1].odd_bytes, BLOCK_BYTES);
}

TEST(rebuild_does_not_copy_an_odd_source)
{
	struct small_cluster *cluster = cluster_with_odd_leg(0);

	succeeds(cluster, 1, addition_of(cluster, 3));
	await_legs(cluster, "gggg");
	assert_byte_on(cluster, 0xe, 20, 0);
	assert_int_equal(recorded(cluster, FLAW_ODD), leg_bit(0));
	assert_int_equal(status_on(cluster, 3).mismatched_regions, 1);
}

TEST(rebuild_from_three_legs_finds_an_odd_source_itself)
{
	struct small_cluster *cluster = cluster_with_legs(3);

	*data_on_disk(cluster, 0, 20) = ODD;
	succeeds(cluster, 1, replacement_of(cluster, 1, 3));
	await_legs(cluster, "g-gg");
	pass_ms(cluster, 10000);
	assert_int_equal(regions_copied_to(cluster, 2), 0);
	assert_byte_on(cluster, 0xc, 20, 0);
	assert_int_equal(recorded(cluster, FLAW_ODD), leg_bit(0));
}

/* The dead node's last write, to the next block, has reached only the source. That keeps its role, since no leg is sound. */
TEST(resync_takes_from_an_odd_source_only_its_sound_blocks)
{
	struct small_cluster *cluster = cluster_with_legs(3);

	*data_on_disk(cluster, 1, 10) = *data_on_disk(cluster, 2, 11) = *data_on_disk(cluster, 0, 20) = ODD;
	succeeds(cluster, 2, VERIFY);
	restart_all(cluster);
	assert_int_equal(newest_label(cluster).source, 0);
	writes(cluster, 3, 20);
	data_on_disk(cluster, 0, 20)[BLOCK_BYTES] = GOOD;
	node_crashes(cluster, 3);
	pass_ms(cluster, 10000);
	assert_byte_on(cluster, 0x7, 20, 0);
	assert_int_equal(data_on_disk(cluster, 2, 20)[BLOCK_BYTES], GOOD);
	assert_int_equal(recorded(cluster, FLAW_ODD), leg_bit(1) | leg_bit(2));
}

TEST(two_odd_legs_repair_each_other_after_the_third_has_died)
{
	struct small_cluster *cluster = cluster_with_odd_leg(0);

	data_on_disk(cluster, 1, 20)[BLOCK_BYTES] = ODD;
	succeeds(cluster, 3, VERIFY);
	leg_fails(cluster, 2, NODE_NONE, true);
	await_legs(cluster, "ggo");
	succeeds(cluster, 1, REPAIR);
	for (unsigned leg = 0; leg < 2; leg++)
		assert_null(memchr(data_on_disk(cluster, leg, 20), ODD, REGION_BYTES));
	assert_int_equal(status_on(cluster, 3).mismatched_regions, 0);
}

TEST(more_flaws_than_the_superblock_holds_are_repaired)
{
	struct small_cluster *cluster = cluster_with_legs(3);

	for (region_t region = 0; region < CLUSTER_REGIONS; region++)
		*data_on_disk(cluster, region % 3, region) = ODD;
	succeeds(cluster, 2, VERIFY);
	assert_int_equal(newest_label(cluster).flaws.count, FLAWS_MAX);
	assert_contains(last_answer_of(cluster, 2), "Next: mirrorlogctl verify data --repair");
	succeeds(cluster, 3, REPAIR);
	assert_null(strstr(last_answer_of(cluster, 3), "Next:"));
	for (region_t region = 0; region < CLUSTER_REGIONS; region++)
		assert_byte_on(cluster, 0x7, region, 0);
	assert_int_equal(recorded(cluster, FLAW_ODD), 0);
}

TEST(copy_of_an_odd_block_does_not_count_as_repaired)
{
	struct small_cluster *cluster = cluster_with_odd_leg(0);

	leg_fails(cluster, 1, NODE_NONE, true);
	leg_fails(cluster, 2, NODE_NONE, true);
	await_legs(cluster, "goo");
	succeeds(cluster, 1, addition_of(cluster, 3));
	await_legs(cluster, "goog");
	succeeds(cluster, 1, VERIFY);
	assert_int_equal(recorded(cluster, FLAW_ODD), 0x9);
	assert_int_equal(status_on(cluster, 2).mismatched_regions, 1);
	assert_int_equal(status_on(cluster, 2).damaged_offset_bytes, 20 * REGION_BYTES);
	succeeds(cluster, 1, REPAIR);
	assert_contains(last_answer_of(cluster, 1), "no leg was known to be sound at offset 1310720");
	assert_int_equal(recorded(cluster, FLAW_ODD), 0);
}

TEST(source_is_not_outvoted_where_a_resync_is_pending)
{
	struct small_cluster *cluster = cluster_with_legs(3);

	succeeds(cluster, 1, PAUSE);
	writes(cluster, 3, 20);
	*data_on_disk(cluster, 0, 20) = GOOD;
	node_crashes(cluster, 3);
	pass_ms(cluster, 5000);
	succeeds(cluster, 2, REPAIR);
	assert_contains(last_answer_of(cluster, 2), "was not repaired where a resync may be pending");
	assert_int_equal(recorded(cluster, FLAW_ODD), 0);
	succeeds(cluster, 1, RESUME);
	pass_ms(cluster, 5000);
	assert_byte_on(cluster, 0x7, 20, GOOD);
}

/* A second call undoes it. */
static void toggle_torn_extensions(struct small_cluster *cluster)
{
	for (unsigned leg = 0; leg < 3; leg++)
		for (size_t block = 0; block < (size_t)CLUSTER_NODES * BLOCKS_PER_NODE; block++) {
			uint8_t *extension = metadata_on_disk(cluster, leg) + block * BLOCK_BYTES +
					     SECTOR_BYTES;

			extension[100] ^= extension[0] != 0;
		}
}

TEST(flaws_that_a_torn_read_has_missed_come_with_the_next)
{
	struct small_cluster *cluster = cluster_with_odd_leg(1);

	deactivate(cluster, 3);
	toggle_torn_extensions(cluster);
	activate(cluster, 3);
	assert_int_equal(status_on(cluster, 3).legs[1].odd_bytes, 0);
	toggle_torn_extensions(cluster);
	deactivate(cluster, 2); /* the others then read the superblocks */
	pass_ms(cluster, 1000);
	assert_int_not_equal(status_on(cluster, 3).legs[1].odd_bytes, 0);
}

/* --- what a rebuild writes --- */

static void reload_daemon(struct small_cluster *cluster)
{
	node_stop_daemon(cluster, 1);
	node_start(cluster, 1, false);
}

static void kill_daemon(struct small_cluster *cluster)
{
	node_kill_daemon(cluster, 1);
	node_start(cluster, 1, false);
}

static void crash_node(struct small_cluster *cluster)
{
	node_crashes(cluster, 1);
}

/* A daemon that was killed takes every region for recently written. */
static void fail_new_leg(struct small_cluster *cluster)
{
	kill_daemon(cluster);
	pass_ms(cluster, 5000);
	succeeds(cluster, 1, change_of(cluster, 2, LEG_OUT));
	succeeds(cluster, 1, change_of(cluster, 2, LEG_BUILDING));
}

/* Node 1 has the work of the rebuild, and region 20 of a dead node for all legs. */
TEST(interrupted_rebuild_writes_only_to_the_new_leg)
{
	void (*const interruptions[])(struct small_cluster *) = {reload_daemon, kill_daemon, crash_node,
								 restart_all, fail_new_leg};

	for (size_t i = 0; i < sizeof(interruptions) / sizeof(interruptions[0]); i++) {
		struct small_cluster *cluster = cluster_with_legs(2);

		succeeds(cluster, 1, PAUSE);
		succeeds(cluster, 1, addition_of(cluster, 2));
		writes(cluster, 3, 20);
		*data_on_disk(cluster, 0, 20) = GOOD;
		node_crashes(cluster, 3);
		pass_ms(cluster, 5000);
		activate(cluster, 3);
		interruptions[i](cluster);
		pass_ms(cluster, 10000);
		succeeds(cluster, 2, RESUME);
		await_legs(cluster, "ggg");
		assert_byte_on(cluster, 0x7, 20, GOOD);
		assert_byte_on(cluster, 0x7, 21, 0);
		assert_in_range(regions_copied_to(cluster, 1), 1, 2); /* node 3 may copy its region too */
		cluster_free(cluster);
	}
}

TEST(window_of_a_rebuild_ends_at_a_region_for_all_legs)
{
	struct small_cluster *cluster = cluster_with_legs(2);

	succeeds(cluster, 1, PAUSE);
	succeeds(cluster, 1, addition_of(cluster, 2));
	writes(cluster, 3, 50);
	*data_on_disk(cluster, 0, 50) = GOOD;
	node_crashes(cluster, 3);
	pass_ms(cluster, 5000);
	succeeds(cluster, 1, RESUME);
	await_legs(cluster, "ggg");
	assert_byte_on(cluster, 0x7, 50, GOOD);
	assert_int_equal(regions_copied_to(cluster, 1), 1);
}

/* --- worn disks --- */

static void break_block(struct small_cluster *cluster, unsigned leg, unsigned block)
{
	uint64_t within = (uint64_t)block * BLOCK_BYTES;

	data_on_disk(cluster, 1 - leg, 20)[within] = GOOD;
	block_is_bad(cluster, leg, newest_label(cluster).data_offset_bytes + 20 * REGION_BYTES + within);
}

TEST(replacement_is_completed_from_both_worn_disks)
{
	for (unsigned old = 0; old < 2; old++) {
		struct small_cluster *cluster = cluster_with_legs(2);

		break_block(cluster, 0, 0);
		break_block(cluster, 1, 1);
		succeeds(cluster, 1, replacement_of(cluster, old, 2));
		await_legs(cluster, old == 0 ? "-gg" : "g-g");
		assert_int_equal(data_on_disk(cluster, 2, 20)[0], GOOD);
		assert_int_equal(data_on_disk(cluster, 2, 20)[BLOCK_BYTES], GOOD);
		assert_int_equal(recorded(cluster, FLAW_UNREADABLE), leg_bit(1 - old));
		assert_int_not_equal(newest_label(cluster).source, 1);
		cluster_free(cluster);
	}
}

TEST(verify_keeps_worn_disks_and_repairs_any_leg)
{
	struct small_cluster *cluster = cluster_with_legs(2);

	break_block(cluster, 0, 0);
	break_block(cluster, 1, 1);
	succeeds(cluster, 2, REPAIR);
	pass_ms(cluster, 10000);
	assert_legs(cluster, "gg");
	assert_int_equal(recorded(cluster, FLAW_UNREADABLE), 0x3);
	assert_int_equal(status_on(cluster, 1).mismatched_regions, 1);
	bad_blocks_are_repairable(cluster);
	succeeds(cluster, 3, VERIFY);
	assert_int_equal(status_on(cluster, 1).mismatched_regions, 0);
	assert_int_equal(newest_label(cluster).flaws.read_errors, 0x3);
}

TEST(returning_disk_keeps_a_lost_block_until_it_is_accepted)
{
	struct control_request accept = {.type = CONTROL_ACCEPT_BLOCK, .name = MIRROR, .block = 321};
	struct small_cluster *cluster = cluster_with_legs(2);

	break_block(cluster, 0, 1);
	assert_int_not_equal(command(cluster, 1, &accept, NULL), 0);
	succeeds(cluster, 1, change_of(cluster, 1, LEG_OUT));
	writes_byte(cluster, 1, 20, GOOD);
	succeeds(cluster, 1, change_of(cluster, 1, LEG_BUILDING));
	pass_ms(cluster, 60000);
	assert_legs(cluster, "gb");
	assert_contains(status_on(cluster, 1).trouble.text, "accept-block data 321");
	succeeds(cluster, 1, (struct control_request){.type = CONTROL_COPY_PAUSE});
	succeeds(cluster, 1, accept);
	assert_int_equal(last_result_of(cluster, 1), RESULT_NONE);
	succeeds(cluster, 1, accept);
	assert_int_equal(last_result_of(cluster, 1), RESULT_UNCHANGED);
	succeeds(cluster, 1, (struct control_request){.type = CONTROL_COPY_RESUME});
	await_legs(cluster, "gg");
	assert_int_equal(data_on_disk(cluster, 1, 20)[0], GOOD);
	assert_int_equal(data_on_disk(cluster, 1, 20)[BLOCK_BYTES], GOOD);
	assert_int_equal(recorded(cluster, FLAW_UNREADABLE), leg_bit(0));
	accept.block = UINT64_C(1) << 52;
	assert_int_not_equal(command(cluster, 1, &accept, NULL), 0);
}

/* --- local reads --- */

TEST(local_reads_use_a_sound_leg_of_the_site)
{
	struct small_cluster *cluster = cluster_with_legs(4);
	struct control_request set = {.type = CONTROL_SET, .name = MIRROR};

	for (unsigned leg = 1; leg < LEGS; leg++)
		settings_change_set(&set.settings, SETTING_LEG0_NODES + leg, 1 << 1);
	settings_change_set(&set.settings, SETTING_LOCAL_READS, 1);
	succeeds(cluster, 1, set);
	*data_on_disk(cluster, 1, 20) = ODD;
	succeeds(cluster, 1, VERIFY);
	for (unsigned leg = 2; leg < LEGS; leg++) {
		pass_ms(cluster, 20000);
		assert_int_equal(status_on(cluster, 2).read_leg, leg);
		writes_byte(cluster, 1, 5, GOOD);
		leg_fails(cluster, leg, NODE_NONE, true);
	}
	pass_ms(cluster, 20000);
	assert_int_equal(status_on(cluster, 2).read_leg, 0);
}
