/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A disk that has left the mirror is not written to, and does not block the mirror while it stays visible. */
#include <string.h>

#include "protocol/disk/superblock_v1.h"
#include "tests/scenarios/disk_incidents.h"
#include "tests/unit/runner.h"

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

TEST(rolled_back_disk_does_not_block_its_replacement)
{
	struct small_cluster *cluster = cluster_with_outdated_superblock();

	set_leg_0_aside(cluster);
	replace_leg(cluster, 0);
}

/* Node 2 has not rejected the disk itself. */
TEST(rolled_back_disk_does_not_block_a_node_that_joins_later)
{
	struct small_cluster *cluster = cluster_with_outdated_superblock();

	set_leg_0_aside(cluster);
	activate(cluster, 2);
	replace_leg(cluster, 0);
}

/* Receipts for the new disk have replaced those that exposed the old one. */
TEST(rolled_back_disk_does_not_block_activation_after_its_replacement)
{
	struct small_cluster *cluster = cluster_with_outdated_superblock();

	set_leg_0_aside(cluster);
	replace_leg(cluster, 0);
	deactivate(cluster, 1);
	memset(record_file_of(cluster, 1)->sector, 0, SECTOR_BYTES);
	node_crashes(cluster, 1);
	activate(cluster, 1);
	writes(cluster, 1, 5);
	assert_both_legs_in_sync(cluster);
}

/* The overwrite destroys the superblocks of node 1, and uncovers one that node 2 wrote while leg 1 was out. */
TEST(overwritten_disk_does_not_block_its_replacement)
{
	struct small_cluster *cluster = cluster_active_on(2);
	struct control_request set = {.type = CONTROL_SET, .name = MIRROR};

	fail_leg(cluster, 1);
	deactivate(cluster, 1);
	settings_change_set(&set.settings, SETTING_SPARE_AFTER, 4242);
	assert_int_equal(command(cluster, 2, &set, NULL), 0);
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
}

/* Each disk was used without the other, and leg 1 has never rejoined. */
TEST(split_brain_is_still_reported_after_a_replacement)
{
	struct small_cluster *cluster = cluster_active_on(1);

	deactivate(cluster, 1);
	leg_fails(cluster, 1, NODE_NONE, true);
	assert_int_equal(command(cluster, 1, &DEGRADED_ACTIVATION, NULL), 0);
	deactivate(cluster, 1);
	snapshot_take(cluster, 0);
	pass_ms(cluster, 60000);

	leg_fails(cluster, 1, NODE_NONE, false);
	leg_fails(cluster, 0, NODE_NONE, true);
	assert_int_equal(command(cluster, 1, &FORCED_ACTIVATION, NULL), 0);
	leg_fails(cluster, 0, NODE_NONE, false);
	replace_leg(cluster, 0);
	deactivate(cluster, 1);
	snapshot_appears(cluster, 0);
	assert_activation_refused(cluster, 2, "split brain");
}

/* Node 1 continues without that leg, and removes its disk. */
static void give_up_and_remove(struct small_cluster *cluster, unsigned leg)
{
	struct superblock label = label_on_disk(cluster, 1 - leg);
	struct control_request removal = leg_command(leg, LEG_OUT, &label.legs[leg].disk);

	removal.change.removes = true;
	leg_fails(cluster, leg, NODE_NONE, true);
	assert_int_equal(command(cluster, 1, &FORCED_ACTIVATION, NULL), 0);
	assert_int_equal(command(cluster, 1, &removal, NULL), 0);
	deactivate(cluster, 1);
	leg_fails(cluster, leg, NODE_NONE, false);
}

TEST(split_brain_is_reported_after_each_side_has_removed_the_other)
{
	struct small_cluster *cluster = cluster_active_on(1);
	struct superblock kept;

	deactivate(cluster, 1);
	give_up_and_remove(cluster, 1);
	give_up_and_remove(cluster, 0);
	assert_activation_refused(cluster, 2, "split brain");

	/* `keep` chooses a third disk, and those two stay visible. */
	set_leg_0_aside(cluster);
	kept = label_on_disk(cluster, 0);
	kept.generation += KEEP_EPOCHS * GENERATION_EPOCH;
	kept.legs[0].disk.bytes[1] ^= 0x55;
	memset(metadata_on_disk(cluster, 0), 0, superblock_metadata_bytes(&kept));
	label_write(&kept, metadata_on_disk(cluster, 0));
	activate(cluster, 2);
}

