/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The heartbeat check of protocol/HEARTBEAT: when it runs, which evidence it uses, and what follows a rejection. */
#include <errno.h>
#include <string.h>

#include "protocol/disk/superblock_v1.h"
#include "tests/scenarios/more_legs.h"
#include "daemon/core/timers.h"
#include "tests/scenarios/old_releases.h"
#include "tests/unit/runner.h"

#define FAILOVER_MS 200 /* from the rejection until the leg is out */

static void roll_back_two_heartbeats(struct small_cluster *cluster, unsigned leg)
{
	snapshot_take(cluster, leg);
	pass_ms(cluster, 2 * INTERVAL_MS);
	snapshot_restore(cluster, leg);
}

static void await_next_check(struct small_cluster *cluster)
{
	pass_ms(cluster, INTERVAL_MS + FAILOVER_MS);
}

/* Leg 1 is out, so it holds no receipt for later heartbeats. */
static struct small_cluster *degraded_cluster(node_id_t nodes)
{
	struct small_cluster *cluster = cluster_active_on(nodes);

	fail_leg(cluster, 1);
	pass_ms(cluster, 2 * INTERVAL_MS);
	return cluster;
}

static void assert_only_leg_rejected(struct small_cluster *cluster, node_id_t node)
{
	assert_contains(last_error_of(cluster, node), disk_fault_text(DISK_STALE));
	assert_true(leg_is_suspended(cluster, node, 0));
}

/* A sector of the superblock area that holds neither a superblock nor a heartbeat. */
static uint8_t *unused_sector(struct small_cluster *cluster, unsigned leg)
{
	return metadata_on_disk(cluster, leg) + BLOCK_BYTES + (size_t)3 * SECTOR_BYTES;
}

/* --- during a reload --- */

TEST(a_waiting_reload_is_told_not_to_resume_the_reads_of_a_rejected_disk)
{
	struct small_cluster *cluster = cluster_active_on(1);

	helper_gets_stuck(cluster);
	reader_health_is(cluster, 1, "RR");
	pass_ms(cluster, INTERVAL_MS);
	assert_true(last_plan_of(cluster, 1).replace);
	assert_int_equal(work_of(cluster).effects[EFFECT_HOLD_READS], 0);
	roll_back_two_heartbeats(cluster, 0);
	await_next_check(cluster);
	assert_int_equal(work_of(cluster).effects[EFFECT_HOLD_READS], 1);
	stuck_helper_ends(cluster, 1, -ECANCELED);
	pass_ms(cluster, 5 * INTERVAL_MS);
	assert_int_equal(label_on_disk(cluster, 1).legs[0].state, LEG_OUT);
}

/* --- at activation --- */

TEST(rolled_back_leg_is_refused_at_activation)
{
	for (unsigned leg = 0; leg < LEGS_MIN; leg++) {
		struct small_cluster *cluster = cluster_active_on(1);

		snapshot_take(cluster, leg);
		pass_ms(cluster, 2 * INTERVAL_MS);
		node_crashes(cluster, 1);
		snapshot_restore(cluster, leg);
		assert_activation_refused(cluster, 2, disk_fault_text(DISK_STALE));
		assert_int_equal(command(cluster, 2, &DEGRADED_ACTIVATION, NULL), 0);
		assert_int_equal(label_on_disk(cluster, 1 - leg).legs[leg].state, LEG_OUT);
		cluster_free(cluster);
	}
}

TEST(superblock_of_a_rolled_back_leg_does_not_fail_the_intact_one)
{
	struct small_cluster *cluster = degraded_cluster(1);

	snapshot_take(cluster, 0);
	re_add_leg(cluster, 1);
	deactivate(cluster, 1);
	snapshot_restore(cluster, 0);
	assert_activation_refused(cluster, 1, "if you continue without it");
}

/* The receipts on the other leg tell the two apart, so they are not refused as duplicates. */
TEST(outdated_snapshot_does_not_prevent_the_activation)
{
	struct small_cluster *cluster = cluster_active_on(1);

	snapshot_take(cluster, 0);
	pass_ms(cluster, 2 * INTERVAL_MS);
	deactivate(cluster, 1);
	snapshot_appears(cluster, 0);
	activate(cluster, 1);
	writes(cluster, 1, 5);
	assert_true(marked_on_disk(cluster, 0, 1, 5));
	assert_both_legs_in_sync(cluster);
}

/* The administrator has continued with the older disk. The newer one returns, and must not be re-added either. */
TEST(receipts_of_a_failed_leg_do_not_reject_the_leg_in_use)
{
	struct small_cluster *cluster = cluster_active_on(1);
	struct heartbeats returning, source;

	snapshot_take(cluster, 0);
	deactivate(cluster, 1);
	snapshot_restore(cluster, 0);
	leg_fails(cluster, 1, NODE_NONE, true);
	assert_int_equal(command(cluster, 1, &FORCED_ACTIVATION, NULL), 0);
	deactivate(cluster, 1);
	leg_fails(cluster, 1, NODE_NONE, false);
	activate(cluster, 1);
	returning = heartbeats_on_disk(cluster, 1);
	source = heartbeats_on_disk(cluster, 0);
	assert_int_equal(heartbeats_judge_returning(&returning, &source).kind, DISK_STALE);
}

