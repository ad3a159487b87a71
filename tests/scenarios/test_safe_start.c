/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Node records tell what a start without a disk loses, and allow one that loses nothing (protocol/RECORDS). */
#include <errno.h>
#include <string.h>

#include "tests/scenarios/safe_start.h"
#include "tests/unit/runner.h"

#define CURRENT	 "Nothing is lost: leg 0 has all writes"
#define OUTDATED "Leg 0 is OUTDATED: it lacks the writes since "

static void assert_record_is_awaited(struct small_cluster *cluster)
{
	struct core_status *status = status_of(cluster, 1);

	assert_status_says(cluster, 1, "until a node has stored its record");
	assert_contains(status->mirrors[0].trouble.help, "journalctl -u mirrorlogd");
	core_status_free(status);
}

static void assert_forecast(struct small_cluster *cluster, const char *cause, const char *words)
{
	struct core_status *status = status_of(cluster, 1);

	assert_true(status->mirrors[0].active);
	assert_string_equal(start_obstacle_name(status->mirrors[0].safe_start.obstacle), cause);
	assert_contains(status->mirrors[0].safe_start.text, words);
	core_status_free(status);
}

TEST(a_good_forecast_is_steady_and_comes_true)
{
	for (unsigned leg = 0; leg < 2; leg++) {
		struct small_cluster *cluster = cluster_active_on(2);

		assert_forecast(cluster, "off", "--start-after is off");
		with_setting(cluster);
		for (unsigned second = 0; second < 130; second++) {
			assert_forecast(cluster, "none", "");
			pass_ms(cluster, 1000);
		}
		power_fails(cluster, leg_bit(leg));
		assert_starts(cluster, 1);
		assert_forecast(cluster, "legs", "fewer than two legs");
		cluster_free(cluster);
	}
}

TEST(the_forecast_names_the_node_until_it_is_repaired)
{
	struct small_cluster *cluster = with_setting(cluster_active_on(3));

	deactivate(cluster, 3);
	node_kill_daemon(cluster, 3);
	pass_ms(cluster, 100);
	assert_forecast(cluster, "no-answer", "node 3");
	record_file_of(cluster, 3)->sector[40] ^= 1;
	node_start(cluster, 3, true);
	pass_ms(cluster, 100);
	assert_forecast(cluster, "no-record", "node 3");
	activate(cluster, 3);
	pass_ms(cluster, 2 * INTERVAL_MS);
	assert_forecast(cluster, "none", "");
	record_file_of(cluster, 2)->error = -EROFS;
	pass_ms(cluster, 70000);
	assert_forecast(cluster, "record-behind", "node 2");
	record_file_of(cluster, 2)->error = 0;
	pass_ms(cluster, 70000);
	assert_forecast(cluster, "none", "");
}

TEST(after_a_shutdown_nothing_is_lost)
{
	struct small_cluster *cluster = cluster_active_on(1);

	deactivate(cluster, 1);
	power_fails(cluster, leg_bit(0));
	assert_waits_for_person(cluster, 2, CURRENT);
	assert_int_equal(command(cluster, 2, &DEGRADED_ACTIVATION, NULL), 0);
	assert_contains(last_answer_of(cluster, 2), CURRENT);
}

TEST(without_the_setting_a_crash_leaves_doubt)
{
	struct small_cluster *cluster = cluster_active_on(2);

	power_fails(cluster, leg_bit(0));
	assert_waits_for_person(cluster, 1, "may be behind on nodes 1,2");
}

TEST(without_the_setting_no_leg_change_waits)
{
	struct small_cluster *cluster = cluster_active_on(1);

	record_file_of(cluster, 1)->hangs = true;
	first_disk_dies(cluster);
	assert_legs(cluster, "og");
}