TEST(disk_that_was_given_up_and_never_used_again_is_no_split_brain)
{
	struct small_cluster *cluster = cluster_active_on(1);

	deactivate(cluster, 1);
	snapshot_take(cluster, 0);
	leg_fails(cluster, 0, NODE_NONE, true);
	assert_int_equal(command(cluster, 1, &DEGRADED_ACTIVATION, NULL), 0);
	leg_fails(cluster, 0, NODE_NONE, false);
	replace_leg(cluster, 0);
	fail_leg(cluster, 1);
	replace_leg(cluster, 1);
	deactivate(cluster, 1);
	snapshot_appears(cluster, 0);
	activate(cluster, 2);
}

/* Node 2 has opened both disks, and a slow read holds it up while leg 1 fails. */
TEST(stalled_activation_does_not_write_to_a_disk_that_has_left)
{
	struct small_cluster *cluster = cluster_active_on(1);

	headers_wait(cluster, 2);
	command_begins(cluster, 2, &ACTIVATION);
	fail_leg(cluster, 1);
	headers_wait(cluster, NODE_NONE);
	headers_come(cluster);
	pass_ms(cluster, INTERVAL_MS);
	writes(cluster, 2, 5);
	assert_int_equal(header_on_disk(cluster, 0, 2).state, SLOT_IN_USE);
	assert_int_equal(header_on_disk(cluster, 1, 2).state, SLOT_EMPTY);
}

/* --- after `activate --degraded` --- */

/* Node 1 has failed leg 1, written to leg 0, and deactivated the mirror. Its daemon still runs. Node 2 sees only leg 1. */
static struct small_cluster *cluster_with_leg_0_lost(int64_t clock_s)
{
	struct small_cluster *cluster = cluster_new(true);

	clock_is_ahead(cluster, 1, clock_s);
	activate(cluster, 1);
	leg_fails(cluster, 1, 1, true);
	(void)ask(cluster, 1, ULOG_FLUSH, 5);
	pass_ms(cluster, 5000);
	assert_int_equal(label_on_disk(cluster, 0).legs[1].state, LEG_OUT);
	(void)ask(cluster, 1, ULOG_CLEAR_REGION, 5);
	deactivate(cluster, 1);
	assert_int_equal(header_on_disk(cluster, 1, 1).state, SLOT_IN_USE);
	leg_fails(cluster, 1, 1, false);
	leg_fails(cluster, 0, NODE_NONE, true);
	return cluster;
}

static struct small_cluster *cluster_beside_discarded_disk(int64_t clock_s)
{
	struct small_cluster *cluster = cluster_with_leg_0_lost(clock_s);

	assert_int_equal(command(cluster, 2, &FORCED_ACTIVATION, NULL), 0);
	writes(cluster, 2, 6);
	leg_fails(cluster, 0, NODE_NONE, false);
	return cluster;
}

static void assert_advice(struct small_cluster *cluster, node_id_t node, const char *words)
{
	struct core_status *status = status_of(cluster, node);

	assert_contains(status->mirrors[0].trouble.text, "split brain");
	assert_contains(status->mirrors[0].trouble.help, words);
	core_status_free(status);
}

/* The tool of `replace --wipe` runs on node 2. */
static void replace_leg_0_from_node_2(struct small_cluster *cluster)
{
	struct superblock label = label_on_disk(cluster, 1);
	struct control_request change;

	memset(metadata_on_disk(cluster, 0), 0, label.data_offset_bytes);
	label.legs[0].disk.bytes[0]++;
	label.legs[0].state = LEG_BUILDING;
	label.self = 0;
	label.generation = 1;
	superblock_encode(&label, metadata_on_disk(cluster, 0) + (size_t)superblock_block(1) * BLOCK_BYTES);
	change = leg_command(0, LEG_BUILDING, &label.legs[0].disk);
	assert_int_equal(command(cluster, 2, &change, NULL), 0);
	pass_ms(cluster, 30000);
	assert_both_legs_in_sync(cluster);
}

TEST(degraded_activation_does_not_wait_for_a_node_that_has_left)
{
	struct small_cluster *cluster = cluster_with_leg_0_lost(0);

	assert_int_equal(command(cluster, 2, &FORCED_ACTIVATION, NULL), 0);
	writes(cluster, 2, 6);
	pass_ms(cluster, 10000);
	assert_int_equal(header_on_disk(cluster, 1, 2).adopted[0], header_on_disk(cluster, 1, 1).life);
	activate(cluster, 1);
	writes(cluster, 1, 7);
}

/* The discarded disk has the higher generation if the clock of node 1 was ahead. */
TEST(restart_beside_a_discarded_disk_keeps_serving)
{
	for (int64_t clock_s = 0; clock_s <= 3600; clock_s += 3600) {
		struct small_cluster *cluster = cluster_beside_discarded_disk(clock_s);

		node_stop_daemon(cluster, 2);
		node_start(cluster, 2, false);
		pass_ms(cluster, 1000);
		writes(cluster, 2, 7);
		assert_true(marked_on_disk(cluster, 1, 2, 7));
		assert_false(marked_on_disk(cluster, 0, 2, 7));
		assert_advice(cluster, 2, "mirrorlogctl replace data 0 /dev/sda --wipe");
		replace_leg_0_from_node_2(cluster);
		cluster_free(cluster);
	}
}