TEST(deactivation_leaves_no_detection_window)
{
	struct small_cluster *cluster = cluster_active_on(1);

	snapshot_take(cluster, 0);
	writes(cluster, 1, 5);
	deactivate(cluster, 1);
	snapshot_restore(cluster, 0);
	assert_activation_refused(cluster, 1, disk_fault_text(DISK_STALE));
}

TEST(activation_leaves_a_receipt_before_the_first_write)
{
	struct small_cluster *cluster = cluster_active_on(1);

	snapshot_take(cluster, 0);
	activate(cluster, 2);
	writes(cluster, 2, 5);
	node_crashes(cluster, 2); /* first, because as the new leader it would write another heartbeat */
	node_crashes(cluster, 1);
	snapshot_restore(cluster, 0);
	assert_activation_refused(cluster, 3, disk_fault_text(DISK_STALE));
}

TEST(activation_leaves_a_receipt_on_a_disk_that_answers_late)
{
	struct small_cluster *cluster = cluster_active_on(1);

	deactivate(cluster, 1);
	snapshot_take(cluster, 0);
	reads_wait(cluster, 1, true);
	command_begins(cluster, 1, &ACTIVATION);
	pass_ms(cluster, 2 * INTERVAL_MS);
	reads_wait(cluster, 1, false);
	assert_int_equal(command_ends(cluster, 1, NULL), 0);
	writes(cluster, 1, 5);
	node_crashes(cluster, 1);
	snapshot_restore(cluster, 0);
	assert_activation_refused(cluster, 2, disk_fault_text(DISK_STALE));
}

/* Both heartbeats are in flight, and only one of them lands. */
TEST(power_cut_between_the_two_writes_costs_no_rebuild)
{
	for (unsigned leg = 0; leg < LEGS_MIN; leg++) {
		struct small_cluster *cluster = cluster_active_on(1);
		uint64_t count = heartbeats_on_disk(cluster, 1 - leg).nodes[0].newest.count;

		snapshot_take(cluster, leg);
		writes_wait(cluster, true);
		pass_ms(cluster, INTERVAL_MS);
		assert_int_equal(heartbeats_on_disk(cluster, 1 - leg).nodes[0].newest.count, count + 1);
		node_crashes(cluster, 1);
		snapshot_restore(cluster, leg);
		writes_wait(cluster, false);
		activate(cluster, 1);
		await_next_check(cluster);
		assert_both_legs_in_sync(cluster);
		assert_int_equal(work_of(cluster).effects[EFFECT_COPY], 0);
		cluster_free(cluster);
	}
}

/* --- in use --- */

TEST(rolled_back_leg_fails_within_one_interval)
{
	for (unsigned leg = 0; leg < LEGS_MIN; leg++) {
		struct small_cluster *cluster = cluster_active_on(2);

		roll_back_two_heartbeats(cluster, leg);
		await_next_check(cluster);
		assert_leg_rejected(cluster, 1, leg, DISK_STALE);
		assert_ptr_equal(data_read_by(cluster, 2, 5), data_on_disk(cluster, 1 - leg, 5));
		writes(cluster, 2, 5);
		cluster_free(cluster);
	}
}

TEST(rejected_leg_is_suspended_without_quorum)
{
	struct small_cluster *cluster = cluster_active_on(1);

	members_are(cluster, 6);
	roll_back_two_heartbeats(cluster, 0);
	await_next_check(cluster);
	assert_true(leg_is_suspended(cluster, 1, 0));
	assert_both_legs_in_sync(cluster);
}

/* The other leg learns of a heartbeat only with the next one, which a rejection must bring forward. */
TEST(rejection_leaves_a_receipt_on_the_other_leg)
{
	struct small_cluster *cluster = cluster_active_on(1);

	members_are(cluster, 6);
	snapshot_take(cluster, 0);
	pass_ms(cluster, INTERVAL_MS);
	snapshot_restore(cluster, 0);
	command_begins(cluster, 1, &(struct control_request){.type = CONTROL_VERIFY, .name = MIRROR});
	assert_contains(last_error_of(cluster, 1), disk_fault_text(DISK_STALE));
	memset(record_file_of(cluster, 1)->sector, 0, SECTOR_BYTES);
	node_crashes(cluster, 1);
	assert_activation_refused(cluster, 2, disk_fault_text(DISK_STALE));
}

/* The proposal waits for node 2. Until then node 1 writes its slot to both disks. */
TEST(leg_is_still_checked_while_it_is_being_failed)
{
	struct small_cluster *cluster = cluster_active_on(2);
	const struct superblock label = label_on_disk(cluster, 1);
	const struct control_request failure = leg_command(1, LEG_OUT, &label.legs[1].disk);

	node_hangs(cluster, 2);
	command_begins(cluster, 1, &failure);
	/* the leader waits for node 2 to check the surviving leg */
	pass_ms(cluster, TURN_NS / NS_PER_MS + 1000);
	assert_true(label_on_disk(cluster, 0).proposal.wanted);
	*unused_sector(cluster, 1) = 1;
	await_next_check(cluster);
	(void)ask(cluster, 1, ULOG_FLUSH, 5);
	assert_true(marked_on_disk(cluster, 0, 1, 5));
	assert_false(marked_on_disk(cluster, 1, 1, 5));
}