TEST(an_outdated_disk_is_named_and_needs_the_command)
{
	struct small_cluster *cluster = with_setting(cluster_active_on(2));

	first_disk_dies(cluster);
	power_fails(cluster, leg_bit(0));
	assert_waits_for_person(cluster, 1, OUTDATED);
	assert_waits_for_person(cluster, 3, "UTC, as recorded by nodes 1,2");
	assert_int_equal(command(cluster, 1, &FORCED_ACTIVATION, NULL), 0);
	assert_contains(last_answer_of(cluster, 1), OUTDATED);
}

TEST(all_nodes_return_after_a_power_cut)
{
	struct small_cluster *cluster = with_setting(cluster_active_on(3));

	writes(cluster, 2, 7);
	power_fails(cluster, leg_bit(1));
	command_begins(cluster, 2, &ACTIVATION);
	command_begins(cluster, 3, &ACTIVATION);
	pass_ms(cluster, 1000);
	assert_status_says(cluster, 2, "waiting 30 s for the disk of leg 0");
	pass_ms(cluster, 5000);
	command_begins(cluster, 1, &ACTIVATION);
	pass_ms(cluster, 40000);
	for (node_id_t node = 1; node <= CLUSTER_NODES; node++)
		writes(cluster, node, node);
	assert_legs(cluster, "og");
	power_fails(cluster, leg_bit(0));
	assert_waits_for_person(cluster, 1, OUTDATED);
}

TEST(a_single_host_returns)
{
	struct small_cluster *cluster = cluster_new_of(&(struct cluster_shape){.nodes = 1,
									       .mirrors = 1,
									       .regions = CLUSTER_REGIONS,
									       .clean = true,
									       .alone = true});

	activate(cluster, 1);
	node_crashes(with_setting(cluster), 1);
	leg_fails(cluster, 1, NODE_NONE, true);
	assert_starts(cluster, 1);
}

TEST(a_late_disk_is_used)
{
	struct small_cluster *cluster = with_setting(cluster_active_on(1));

	power_fails(cluster, leg_bit(0));
	command_begins(cluster, 1, &ACTIVATION);
	pass_ms(cluster, 20000);
	only_these_disks_work(cluster, ALL_LEGS);
	assert_int_equal(command_ends(cluster, 1, NULL), 0);
	assert_string_equal(last_answer_of(cluster, 1), "");
	assert_legs(cluster, "gg");
}

TEST(the_wait_can_be_cancelled_or_cut_short)
{
	struct small_cluster *cluster = with_setting(cluster_active_on(1));

	power_fails(cluster, leg_bit(0));
	command_begins(cluster, 1, &ACTIVATION);
	pass_ms(cluster, 1000);
	command_begins(cluster, 1, &(struct control_request){.type = CONTROL_DEACTIVATE, .name = MIRROR});
	pass_ms(cluster, 6000);
	assert_legs(cluster, "gg");
	command_begins(cluster, 1, &ACTIVATION);
	pass_ms(cluster, 1000);
	command_begins(cluster, 1, &DEGRADED_ACTIVATION);
	pass_ms(cluster, 8000);
	assert_legs(cluster, "go");
}

TEST(a_degraded_mirror_returns_with_its_last_leg)
{
	struct small_cluster *cluster = with_setting(cluster_with_legs(3));

	first_disk_dies(cluster);
	power_fails(cluster, leg_bit(0) | leg_bit(2));
	assert_starts(cluster, 2);
	assert_legs(cluster, "oog");
}

TEST(an_outdated_majority_does_not_start)
{
	struct small_cluster *cluster = with_setting(cluster_with_legs(3));

	only_these_disks_work(cluster, leg_bit(2));
	await_legs(cluster, "oog");
	power_fails(cluster, leg_bit(0) | leg_bit(1));
	assert_waits_for_person(cluster, 1, "is OUTDATED");
}

TEST(a_rebuilt_disk_is_current_again)
{
	struct small_cluster *cluster = with_setting(cluster_active_on(2));

	fail_leg(cluster, 0);
	pass_ms(cluster, 1000);
	deactivate(cluster, 2);
	re_add_leg(cluster, 0);
	pass_ms(cluster, 10000);
	power_fails(cluster, leg_bit(0));
	assert_starts(cluster, 1);
}