TEST(surviving_disk_returns_beside_a_discarded_one)
{
	struct small_cluster *cluster = cluster_beside_discarded_disk(3600);

	leg_fails(cluster, 1, NODE_NONE, true);
	pass_ms(cluster, 5000);
	leg_gets_other_name(cluster, 1);
	leg_fails(cluster, 1, NODE_NONE, false);
	pass_ms(cluster, 40000);
	writes(cluster, 2, 7);
	assert_true(marked_on_disk(cluster, 1, 2, 7));
}

/* A reload suspends the devices for a moment, so the next daemon cannot see that they were running. */
TEST(restart_during_a_reload_beside_a_discarded_disk_keeps_serving)
{
	struct small_cluster *cluster = cluster_beside_discarded_disk(-3600);

	node_kill_daemon(cluster, 2);
	devices_are_suspended(cluster, 2);
	node_start(cluster, 2, false);
	pass_ms(cluster, 1000);
	writes(cluster, 2, 7);
	assert_true(marked_on_disk(cluster, 1, 2, 7));
}

TEST(both_nodes_advise_to_replace_a_discarded_disk)
{
	struct small_cluster *cluster = cluster_beside_discarded_disk(0);

	pass_ms(cluster, 31000);
	assert_activation_refused(cluster, 1,
				  "`replace --wipe`, or erased if it is no longer a leg (\"Split brain\" in "
				  "mirrorlog-rescue(7)). Next, on node 2: mirrorlogctl status");
	assert_advice(cluster, 2, "mirrorlogctl replace data 0 /dev/sda --wipe");
	replace_leg_0_from_node_2(cluster);
	activate(cluster, 1);
}

TEST(discarded_disk_does_not_block_a_new_one)
{
	struct small_cluster *cluster = cluster_beside_discarded_disk(3600);

	set_leg_0_aside(cluster);
	replace_leg_0_from_node_2(cluster);
	node_kill_daemon(cluster, 2);
	node_start(cluster, 2, false);
	pass_ms(cluster, 1000);
	writes(cluster, 2, 7);
	assert_both_legs_in_sync(cluster);
}

TEST(restart_beside_two_copies_of_a_failed_disk_keeps_serving)
{
	struct small_cluster *cluster = cluster_active_on(1);

	fail_leg(cluster, 0);
	set_leg_0_aside(cluster);
	node_kill_daemon(cluster, 1);
	node_start(cluster, 1, false);
	pass_ms(cluster, 1000);
	writes(cluster, 1, 7);
}

/* `keep` was run on a snapshot of leg 0, on another host. */
TEST(restart_beside_a_kept_snapshot_keeps_its_own_disks)
{
	struct small_cluster *cluster = cluster_active_on(1);
	struct superblock label = label_on_disk(cluster, 0);
	uint8_t *metadata = metadata_on_disk(cluster, 0), original[SUPERBLOCK_AREA_BYTES];

	memcpy(original, metadata, sizeof(original));
	memset(metadata, 0, sizeof(original));
	label.generation += KEEP_EPOCHS * GENERATION_EPOCH;
	label.legs[0].disk.bytes[0]++;
	label.legs[1].disk.bytes[0]++;
	label.legs[1].state = LEG_OUT;
	superblock_encode(&label, metadata);
	set_leg_0_aside(cluster);
	memcpy(metadata, original, sizeof(original));
	node_kill_daemon(cluster, 1);
	node_start(cluster, 1, false);
	pass_ms(cluster, 1000);
	writes(cluster, 1, 7);
	assert_true(marked_on_disk(cluster, 0, 1, 7) && marked_on_disk(cluster, 1, 1, 7));
}

TEST(rolled_back_disk_is_no_split_brain_to_a_later_search)
{
	struct small_cluster *cluster = cluster_active_on(1);

	fail_leg(cluster, 1);
	snapshot_take(cluster, 0);
	headers_wait(cluster, 2);
	command_begins(cluster, 2, &ACTIVATION);
	members_are(cluster, 5);
	re_add_leg(cluster, 1);
	snapshot_restore(cluster, 0);
	pass_ms(cluster, 2 * INTERVAL_MS);
	assert_leg_rejected(cluster, 1, 0, DISK_STALE);
	members_are(cluster, 7);
	headers_wait(cluster, NODE_NONE);
	headers_come(cluster);
	assert_int_equal(command_ends(cluster, 2, NULL), 0);
	writes(cluster, 2, 5);
}