TEST(resync_checks_the_source_before_each_window)
{
	struct small_cluster *cluster = cluster_new(false);
	uint64_t copies;

	copies_wait(cluster, true);
	activate(cluster, 1);
	pass_ms(cluster, INTERVAL_MS + INTERVAL_MS / 2);
	copies = work_of(cluster).effects[EFFECT_COPY];
	assert_int_equal(copies, 1);
	roll_back_two_heartbeats(cluster, 0);
	copies_wait(cluster, false);
	await_next_check(cluster);
	assert_int_equal(work_of(cluster).effects[EFFECT_COPY], copies);
	assert_only_leg_rejected(cluster, 1);
}

/* --- receipts other than those on the other leg --- */

TEST(own_writes_expose_a_rollback_of_the_only_leg)
{
	struct small_cluster *cluster = degraded_cluster(1);

	roll_back_two_heartbeats(cluster, 0);
	await_next_check(cluster);
	assert_only_leg_rejected(cluster, 1);
}

TEST(run_directory_exposes_a_rollback_during_a_daemon_restart)
{
	struct small_cluster *cluster = degraded_cluster(1);

	roll_back_two_heartbeats(cluster, 0);
	node_kill_daemon(cluster, 1);
	node_start(cluster, 1, false);
	await_next_check(cluster);
	assert_contains(last_error_of(cluster, 1), disk_fault_text(DISK_STALE));
	assert_false(ask(cluster, 1, ULOG_FLUSH, 5).given);
}

/* Only the newest superblock is lost, as when no heartbeat lies between the snapshot and the rollback. */
TEST(older_superblock_exposes_a_rollback)
{
	struct small_cluster *cluster = cluster_active_on(1);
	struct superblock earlier = label_on_disk(cluster, 0);

	earlier.generation -= GENERATION_EPOCH;
	for (size_t block = 0; block < BLOCKS_PER_NODE; block++) {
		uint8_t encoded[BLOCK_BYTES];

		superblock_encode(&earlier, encoded);
		memcpy(metadata_on_disk(cluster, 0) + block * BLOCK_BYTES, encoded, ACCEPT_OFFSET);
	}
	await_next_check(cluster);
	assert_leg_rejected(cluster, 1, 0, DISK_STALE);
}

/* --- faults that a disk shows by itself --- */

/* The heartbeat that lands after the rollback satisfies every receipt. */
static void restore_between_read_and_write(struct small_cluster *cluster, unsigned leg)
{
	reads_wait(cluster, leg, true);
	pass_ms(cluster, INTERVAL_MS);
	snapshot_restore(cluster, leg);
	reads_wait(cluster, leg, false);
}

TEST(gap_between_the_counts_exposes_a_rollback)
{
	struct small_cluster *cluster = cluster_active_on(1);

	snapshot_take(cluster, 0);
	pass_ms(cluster, 2 * INTERVAL_MS);
	restore_between_read_and_write(cluster, 0);
	await_next_check(cluster);
	assert_leg_rejected(cluster, 1, 0, DISK_STALE);
}

TEST(lone_heartbeat_exposes_a_rollback)
{
	struct small_cluster *cluster = cluster_active_on(1);

	deactivate(cluster, 1);
	activate(cluster, 2);
	pass_ms(cluster, 2 * INTERVAL_MS + INTERVAL_MS / 2);
	snapshot_take(cluster, 0);
	activate(cluster, 3);
	node_crashes(cluster, 2);
	tables_of_node_wait(cluster, 3); /* so it cannot fail the leg */
	restore_between_read_and_write(cluster, 0);
	node_crashes(cluster, 3);
	assert_int_equal(heartbeats_on_disk(cluster, 0).nodes[2].stored, 1);
	assert_int_equal(heartbeats_on_disk(cluster, 0).fault.kind, DISK_STALE);
	assert_activation_refused(cluster, 1, disk_fault_text(DISK_STALE));
}

TEST(foreign_sector_fails_the_leg)
{
	struct small_cluster *cluster = cluster_active_on(1);

	*unused_sector(cluster, 0) = 1;
	await_next_check(cluster);
	assert_leg_rejected(cluster, 1, 0, DISK_OVERWRITTEN);
}

TEST(heartbeat_of_another_disk_fails_the_leg)
{
	struct small_cluster *cluster = cluster_active_on(1);

	for (size_t at = HEARTBEAT_OFFSET; at < HEARTBEAT_NODE_BYTES; at += BLOCK_BYTES)
		memcpy(metadata_on_disk(cluster, 0) + at, metadata_on_disk(cluster, 1) + at, SECTOR_BYTES);
	await_next_check(cluster);
	assert_leg_rejected(cluster, 1, 0, DISK_OVERWRITTEN);
}