TEST(a_silent_node_is_named_and_awaited)
{
	struct small_cluster *cluster = with_setting(cluster_active_on(2));

	power_fails(cluster, leg_bit(0));
	node_kill_daemon(cluster, 3);
	assert_waits_for_person(cluster, 1, "no answer from node 3");
	node_start(cluster, 3, true);
	command_begins(cluster, 1, &ACTIVATION);
	pass_ms(cluster, 8000);
	writes(cluster, 1, 3);
}

TEST(an_unlisted_node_counts_while_its_slot_is_in_use)
{
	struct small_cluster *cluster = with_setting(cluster_active_on(3));

	node_kill_daemon(cluster, 3);
	last_node_is_unlisted(cluster, 1);
	pass_ms(cluster, 2 * INTERVAL_MS);
	power_fails(cluster, leg_bit(0));
	node_kill_daemon(cluster, 3);
	last_node_is_unlisted(cluster, 1);
	assert_waits_for_person(cluster, 1, "no answer from node 3");
}

TEST(a_retired_node_is_not_awaited)
{
	struct small_cluster *cluster = with_setting(cluster_active_on(3));

	deactivate(cluster, 3);
	node_kill_daemon(cluster, 3);
	last_node_is_unlisted(cluster, 1);
	pass_ms(cluster, 2 * INTERVAL_MS);
	power_fails(cluster, leg_bit(0));
	node_kill_daemon(cluster, 3);
	last_node_is_unlisted(cluster, 1);
	assert_starts(cluster, 1);
}

TEST(a_damaged_record_proves_nothing)
{
	struct small_cluster *cluster = with_setting(cluster_active_on(2));

	record_file_of(cluster, 2)->sector[40] ^= 1;
	power_fails(cluster, leg_bit(0));
	assert_waits_for_person(cluster, 1, "no current record on node 2");
}

TEST(a_restored_node_proves_nothing)
{
	struct small_cluster *cluster = with_setting(cluster_active_on(1));
	const struct record_file snapshot = *record_file_of(cluster, 1);

	pass_ms(cluster, 62000);
	first_disk_dies(cluster);
	*record_file_of(cluster, 1) = snapshot;
	power_fails(cluster, leg_bit(0));
	assert_waits_for_person(cluster, 1, "no current record on node 1");
}

TEST(a_newcomer_leaves_the_start_to_others)
{
	struct small_cluster *cluster = with_setting(cluster_active_on(1));

	power_fails(cluster, leg_bit(0));
	assert_waits_for_person(cluster, 2, CURRENT);
}

TEST(a_restored_disk_does_not_start)
{
	struct small_cluster *cluster = with_setting(cluster_active_on(1));

	snapshot_take(cluster, 0);
	pass_ms(cluster, 62000);
	power_fails(cluster, leg_bit(0));
	snapshot_restore(cluster, 0);
	assert_waits_for_person(cluster, 1, "it was rolled back");
}

TEST(an_open_reconnect_needs_the_source)
{
	struct small_cluster *cluster = with_setting(cluster_active_on(1));

	node_kill_daemon(cluster, 1);
	helper_gets_stuck(cluster);
	node_start(cluster, 1, false);
	table_begins_to_reconnect(cluster, 1);
	assert_true(header_on_disk(cluster, 1, 1).reconnect_open);
	power_fails(cluster, leg_bit(1));
	assert_waits_for_person(cluster, 1, "another disk may be better");
}

TEST(a_failure_waits_for_the_record_of_any_node)
{
	struct small_cluster *cluster = with_setting(cluster_active_on(2));

	record_file_of(cluster, 1)->hangs = true;
	record_file_of(cluster, 2)->error = -EIO;
	first_disk_dies(cluster);
	pass_ms(cluster, 90000);
	assert_failure_proposed(cluster, leg_bit(0));
	assert_record_is_awaited(cluster);
	assert_int_equal(work_of(cluster).effects[EFFECT_EXPEL], 0);
	record_file_of(cluster, 2)->error = 0;
	await_legs(cluster, "og");
}

TEST(a_recorded_proposal_is_enough_doubt)
{
	struct small_cluster *cluster = with_setting(cluster_active_on(1));

	failure_awaits_votes(cluster, leg_bit(0));
	record_file_of(cluster, 1)->hangs = true;
	votes_resume(cluster);
	await_legs(cluster, "og");
	power_fails(cluster, leg_bit(0));
	assert_waits_for_person(cluster, 1, "Leg 0 was being failed");
}

TEST(an_unwritable_record_is_withdrawn)
{
	struct small_cluster *cluster = with_setting(cluster_active_on(1));

	record_file_of(cluster, 1)->error = -EROFS;
	pass_ms(cluster, 62000);
	first_disk_dies(cluster);
	assert_legs(cluster, "og");
	*record_file_of(cluster, 2) = *record_file_of(cluster, 3) = (struct record_file){.error = 0};
	power_fails(cluster, leg_bit(0));
	assert_waits_for_person(cluster, 1, "may be behind on node 1");
}

TEST(only_the_command_starts_without_a_record)
{
	struct small_cluster *cluster = with_setting(cluster_active_on(1));

	power_fails(cluster, leg_bit(0));
	record_file_of(cluster, 1)->error = -EROFS;
	command_begins(cluster, 1, &ACTIVATION);
	pass_ms(cluster, 60000);
	assert_record_is_awaited(cluster);
	command_begins(cluster, 1, &DEGRADED_ACTIVATION);
	pass_ms(cluster, 1000);
	writes(cluster, 1, 3);
}

TEST(of_two_sites_one_starts)
{
	struct small_cluster *cluster = with_setting(cluster_active_on(2));

	power_fails(cluster, ALL_LEGS);
	leg_fails(cluster, 1, 1, true);
	leg_fails(cluster, 0, 2, true);
	command_begins(cluster, 1, &ACTIVATION);
	command_begins(cluster, 2, &ACTIVATION);
	pass_ms(cluster, 90000);
	assert_int_equal((table_of(cluster, 1) != 0) + (table_of(cluster, 2) != 0), 1);
}

static struct small_cluster *restarted_after_last_leg_was_rolled_back(void)
{
	struct small_cluster *cluster = cluster_active_on(1);

	fail_leg(cluster, 1);
	pass_ms(cluster, 10000);
	snapshot_take(cluster, 0);
	pass_ms(cluster, 10000);
	snapshot_restore(cluster, 0);
	pass_ms(cluster, 5000);
	power_fails(cluster, ALL_LEGS);
	return cluster;
}

TEST(a_disk_rejected_in_use_stays_rejected)
{
	struct small_cluster *cluster = restarted_after_last_leg_was_rolled_back();

	assert_activation_refused(cluster, 1, "is refused");
	assert_activation_refused(cluster, 2, "mirrorlogctl keep");
}

TEST(a_rejection_outlives_its_witness)
{
	struct small_cluster *cluster = cluster_active_on(1);

	snapshot_take(cluster, 0);
	pass_ms(cluster, 10000);
	power_fails(cluster, ALL_LEGS);
	snapshot_restore(cluster, 0);
	assert_activation_refused(cluster, 1, "is refused");
	power_fails(cluster, leg_bit(0));
	assert_int_not_equal(command(cluster, 2, &DEGRADED_ACTIVATION, NULL), 0);
}

TEST(a_refusal_outlives_the_record_that_caused_it)
{
	struct small_cluster *cluster = restarted_after_last_leg_was_rolled_back();

	assert_activation_refused(cluster, 2, "is refused");
	*record_file_of(cluster, 1) = (struct record_file){.error = 0};
	power_fails(cluster, ALL_LEGS);
	assert_activation_refused(cluster, 2, "is refused");
}