TEST(contended_disk_suspends_both_legs)
{
	struct small_cluster *cluster = cluster_active_on(1);

	twin_writes_heartbeat(cluster, 0, 1);
	await_next_check(cluster);
	assert_contains(last_error_of(cluster, 1), disk_fault_text(DISK_CONTENDED));
	assert_true(leg_is_suspended(cluster, 1, 0));
	assert_true(leg_is_suspended(cluster, 1, 1));
	assert_both_legs_in_sync(cluster);
}

/* --- two consecutive reads --- */

TEST(fault_in_a_single_read_does_not_fail_the_leg)
{
	struct small_cluster *cluster = cluster_active_on(1);

	*unused_sector(cluster, 0) = 1;
	reads_wait(cluster, 0, true);
	pass_ms(cluster, INTERVAL_MS);
	*unused_sector(cluster, 0) = 0;
	reads_wait(cluster, 0, false);
	await_next_check(cluster);
	assert_string_equal(last_error_of(cluster, 1), "");
	assert_both_legs_in_sync(cluster);
}

TEST(fault_in_a_single_search_does_not_refuse_the_activation)
{
	struct small_cluster *cluster = cluster_new(true);

	*unused_sector(cluster, 0) = 1;
	searches_wait(cluster, true);
	command_begins(cluster, 1, &ACTIVATION);
	*unused_sector(cluster, 0) = 0;
	searches_wait(cluster, false);
	pass_ms(cluster, FAILOVER_MS);
	assert_int_not_equal(table_of(cluster, 1), 0);
}

/* --- after a rejection --- */

/* The kernel may have read or written the disk while it was wrong, even if it looks intact again. */
TEST(rejected_disk_is_not_reopened)
{
	struct small_cluster *cluster = degraded_cluster(1);

	*unused_sector(cluster, 0) = 1;
	await_next_check(cluster);
	*unused_sector(cluster, 0) = 0;
	pass_ms(cluster, 60000);
	assert_true(leg_is_suspended(cluster, 1, 0));
}

TEST(rejected_disk_is_not_re_added)
{
	struct small_cluster *cluster = cluster_active_on(1);
	const struct superblock label = label_on_disk(cluster, 0);
	const struct control_request re_add = leg_command(0, LEG_BUILDING, &label.legs[0].disk);
	const char *text;

	roll_back_two_heartbeats(cluster, 0);
	await_next_check(cluster);
	assert_int_equal(command(cluster, 1, &re_add, &text), -EBUSY);
	assert_contains(text, "needs a full rebuild");
	replace_leg(cluster, 0);
}

TEST(restarted_daemon_deactivates_without_its_rejected_disk)
{
	const struct control_request end = {.type = CONTROL_DEACTIVATE, .name = MIRROR};
	struct small_cluster *cluster = degraded_cluster(1);
	struct core_status *status;
	const char *text;

	roll_back_two_heartbeats(cluster, 0);
	node_kill_daemon(cluster, 1);
	node_start(cluster, 1, false);
	await_next_check(cluster);
	mirror_is_open(cluster, 1, true);
	assert_int_equal(command(cluster, 1, &end, &text), -EBUSY);
	assert_contains(text, "in use");
	assert_true(leg_is_suspended(cluster, 1, 0));
	assert_false(ask(cluster, 1, ULOG_FLUSH, 5).given);
	mirror_is_open(cluster, 1, false);
	helper_gets_stuck(cluster);
	command_begins(cluster, 1, &end);
	assert_true(answer_of(cluster, 1).given);
	assert_true(ask(cluster, 1, ULOG_PRESUSPEND, 0).given);
	assert_true(ask(cluster, 1, ULOG_GET_RESYNC_WORK, 0).given);
	stuck_helper_ends(cluster, 1, 0);
	assert_int_equal(command_ends(cluster, 1, NULL), 0);
	assert_false(marked_on_disk(cluster, 0, 1, 5));
	assert_true(last_plan_of(cluster, 1).remove);
	assert_int_equal(header_on_disk(cluster, 0, 1).state, SLOT_IN_USE);
	status = status_of(cluster, 1);
	assert_int_equal(status->mirror_count, 0);
	core_status_free(status);
}

/* --- a visible snapshot --- */

TEST(visible_snapshot_does_not_displace_a_disk_in_use)
{
	struct small_cluster *cluster = cluster_active_on(1);

	snapshot_take(cluster, 0);
	snapshot_appears(cluster, 0);
	node_kill_daemon(cluster, 1);
	node_start(cluster, 1, false);
	pass_ms(cluster, FAILOVER_MS);
	writes(cluster, 1, 5);
	assert_true(marked_on_disk(cluster, 0, 1, 5));
	assert_both_legs_in_sync(cluster);
}

/* --- a disk's first heartbeats --- */

TEST(new_disk_has_receipts_once_it_is_in_sync)
{
	struct small_cluster *cluster = cluster_active_on(1);

	snapshot_take(cluster, 0);
	fail_leg(cluster, 1);
	begin_replacement(cluster, 1);
	pass_ms(cluster, FAILOVER_MS);
	assert_both_legs_in_sync(cluster);
	node_crashes(cluster, 1);
	snapshot_restore(cluster, 0);
	assert_activation_refused(cluster, 1, disk_fault_text(DISK_STALE));
}

/* The resync is paused, because its writes to the slot would come first. */
static void heartbeat_of_joining_disk_waits(struct small_cluster *cluster)
{
	const struct control_request pause = command_for(CONTROL_COPY_PAUSE, "");

	assert_int_equal(command(cluster, 1, &pause, NULL), 0);
	next_write_waits(cluster, 1, 1);
}

/* The disk is zeroed between node 1's check of it and its first write, for which the decision to admit it is pending. */
TEST(first_heartbeat_does_not_revive_a_zeroed_disk)
{
	struct small_cluster *cluster = degraded_cluster(1);
	struct superblock superblock = label_on_disk(cluster, 0);
	uint8_t *metadata = metadata_on_disk(cluster, 1);
	struct control_request change;

	memset(metadata, 0, superblock.data_offset_bytes);
	superblock.legs[1].disk.bytes[0]++;
	superblock.legs[1].state = LEG_BUILDING;
	superblock.self = 1;
	superblock.generation = 1;
	superblock_encode(&superblock, metadata);
	change = leg_command(1, LEG_BUILDING, &superblock.legs[1].disk);
	heartbeat_of_joining_disk_waits(cluster);
	command_begins(cluster, 1, &change);
	pass_ms(cluster, FAILOVER_MS);
	assert_int_equal(heartbeats_on_disk(cluster, 1).nodes[0].stored, 1);
	memset(metadata, 0, BLOCK_BYTES);
	assert_int_equal(superblock_decode(metadata, &superblock), SUPERBLOCK_NONE);
	writes_wait(cluster, false);
	await_next_check(cluster);
	assert_leg_rejected(cluster, 1, 1, DISK_STALE);
}

/* mirrorlogctl has written both blocks, and the first heartbeat brings one of them back after the disk was zeroed. */
TEST(lone_superblock_beside_a_first_heartbeat_is_stale)
{
	struct small_cluster *cluster = cluster_active_on(1);
	struct superblock superblock = label_on_disk(cluster, 0);
	uint8_t *blocks = metadata_on_disk(cluster, 0) + HEARTBEAT_NODE_BYTES;

	superblock_encode(&superblock, blocks + BLOCK_BYTES);
	command_is_sent(cluster, 2, &ACTIVATION);
	for (unsigned step = 0; step < 1000 && heartbeats_on_disk(cluster, 0).nodes[1].stored < 2; step++)
		(void)command_takes_step(cluster, 2);
	assert_int_equal(heartbeats_on_disk(cluster, 0).fault.kind, DISK_INTACT);
	assert_int_equal(heartbeats_on_disk(cluster, 0).nodes[1].stored, BLOCKS_PER_NODE);

	/* Only the write of the first heartbeat lands after the zeroes. */
	memset(metadata_on_disk(cluster, 0), 0, HEARTBEAT_NODE_BYTES + BLOCK_BYTES);
	assert_int_equal(heartbeats_on_disk(cluster, 0).nodes[1].newest.count,
			 heartbeat_era_base(superblock_era(&superblock)) + 1);
	assert_int_equal(heartbeats_on_disk(cluster, 0).fault.kind, DISK_STALE);
}

TEST(torn_write_does_not_hide_a_rollback_to_version_1)
{
	struct small_cluster *cluster = cluster_of_format_1(true);
	uint8_t sector[SECTOR_BYTES];

	snapshot_take(cluster, 0);
	activate(cluster, 1);
	pass_ms(cluster, 2 * INTERVAL_MS);
	node_crashes(cluster, 1);
	memcpy(sector, metadata_on_disk(cluster, 0), sizeof(sector));
	snapshot_restore(cluster, 0);
	memcpy(metadata_on_disk(cluster, 0), sector, sizeof(sector));
	assert_activation_refused(cluster, 2, disk_fault_text(DISK_STALE));
}

/* The superblock that ended the rebuild in version 1 has reached only the source. */
TEST(leg_that_missed_its_promotion_gets_a_receipt_at_activation)
{
	struct small_cluster *cluster = cluster_of_format_1(false);
	struct superblock promoted = label_on_disk(cluster, 0);

	promoted.generation += GENERATION_NODES;
	promoted.legs[1].state = LEG_GOOD;
	label_write(&promoted, metadata_on_disk(cluster, 0));
	snapshot_take(cluster, 1);
	writes_wait_from_superblock(cluster, 1);
	command_begins(cluster, 1, &ACTIVATION);
	pass_ms(cluster, FAILOVER_MS);
	snapshot_restore(cluster, 1);

	const struct heartbeats source = heartbeats_on_disk(cluster, 0),
				restored = heartbeats_on_disk(cluster, 1);

	assert_int_equal(heartbeats_judge(&restored, &source).kind, DISK_STALE);
}