TEST(a_rejection_needs_no_earlier_record)
{
	struct small_cluster *cluster = cluster_new(true);

	snapshot_take(cluster, 0);
	activate(cluster, 1);
	pass_ms(cluster, 10000);
	*record_file_of(cluster, 1) = (struct record_file){.error = 0};
	power_fails(cluster, ALL_LEGS);
	snapshot_restore(cluster, 0);
	assert_activation_refused(cluster, 1, "is refused");
	power_fails(cluster, leg_bit(0));
	assert_int_not_equal(command(cluster, 1, &DEGRADED_ACTIVATION, NULL), 0);
}

TEST(the_original_of_a_rejected_clone_is_used)
{
	struct small_cluster *cluster = cluster_active_on(1);

	snapshot_take(cluster, 0);
	pass_ms(cluster, 10000);
	deactivate(cluster, 1);
	snapshot_replaces_leg(cluster, 0, 2);
	assert_activation_refused(cluster, 2, "is refused");
	activate(cluster, 1);
}

TEST(an_original_that_reads_like_its_clone_can_be_given_up)
{
	unsigned refusals = 0;

	/* One of the blocks has the only heartbeat that the clone lacks. */
	for (uint64_t block = 0; block < BLOCKS_PER_NODE; block++) {
		struct small_cluster *cluster = cluster_active_on(1);
		luid_t before = table_of(cluster, 1);

		snapshot_take(cluster, 1);
		snapshot_replaces_leg(cluster, 1, 2);
		assert_activation_refused(cluster, 2, "is refused");
		node_kill_daemon(cluster, 1);
		bad_blocks_are_repairable(cluster);
		block_becomes_unreadable(cluster, 1, block * BLOCK_BYTES);
		searches_wait(cluster, true);
		node_start(cluster, 1, false);
		pass_ms(cluster, 100);
		searches_wait(cluster, false);
		pass_ms(cluster, 20000);
		if (table_of(cluster, 1) == before) {
			assert_status_says(cluster, 1, "--degraded");
			refusals++;
			assert_int_equal(command(cluster, 1, &DEGRADED_ACTIVATION, NULL), 0);
			writes(cluster, 1, 3);
		}
		cluster_free(cluster);
	}
	assert_int_equal(refusals, 1);
}

TEST(a_discarded_disk_does_not_start_by_itself)
{
	struct small_cluster *cluster = cluster_active_on(1);

	first_disk_dies(cluster);
	power_fails(cluster, leg_bit(0));
	assert_int_equal(command(cluster, 1, &FORCED_ACTIVATION, NULL), 0);
	power_fails(cluster, leg_bit(1));
	assert_waits_for_person(cluster, 2, "Leg 1 is OUTDATED");
	assert_int_equal(command(cluster, 2, &FORCED_ACTIVATION, NULL), 0);
}

TEST(the_status_withdraws_a_verdict_that_is_overtaken)
{
	struct small_cluster *cluster = cluster_active_on(1);
	struct core_status *status;

	deactivate(cluster, 1);
	leg_fails(cluster, 1, 2, true);
	assert_waits_for_person(cluster, 2, CURRENT);
	activate(cluster, 1);
	first_disk_dies(cluster);
	status = status_of(cluster, 2);
	assert_int_equal(status->refusal_count, 0);
	core_status_free(status);
}

TEST(a_start_that_loses_quorum_can_be_repeated)
{
	struct small_cluster *cluster = with_setting(cluster_active_on(1));

	power_fails(cluster, leg_bit(0));
	record_file_of(cluster, 1)->error = -EIO;
	command_begins(cluster, 1, &ACTIVATION);
	pass_ms(cluster, 40000);
	members_are(cluster, 1);
	pass_ms(cluster, 3000);
	members_are(cluster, 7);
	pass_ms(cluster, 15000);
	assert_contains(last_answer_of(cluster, 1), "was given up");
	record_file_of(cluster, 1)->error = 0;
	assert_starts(cluster, 1);
}