TEST(receipts_of_a_node_that_came_and_went_during_an_activation_count)
{
	struct small_cluster *cluster = cluster_new(true);

	snapshot_take(cluster, 1);
	headers_wait(cluster, 1);
	command_begins(cluster, 1, &ACTIVATION);
	activate(cluster, 2);
	deactivate(cluster, 2);
	snapshot_restore(cluster, 1);
	headers_wait(cluster, NODE_NONE);
	headers_come(cluster);
	assert_int_not_equal(command_ends(cluster, 1, NULL), 0);
	assert_contains(last_answer_of(cluster, 1), disk_fault_text(DISK_STALE));
}

TEST(joining_disk_is_checked_while_a_vote_is_missing)
{
	struct small_cluster *cluster = degraded_cluster(2);
	const struct superblock superblock = label_on_disk(cluster, 0);
	const struct control_request join = leg_command(1, LEG_BUILDING, &superblock.legs[1].disk);

	tables_of_node_wait(cluster, 2);
	command_begins(cluster, 1, &join);
	pass_ms(cluster, FAILOVER_MS);
	memset(unused_sector(cluster, 1), 1, SECTOR_BYTES);
	await_next_check(cluster);
	assert_true(label_on_disk(cluster, 0).proposal.wanted);
	assert_contains(last_error_of(cluster, 1), disk_fault_text(DISK_OVERWRITTEN));
}

TEST(overwritten_disk_stays_rejected_when_that_block_becomes_unreadable)
{
	for (size_t at = 0; at < HEARTBEAT_NODE_BYTES; at += BLOCK_BYTES) {
		struct small_cluster *cluster = cluster_active_on(1);

		deactivate(cluster, 1);
		/* Its heartbeat shows that the disk was in use, even if no record does. */
		memset(record_file_of(cluster, 1)->sector, 0, SECTOR_BYTES);
		node_crashes(cluster, 1);
		memset(metadata_on_disk(cluster, 1) + at, 1, BLOCK_BYTES);
		assert_activation_refused(cluster, 1, disk_fault_text(DISK_OVERWRITTEN));
		node_crashes(cluster, 1);
		block_becomes_unreadable(cluster, 1, at);
		assert_activation_refused(cluster, 1, disk_fault_text(DISK_OVERWRITTEN));
		cluster_free(cluster);
	}
}

TEST(lost_placeholder_is_not_written_again)
{
	struct small_cluster *cluster = cluster_active_on(1);
	const struct superblock superblock = label_on_disk(cluster, 0);
	uint8_t *blocks = metadata_on_disk(cluster, 0) + HEARTBEAT_NODE_BYTES;
	const uint8_t *first = blocks + BLOCK_BYTES + HEARTBEAT_OFFSET;

	superblock_encode(&superblock, blocks + BLOCK_BYTES);
	writes_of_node_wait(cluster, 2);
	command_begins(cluster, 2, &ACTIVATION);
	assert_memory_equal(blocks + HEARTBEAT_OFFSET, "mirrorlogd hold ", SECTOR_TITLE_BYTES);
	memset(blocks, 0, BLOCK_BYTES);
	next_write_waits(cluster, 2, 0);
	writes_wait(cluster, false);
	assert_false(sector_is_own(blocks + HEARTBEAT_OFFSET));
	/* It names no superblock, because the other block was still blank. */
	assert_memory_equal(first, "mirrorlogd beat ", SECTOR_TITLE_BYTES);
	assert_int_equal(bytes_get_u64(first + 85), 0);
	writes_wait(cluster, false);
	assert_int_equal(command_ends(cluster, 2, NULL), 0);
}

/* Release 0.2 has left the failure of leg 1 open. */
TEST(failing_disk_gets_no_first_heartbeat)
{
	struct small_cluster *cluster = cluster_of_format_1(true);
	struct superblock superblock = label_on_disk(cluster, 0);

	superblock.generation += GENERATION_NODES;
	superblock.proposal = leg_command(1, LEG_OUT, &superblock.legs[1].disk).change;
	superblock_encode(&superblock, metadata_on_disk(cluster, 0) +
					   (size_t)superblock_block(superblock.generation) * BLOCK_BYTES);
	activate(cluster, 1);
	assert_int_equal(label_on_disk(cluster, 0).legs[1].state, LEG_OUT);
	assert_int_equal(heartbeats_on_disk(cluster, 1).nodes[0].stored, 0);
}

/* One unreadable block must hide no decision, and a write that lands after a rollback must leave a gap. */
TEST(each_record_is_in_both_blocks_beside_consecutive_heartbeats)
{
	struct small_cluster *cluster = cluster_active_on(1);
	uint64_t before = heartbeats_on_disk(cluster, 0).nodes[0].newest.count;
	struct heartbeats after;

	fail_leg(cluster, 1);
	for (size_t block = 0; block < BLOCKS_PER_NODE; block++) {
		struct accept_record accepted;
		struct superblock label;

		assert_int_equal(superblock_decode_block(metadata_on_disk(cluster, 0) + block * BLOCK_BYTES,
							 &label),
				 SUPERBLOCK_GOOD);
		assert_int_equal(label.legs[1].state, LEG_OUT);
		assert_true(accept_decode(metadata_on_disk(cluster, 0) + block * BLOCK_BYTES, &accepted));
		assert_int_equal(accepted.next.generation, label.generation);
	}
	after = heartbeats_on_disk(cluster, 0);
	assert_int_equal(after.fault.kind, DISK_INTACT);
	assert_true(after.nodes[0].newest.count >= before + 3 * BLOCKS_PER_NODE);
}

TEST(activation_is_answered_if_a_disk_is_rejected_meanwhile)
{
	struct small_cluster *cluster = cluster_active_on(1);
	const char *text;

	deactivate(cluster, 1);
	snapshot_take(cluster, 1);
	labels_wait(cluster, 1);
	command_begins(cluster, 1, &ACTIVATION);
	pass_ms(cluster, 2 * INTERVAL_MS);
	snapshot_restore(cluster, 1);
	pass_ms(cluster, 2 * INTERVAL_MS);
	labels_wait(cluster, NODE_NONE);
	labels_come(cluster);
	assert_int_equal(command_ends(cluster, 1, &text), -EIO);
	assert_contains(text, "leg 1 of data (/dev/sdb) is refused");
	assert_contains(text, "--degraded");
	assert_int_equal(command(cluster, 1, &DEGRADED_ACTIVATION, NULL), 0);
	writes(cluster, 1, 5);
}

/* `release` has turned leg 1 into a plain disk, on which the node's slot would be a file. */
TEST(a_disk_that_is_reused_while_an_activation_waits_is_not_written)
{
	static uint8_t contents[SUPERBLOCK_AREA_BYTES + CLUSTER_NODES * BLOCK_BYTES];
	struct small_cluster *cluster = cluster_active_on(1);

	deactivate(cluster, 1);
	headers_wait(cluster, 1);
	command_begins(cluster, 1, &ACTIVATION);
	members_are(cluster, 1); /* after the search for the disks */
	headers_wait(cluster, NODE_NONE);
	headers_come(cluster);
	pass_ms(cluster, 5 * INTERVAL_MS);
	memset(contents, 0x5a, sizeof(contents));
	memcpy(metadata_on_disk(cluster, 1), contents, sizeof(contents));
	members_are(cluster, 7);
	pass_ms(cluster, 30 * INTERVAL_MS);
	assert_true(memcmp(metadata_on_disk(cluster, 1), contents, sizeof(contents)) == 0);
}

/* After two restarts neither daemon knows which legs its kernel ran, so only the command can fail the disk. Node 2 must stop for it. */
TEST(node_with_a_rejected_disk_stops_for_degraded_activation)
{
	struct small_cluster *cluster = cluster_active_on(2);

	roll_back_two_heartbeats(cluster, 1);
	for (unsigned restart = 0; restart < 2; restart++) {
		for (node_id_t node = 1; node <= 2; node++)
			node_kill_daemon(cluster, node);
		for (node_id_t node = 1; node <= 2; node++)
			node_start(cluster, node, false);
		pass_ms(cluster, 2 * INTERVAL_MS);
	}
	command_begins(cluster, 1, &DEGRADED_ACTIVATION);
	pass_ms(cluster, 30000);
	assert_int_equal(command_ends(cluster, 1, NULL), 0);
	assert_int_equal(label_on_disk(cluster, 0).legs[1].state, LEG_OUT);
	writes(cluster, 1, 5);
	writes(cluster, 2, 6);
}

/* Node 2 learns only after the rollback that it was declared dead. Frozen legs would keep that disk from being replaced. */
TEST(node_with_a_rejected_disk_drains_when_it_stops)
{
	struct small_cluster *cluster = cluster_active_on(2);

	headers_wait(cluster, 2);
	members_are(cluster, 5);
	node_is_dead(cluster, 2);
	pass_ms(cluster, 1000);
	flushes_wait(cluster, true);
	roll_back_two_heartbeats(cluster, 1);
	await_next_check(cluster);
	assert_true(leg_is_suspended(cluster, 2, 1));
	headers_wait(cluster, NODE_NONE);
	headers_come(cluster);
	pass_ms(cluster, 3000);
	assert_true(last_plan_of(cluster, 2).suspended);
}

TEST(failed_deactivation_does_not_revive_an_incarnation_that_has_ended)
{
	const struct control_request end = {.type = CONTROL_DEACTIVATE, .name = MIRROR};
	struct small_cluster *cluster = degraded_cluster(1);
	struct core_status *status;

	mirror_is_suspended(cluster, 1);
	node_kill_daemon(cluster, 1);
	helper_gets_stuck(cluster);
	node_start(cluster, 1, false);
	roll_back_two_heartbeats(cluster, 0);
	await_next_check(cluster);
	stuck_helper_ends(cluster, 1, -EIO);
	pass_ms(cluster, 2000);
	mirror_is_open(cluster, 1, true);
	assert_int_equal(command(cluster, 1, &end, NULL), -EBUSY);
	status = status_of(cluster, 1);
	assert_false(status->mirrors[0].active);
	core_status_free(status);
	mirror_is_open(cluster, 1, false);
	deactivate(cluster, 1);
}