/* Node 3 has begun to give up the other disk. Its record arrives while node 1 prepares its vote. */
TEST(a_start_ends_when_a_record_turns_against_it)
{
	struct small_cluster *cluster = with_setting(cluster_active_on(1));
	const struct superblock superblock = label_on_disk(cluster, 0);
	const struct node_record record = {.mirror = superblock.mirror,
					   .decision = superblock.generation +
						       DEGRADED_EPOCHS * GENERATION_EPOCH,
					   .disk_count = 1,
					   .disks = {{.id = superblock.legs[0].disk, .is_leaving = true}}};

	power_fails(cluster, leg_bit(0));
	flushes_wait(cluster, true);
	command_begins(cluster, 1, &ACTIVATION);
	pass_ms(cluster, 40000);
	assert_failure_proposed(cluster, leg_bit(1));
	node_sends(cluster, 3, &(struct record){.type = RECORD_REMEMBERED, .remembered.record = record});
	flushes_wait(cluster, false);
	flushes_end(cluster);
	pass_ms(cluster, 15000);
	assert_contains(last_answer_of(cluster, 1), "was given up");
	assert_int_equal(table_of(cluster, 1), 0);
	assert_int_equal(label_on_disk(cluster, 0).legs[1].state, LEG_GOOD);
}

TEST(a_second_power_cut_during_the_start_does_no_harm)
{
	struct small_cluster *cluster = with_setting(cluster_active_on(2));

	power_fails(cluster, leg_bit(0));
	flushes_wait(cluster, true);
	command_begins(cluster, 1, &ACTIVATION);
	pass_ms(cluster, 40000);
	assert_failure_proposed(cluster, leg_bit(1));
	power_fails(cluster, leg_bit(0));
	flushes_wait(cluster, false);
	assert_starts(cluster, 2);
}

TEST(foreign_data_on_a_copy_does_not_condemn_the_original)
{
	struct small_cluster *cluster = cluster_active_on(1);

	deactivate(cluster, 1);
	snapshot_take(cluster, 0);
	memset(metadata_on_disk(cluster, 0) + 2 * HEARTBEAT_NODE_BYTES, 1, BLOCK_BYTES);
	assert_activation_refused(cluster, 1, "is refused");
	snapshot_restore(cluster, 0);
	activate(cluster, 1);
}

static void start_together(node_id_t nodes, uint64_t gap_ms)
{
	const struct cluster_shape shape = {.nodes = nodes,
					    .mirrors = 1,
					    .regions = CLUSTER_REGIONS,
					    .clean = true};
	struct small_cluster *cluster = cluster_new_of(&shape);

	for (node_id_t node = 1; node <= nodes; node++)
		activate(cluster, node);
	with_setting(cluster);
	for (node_id_t node = 1; node <= nodes; node++)
		node_kill_daemon(cluster, node);
	only_these_disks_work(cluster, leg_bit(1));
	for (node_id_t node = 1; node <= nodes; node++)
		node_start(cluster, node, true);
	for (node_id_t node = nodes; node >= 1; node--) {
		command_is_sent(cluster, node, &ACTIVATION);
		if (gap_ms != 0)
			pass_ms(cluster, gap_ms);
	}
	pass_ms(cluster, UINT64_C(2000) * DELAY_S);
	for (node_id_t node = 1; node <= nodes; node++)
		if (table_of(cluster, node) == 0)
			fail_msg("node %u of %u: %s", node, nodes, last_answer_of(cluster, node));
	cluster_free(cluster);
}

TEST(nodes_that_start_together_all_succeed)
{
	for (uint64_t gap_ms = 0; gap_ms <= 6000; gap_ms += 2000)
		start_together(3, gap_ms);
	start_together(16, 0);
}