/* Each read of node 1 is the late one in turn. Its own heartbeats show only a rollback that follows the first of them. */
TEST(receipts_of_a_node_that_came_and_went_during_the_first_heartbeat_count)
{
	bool has_slot = false;

	for (unsigned reads = 0; !has_slot; reads++) {
		struct small_cluster *cluster = cluster_new(true);

		assert_in_range(reads, 0, 6);
		activate(cluster, 2);
		deactivate(cluster, 2);
		snapshot_take(cluster, 1);
		heartbeats_wait(cluster, 1);
		command_begins(cluster, 1, &ACTIVATION);
		for (unsigned i = 0; i < reads; i++)
			labels_come(cluster);
		has_slot = header_on_disk(cluster, 0, 1).state == SLOT_IN_USE;
		members_are(cluster, 6);
		activate(cluster, 3);
		deactivate(cluster, 3);
		snapshot_restore(cluster, 1);
		members_are(cluster, 7);
		heartbeats_wait(cluster, NODE_NONE);
		labels_come(cluster);
		await_next_check(cluster);
		assert_contains(last_error_of(cluster, 1), disk_fault_text(DISK_STALE));
		cluster_free(cluster);
	}
}

TEST(degraded_activation_fails_a_source_that_an_activating_node_has_rejected)
{
	struct small_cluster *cluster = cluster_with_legs(4);

	snapshot_take(cluster, 0);
	for (node_id_t node = 1; node <= CLUSTER_NODES; node++)
		deactivate(cluster, node);
	labels_wait(cluster, 2);
	command_begins(cluster, 2, &ACTIVATION);
	snapshot_restore(cluster, 0);
	leg_fails(cluster, 2, NODE_NONE, true);
	await_next_check(cluster);
	labels_wait(cluster, NODE_NONE);
	labels_come(cluster);
	pass_ms(cluster, INTERVAL_MS);
	leg_fails(cluster, 2, NODE_NONE, false);
	command_begins(cluster, 1, &DEGRADED_ACTIVATION);
	pass_ms(cluster, 60000);
	assert_int_equal(newest_label(cluster).legs[0].state, LEG_OUT);
	writes(cluster, 1, 5);
}

TEST(nodes_that_lose_a_disk_while_they_activate_get_advice)
{
	struct small_cluster *cluster = cluster_active_on(1);
	struct core_status *status;

	deactivate(cluster, 1);
	labels_wait(cluster, 1);
	command_begins(cluster, 1, &ACTIVATION);
	labels_wait(cluster, 2);
	command_begins(cluster, 2, &ACTIVATION);
	leg_fails(cluster, 1, NODE_NONE, true);
	pass_ms(cluster, 5000);
	labels_wait(cluster, NODE_NONE);
	labels_come(cluster);
	pass_ms(cluster, 30000);
	status = status_of(cluster, 1);
	assert_contains(status->mirrors[0].trouble.help, "--degraded");
	core_status_free(status);
	command_begins(cluster, 1, &DEGRADED_ACTIVATION);
	assert_int_equal(command_ends(cluster, 2, NULL), 0);
	writes(cluster, 1, 5);
}

TEST(activating_node_checks_a_disk_whose_failure_is_proposed)
{
	struct small_cluster *cluster = cluster_active_on(1);
	const struct superblock superblock = label_on_disk(cluster, 0);
	const struct control_request failure = leg_command(1, LEG_OUT, &superblock.legs[1].disk);

	tables_of_node_wait(cluster, 1);
	command_begins(cluster, 1, &failure);
	labels_wait(cluster, 2);
	command_begins(cluster, 2, &ACTIVATION);
	memset(unused_sector(cluster, 1), 1, SECTOR_BYTES);
	await_next_check(cluster);
	assert_contains(last_error_of(cluster, 2), disk_fault_text(DISK_OVERWRITTEN));
}

TEST(degraded_activation_that_cannot_read_a_proposal_stops_once)
{
	struct small_cluster *cluster = cluster_active_on(1);
	const struct superblock superblock = label_on_disk(cluster, 0);
	const struct control_request failure = leg_command(1, LEG_OUT, &superblock.legs[1].disk);

	labels_wait(cluster, 2);
	command_begins(cluster, 2, &DEGRADED_ACTIVATION);
	heartbeats_wait(cluster, 2);
	assert_int_equal(command(cluster, 1, &failure, NULL), 0);
	assert_int_equal(role_of(cluster, 2), MEMBER_STOPPED);
}

TEST(a_disk_whose_heartbeat_hung_during_its_rebuild_gets_a_receipt_later)
{
	struct small_cluster *cluster = cluster_active_on(1);
	const struct control_request resume = command_for(CONTROL_COPY_RESUME, "");

	fail_leg(cluster, 1);
	heartbeat_of_joining_disk_waits(cluster);
	begin_replacement(cluster, 1);
	assert_int_equal(command(cluster, 1, &resume, NULL), 0);
	snapshot_take(cluster, 1);
	pass_ms(cluster, INTERVAL_MS);
	assert_int_equal(label_on_disk(cluster, 0).legs[1].state, LEG_GOOD);
	writes_wait(cluster, false);
	pass_ms(cluster, INTERVAL_MS);
	node_crashes(cluster, 1);
	snapshot_restore(cluster, 1);
	assert_activation_refused(cluster, 1, disk_fault_text(DISK_STALE));
}
