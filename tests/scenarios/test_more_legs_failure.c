/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Disks of a mirror with three legs that fail, are rolled back, or were used apart. */
#include <errno.h>
#include <string.h>

#include "tests/scenarios/more_legs.h"
#include "tests/scenarios/shared_steps.h"

static const char *const ONLY_SURVIVOR[] = {"goo", "ogo", "oog"};

static void assert_all_nodes_write(struct small_cluster *cluster)
{
	for (node_id_t node = 1; node <= CLUSTER_NODES; node++) {
		writes_byte(cluster, node, 10 + node, 0xab);
		assert_int_equal(*data_read_by(cluster, node, 10 + node), 0xab);
		assert_int_equal(errors_of_writers(cluster, node), 0);
	}
}

TEST(any_two_of_three_disks_can_fail_at_once)
{
	for (unsigned survivor = 0; survivor < 3; survivor++) {
		struct small_cluster *cluster = cluster_with_legs(3);

		leg_fails(cluster, (survivor + 1) % 3, NODE_NONE, true);
		leg_fails(cluster, (survivor + 2) % 3, NODE_NONE, true);
		await_legs(cluster, ONLY_SURVIVOR[survivor]);
		assert_all_nodes_write(cluster);
		cluster_free(cluster);
	}
}

TEST(any_two_of_three_disks_can_fail_one_after_the_other)
{
	static const char *const after_first[] = {"ogg", "gog", "ggo"};

	for (unsigned i = 0; i < 6; i++) {
		struct small_cluster *cluster = cluster_with_legs(3);
		unsigned first = i / 2, second = (first + 1 + i % 2) % 3;

		leg_fails(cluster, first, NODE_NONE, true);
		await_legs(cluster, after_first[first]);
		assert_all_nodes_write(cluster);
		leg_fails(cluster, second, NODE_NONE, true);
		await_legs(cluster, ONLY_SURVIVOR[3 - first - second]);
		assert_all_nodes_write(cluster);
		cluster_free(cluster);
	}
}

/* Nodes 1 and 2 have voted to keep legs 0 and 1, and the ballot waits for node 3 to be fenced. */
TEST(failure_is_widened_after_the_votes)
{
	for (unsigned survivor = 0; survivor < 2; survivor++) {
		struct small_cluster *cluster = cluster_with_legs(3);

		node_hangs(cluster, 3);
		leg_fails(cluster, 2, NODE_NONE, true);
		pass_ms(cluster, 10000);
		assert_int_equal(generation_kept(newest_label(cluster).generation), 0x3);
		assert_int_equal(header_on_disk(cluster, survivor, 2).vote, newest_label(cluster).generation);
		leg_fails(cluster, 1 - survivor, NODE_NONE, true);
		pass_ms(cluster, 3000);
		node_crashes(cluster, 3);
		await_legs(cluster, ONLY_SURVIVOR[survivor]);
		activate(cluster, 3);
		assert_all_nodes_write(cluster);
		cluster_free(cluster);
	}
}

TEST(nodes_that_lose_different_disks_keep_the_common_one)
{
	struct small_cluster *cluster = cluster_with_legs(3);

	leg_fails(cluster, 0, 1, true);
	leg_fails(cluster, 1, 2, true);
	await_legs(cluster, "oog");
	assert_all_nodes_write(cluster);
}

/* The source reports that when node 2 flushes it for its vote against leg 2. */
TEST(kept_leg_that_has_lost_its_cache_fails_too)
{
	struct small_cluster *cluster = cluster_with_legs(3);

	writes_byte(cluster, 2, 5, 0xab);
	*data_on_disk(cluster, 0, 5) = 0;
	flush_fails(cluster, 2, 0);
	leg_fails(cluster, 2, NODE_NONE, true);
	write_fails(cluster, 2, 2);
	await_legs(cluster, "ogo");
	assert_int_equal(*data_read_by(cluster, 1, 5), 0xab);
	succeeds(cluster, 1, change_of(cluster, 0, LEG_BUILDING));
	await_legs(cluster, "ggo");
	assert_byte_on(cluster, 0x3, 5, 0xab);
}

TEST(any_disk_that_is_rolled_back_fails_alone)
{
	static const char *const letters[] = {"ogg", "gog", "ggo"};

	for (unsigned leg = 0; leg < 3; leg++) {
		struct small_cluster *cluster = cluster_with_legs(3);

		snapshot_take(cluster, leg);
		writes_byte(cluster, 2, 5, 0xab);
		pass_ms(cluster, 2 * INTERVAL_MS);
		snapshot_restore(cluster, leg);
		await_legs(cluster, letters[leg]);
		assert_int_equal(*data_read_by(cluster, 1, 5), 0xab);
		cluster_free(cluster);
	}
}

static void deactivate_all(struct small_cluster *cluster)
{
	for (node_id_t node = 1; node <= CLUSTER_NODES; node++)
		deactivate(cluster, node);
}

TEST(rollback_while_inactive_is_shown_by_the_third_disk)
{
	struct small_cluster *cluster = cluster_with_legs(3);

	snapshot_take(cluster, 1);
	pass_ms(cluster, 2 * INTERVAL_MS);
	deactivate_all(cluster);
	snapshot_restore(cluster, 1);
	only_these_disks_work(cluster, 0x6);
	succeeds(cluster, 1, DEGRADED_ACTIVATION);
	await_legs(cluster, "oog");
}

TEST(activation_without_a_member_gives_up_all_missing_disks)
{
	struct small_cluster *cluster = cluster_with_legs(3);

	deactivate_all(cluster);
	only_these_disks_work(cluster, 0x4);
	assert_activation_refused(cluster, 1, "--degraded");
	succeeds(cluster, 1, DEGRADED_ACTIVATION);
	assert_legs(cluster, "oog");
}

/* Disks 0 and 2 record each other as failed, and have no member in common. But one history has led to that. */
TEST(stale_disk_is_no_split_brain)
{
	struct small_cluster *cluster = cluster_with_legs(3);

	succeeds(cluster, 1, change_of(cluster, 2, LEG_OUT));
	succeeds(cluster, 1, change_of(cluster, 0, LEG_OUT));
	succeeds(cluster, 1, change_of(cluster, 2, LEG_BUILDING));
	await_legs(cluster, "ogg");
	succeeds(cluster, 1, change_of(cluster, 1, LEG_OUT));
	writes_byte(cluster, 1, 5, 0xab);
	deactivate_all(cluster);
	assert_int_equal(label_on_disk(cluster, 0).legs[2].state, LEG_OUT);
	activate(cluster, 2);
	assert_legs(cluster, "oog");
	assert_int_equal(*data_read_by(cluster, 2, 5), 0xab);
}

TEST(disks_that_were_used_apart_are_a_split_brain)
{
	struct small_cluster *cluster = cluster_with_legs(3);

	deactivate_all(cluster);
	only_these_disks_work(cluster, 0x3);
	succeeds(cluster, 1, DEGRADED_ACTIVATION);
	deactivate(cluster, 1);
	only_these_disks_work(cluster, 0x4);
	succeeds(cluster, 1, FORCED_ACTIVATION);
	deactivate(cluster, 1);
	only_these_disks_work(cluster, 0x7);
	assert_activation_refused(cluster, 2, "split brain");
}

static unsigned await_healing(struct small_cluster *cluster)
{
	for (unsigned seconds = 0; !heal_of(cluster, 1).runs; seconds++) {
		assert_true(seconds < 200);
		pass_ms(cluster, 1000);
	}
	assert_int_equal(heal_of(cluster, 1).method, HEAL_RE_ADD);
	return heal_of(cluster, 1).number;
}

static void heal(struct small_cluster *cluster, unsigned leg)
{
	struct control_request re_add = change_of(cluster, leg, LEG_BUILDING);

	re_add.type = CONTROL_HEAL_LEG;
	succeeds(cluster, 1, re_add);
	heal_ends(cluster, 1, 0);
	pass_ms(cluster, INTERVAL_MS);
}

static struct small_cluster *cluster_that_heals(void)
{
	struct small_cluster *cluster = cluster_with_legs(3);
	struct control_request set = {.type = CONTROL_SET, .name = MIRROR};

	settings_change_set(&set.settings, SETTING_RE_ADD_AFTER, 5);
	succeeds(cluster, 1, set);
	return cluster;
}

TEST(two_legs_are_healed_in_turn)
{
	struct small_cluster *cluster = cluster_that_heals();

	only_these_disks_work(cluster, 0x2);
	await_legs(cluster, "ogo");
	writes_byte(cluster, 2, 5, 0xab);
	only_these_disks_work(cluster, 0x7);
	heal(cluster, await_healing(cluster));
	heal(cluster, await_healing(cluster));
	await_legs(cluster, "ggg");
	assert_int_equal(work_of(cluster).effects[EFFECT_HEAL], 2);
	assert_byte_on(cluster, 0x7, 5, 0xab);
}

/* Otherwise the result would count for the disk of the other leg. */
TEST(leg_keeps_its_turn_until_its_probe_has_ended)
{
	struct small_cluster *cluster = cluster_that_heals();
	struct control_request set = {.type = CONTROL_SET, .name = MIRROR};
	unsigned first;

	only_these_disks_work(cluster, 0x2);
	await_legs(cluster, "ogo");
	searches_wait(cluster, true);
	pass_ms(cluster, 2000);
	settings_change_set(&set.settings, SETTING_SPARE_AFTER, 1);
	succeeds(cluster, 1, set);
	pass_ms(cluster, 1000);
	assert_true(heal_of(cluster, 1).runs);
	first = heal_of(cluster, 1).number;
	heal_ends(cluster, 1, -ENOENT);
	pass_ms(cluster, 1000);
	assert_false(heal_of(cluster, 1).runs);
	searches_wait(cluster, false);
	searches_end(cluster);
	pass_ms(cluster, 10000);
	assert_true(heal_of(cluster, 1).runs);
	assert_int_not_equal(heal_of(cluster, 1).number, first);
}

TEST(disk_that_stays_away_does_not_hold_up_the_healing_of_another)
{
	struct small_cluster *cluster = cluster_that_heals();

	only_these_disks_work(cluster, 0x2);
	await_legs(cluster, "ogo");
	only_these_disks_work(cluster, 0x6);
	assert_int_equal(await_healing(cluster), 2);
}

TEST(only_the_leg_with_an_error_is_healed)
{
	struct small_cluster *cluster = cluster_that_heals();
	struct control_request re_add = change_of(cluster, 1, LEG_BUILDING);

	succeeds(cluster, 1, change_of(cluster, 1, LEG_OUT));
	leg_fails(cluster, 2, NODE_NONE, true);
	await_legs(cluster, "goo");
	leg_fails(cluster, 2, NODE_NONE, false);
	re_add.type = CONTROL_HEAL_LEG;
	assert_int_equal(command(cluster, 2, &re_add, NULL), -EBUSY);
	assert_int_equal(await_healing(cluster), 2);
	heal(cluster, 2);
	pass_ms(cluster, 100000);
	assert_legs(cluster, "gog");
	assert_int_equal(work_of(cluster).effects[EFFECT_HEAL], 1);
}

TEST(source_fails_before_a_removed_leg_has_left_the_tables)
{
	struct small_cluster *cluster = cluster_with_legs(3);
	const struct control_request removal = removal_of(cluster, 2);

	node_hangs(cluster, 3);
	command_begins(cluster, 1, &removal);
	pass_ms(cluster, 7000);
	assert_true(leg_is_suspended(cluster, 2, 2));
	helper_gets_stuck(cluster);
	node_crashes(cluster, 3);
	pass_ms(cluster, 1000);
	assert_int_equal(newest_label(cluster).listed, FIRST_LEGS);
	assert_true(leg_is_suspended(cluster, 1, 2));
	leg_fails(cluster, 0, NODE_NONE, true);
	pass_ms(cluster, 10000);
	flushes_wait(cluster, true);
	for (node_id_t node = 1; node <= 2; node++)
		stuck_helper_ends(cluster, node, -EIO);
	pass_ms(cluster, 5000);
	for (node_id_t node = 1; node <= 2; node++)
		assert_false(leg_is_suspended(cluster, node, 1));
	votes_resume(cluster);
	await_legs(cluster, "og");
	activate(cluster, 3);
	assert_all_nodes_write(cluster);
}

TEST(command_does_not_hide_an_error_of_its_leg)
{
	struct small_cluster *cluster = cluster_with_legs(3);
	const struct control_request failure = change_of(cluster, 2, LEG_OUT);

	flushes_wait(cluster, true);
	command_begins(cluster, 2, &failure);
	leg_fails(cluster, 2, 2, true);
	pass_ms(cluster, 2200);
	leg_fails(cluster, 1, 1, true);
	write_fails(cluster, 1, 1);
	pass_ms(cluster, 6000);
	flushes_wait(cluster, false);
	flushes_end(cluster);
	/* Node 2 votes at once. Its halt would also end the command, but all writes would wait for that. */
	pass_ms(cluster, 1000);
	assert_legs(cluster, "goo");
	assert_all_nodes_write(cluster);
}

TEST(removal_of_a_failed_leg_does_not_wait_for_a_node)
{
	struct small_cluster *cluster = cluster_with_legs(3);
	const struct control_request removal = removal_of(cluster, 2);
	const char *text = "";

	succeeds(cluster, 1, change_of(cluster, 2, LEG_OUT));
	node_hangs(cluster, 3);
	command_begins(cluster, 1, &removal);
	pass_ms(cluster, 12000);
	assert_false(newest_label(cluster).proposal.wanted);
	assert_int_equal(command_ends(cluster, 1, &text), -EAGAIN);
	writes_byte(cluster, 2, 5, 0xab);
	node_kill_daemon(cluster, 3);
	pass_ms(cluster, 1000);
	assert_int_equal(command(cluster, 1, &removal, &text), -EBUSY);
	assert_non_null(strstr(text, "node 3 is unreachable"));
	assert_legs(cluster, "ggo");
}

/* A leg that is out reads from the source's disk. */
TEST(voter_suspends_every_leg_that_is_not_kept)
{
	struct small_cluster *cluster = cluster_with_legs(3);

	succeeds(cluster, 1, change_of(cluster, 2, LEG_OUT));
	node_hangs(cluster, 3);
	leg_fails(cluster, 0, NODE_NONE, true);
	pass_ms(cluster, 10000);
	assert_int_equal(header_on_disk(cluster, 1, 2).vote, newest_label(cluster).generation);
	for (unsigned leg = 0; leg < 3; leg++)
		assert_int_equal(leg_is_suspended(cluster, 2, leg), leg != 1);
}

TEST(failure_is_widened_for_a_node_that_does_not_lead)
{
	struct small_cluster *cluster = cluster_with_legs(3);

	node_hangs(cluster, 3);
	leg_fails(cluster, 2, NODE_NONE, true);
	pass_ms(cluster, 10000);
	leg_fails(cluster, 1, 2, true);
	pass_ms(cluster, 5000);
	assert_int_equal(generation_kept(newest_label(cluster).generation), leg_bit(0));
	node_crashes(cluster, 3);
	await_legs(cluster, "goo");
}

/* Nodes 1 and 2 have voted to give up leg 2. Without quorum, the request to fail leg 0 as well gets no ballot. */
TEST(request_is_dropped_when_its_leg_is_the_last_that_can_be_kept)
{
	struct small_cluster *cluster = cluster_with_legs(3);

	node_hangs(cluster, 3);
	leg_fails(cluster, 2, NODE_NONE, true);
	pass_ms(cluster, 10000);
	members_are(cluster, 1);
	leg_fails(cluster, 0, NODE_NONE, true);
	pass_ms(cluster, 3000);
	leg_fails(cluster, 0, NODE_NONE, false);
	pass_ms(cluster, 3000);
	leg_fails(cluster, 1, NODE_NONE, true);
	pass_ms(cluster, 10000);
	members_are(cluster, 3);
	node_crashes(cluster, 3);
	await_legs(cluster, "goo");
}

/* Node 1 votes against leg 0, and loses both kept legs before the decision. Leg 0 returns first, but the vote excludes it. */
TEST(voter_continues_with_the_kept_leg_that_returns)
{
	struct small_cluster *cluster = cluster_with_legs(3);

	deactivate(cluster, 2);
	deactivate(cluster, 3);
	failure_awaits_votes(cluster, leg_bit(0));
	writes_wait(cluster, true);
	votes_resume(cluster);
	pass_ms(cluster, 100);
	assert_int_equal(header_on_disk(cluster, 1, 1).vote, newest_label(cluster).generation);
	only_these_disks_work(cluster, 0);
	writes_wait(cluster, false);
	assert_false(ask(cluster, 1, ULOG_FLUSH, 5).given);
	pass_ms(cluster, 500);
	only_these_disks_work(cluster, leg_bit(0));
	pass_ms(cluster, 20000);
	assert_failure_proposed(cluster, leg_bit(0));
	assert_true(leg_is_suspended(cluster, 1, 0));
	assert_false(answer_of(cluster, 1).given);

	/* Writes to leg 1 have failed, so it may have lost its cache. It must be kept nevertheless. */
	only_these_disks_work(cluster, leg_bit(0) | leg_bit(1));
	await_legs(cluster, "ogo");
	assert_true(answer_of(cluster, 1).given);
	assert_int_equal(answer_of(cluster, 1).error, -EIO); /* requeues the write for the new table */
	writes_byte(cluster, 1, 5, 0xab);
	assert_int_equal(*data_read_by(cluster, 1, 5), 0xab);
	assert_int_equal(errors_of_writers(cluster, 1), 0);
}

/* The snapshot lacks the mark of the write during which node 2 dies. */
TEST(slot_is_not_recovered_from_a_disk_that_was_rolled_back)
{
	struct small_cluster *cluster = cluster_with_legs(3);

	snapshot_take(cluster, 0);
	pass_ms(cluster, 2 * INTERVAL_MS);
	writes(cluster, 2, 5);
	*data_on_disk(cluster, 1, 5) = 0xab;
	node_kill_daemon(cluster, 2);
	snapshot_restore(cluster, 0);
	node_is_dead(cluster, 2);
	await_legs(cluster, "ogg");
	pass_ms(cluster, 10000);
	assert_int_equal(*data_on_disk(cluster, 1, 5), *data_on_disk(cluster, 2, 5));
}

/* The restored disks agree with each other, and have no trace of those that replaced them. */
TEST(restarted_daemon_does_not_return_to_former_disks)
{
	struct small_cluster *cluster = cluster_with_legs(2);
	struct core_status *status;

	snapshot_take(cluster, 0);
	snapshot_take(cluster, 1);
	succeeds(cluster, 1, addition_of(cluster, 2));
	await_legs(cluster, "ggg");
	succeeds(cluster, 1, replacement_of(cluster, 0, 3));
	await_legs(cluster, "-ggg");
	succeeds(cluster, 1, removal_of(cluster, 1));
	await_legs(cluster, "--gg");
	deactivate_all(cluster);
	activate(cluster, 1);
	pass_ms(cluster, 2 * INTERVAL_MS);
	node_kill_daemon(cluster, 1);
	snapshot_restore(cluster, 0);
	snapshot_restore(cluster, 1);
	only_these_disks_work(cluster, 0x3);
	node_start(cluster, 1, false);
	pass_ms(cluster, 10000);
	status = status_of(cluster, 1);
	assert_contains(status->mirrors[0].trouble.text, "only former disks");
	core_status_free(status);

	only_these_disks_work(cluster, ALL_LEGS);
	pass_ms(cluster, 10000);
	writes_byte(cluster, 1, 5, 0xab);
	assert_byte_on(cluster, 0xc, 5, 0xab);
}

TEST(late_flush_error_of_a_former_disk_spares_its_replacement)
{
	struct small_cluster *cluster = cluster_active_on(2);

	writes(cluster, 2, 5);
	clears(cluster, 2, 5);
	flush_fails(cluster, 2, 1);
	flushes_wait(cluster, true);
	pass_ms(cluster, 70000);
	flushes_wait(cluster, false);
	fail_leg(cluster, 1);
	begin_replacement(cluster, 1);
	pass_ms(cluster, 100);
	flushes_end(cluster);
	pass_ms(cluster, 1000);
	await_legs(cluster, "gg");
}

/* Node 3 reaches only the leg that the others have failed. It cannot read that epoch, so its opposite request stays. */
static struct small_cluster *cluster_with_stopped_node(void)
{
	struct small_cluster *cluster = cluster_with_legs(3);

	leg_fails(cluster, 2, 1, true);
	leg_fails(cluster, 2, 2, true);
	leg_fails(cluster, 0, 3, true);
	leg_fails(cluster, 1, 3, true);
	pass_ms(cluster, 60000);
	assert_int_equal(role_of(cluster, 3), MEMBER_STOPPED);
	assert_int_equal(newest_label(cluster).legs[2].state, LEG_OUT);
	return cluster;
}

TEST(request_of_a_stopped_node_does_not_block_commands)
{
	struct small_cluster *cluster = cluster_with_stopped_node();

	succeeds(cluster, 1, change_of(cluster, 1, LEG_OUT));
	assert_int_equal(newest_label(cluster).legs[1].state, LEG_OUT);
}

TEST(request_of_a_stopped_node_does_not_show_a_disk_as_lost)
{
	struct small_cluster *cluster = cluster_with_stopped_node();
	const char *text;

	deactivate(cluster, 2);
	leg_fails(cluster, 1, 2, true);
	assert_int_equal(command(cluster, 2, &DEGRADED_ACTIVATION, &text), -EBUSY);
	assert_contains(text, "other nodes use the disk");
	assert_int_equal(newest_label(cluster).legs[1].state, LEG_GOOD);
}

/* Node 3 misses the decision, and remembers errors of both kept legs. The former source does not show the lock of node 1. */
TEST(a_voter_does_not_read_locks_from_the_failed_source)
{
	struct small_cluster *cluster = cluster_with_legs(3);

	writes(cluster, 2, 5);
	members_are(cluster, 1 | 2);
	tables_of_node_wait(cluster, 2);
	leg_fails(cluster, 0, 1, true);
	pass_ms(cluster, 5000);
	assert_failure_proposed(cluster, leg_bit(0));
	assert_int_equal(header_on_disk(cluster, 1, 3).vote, newest_label(cluster).generation);
	labels_wait(cluster, 3);
	heartbeats_wait(cluster, 3);
	pass_ms(cluster, 2000);
	copies_wait(cluster, true);
	tables_wait(cluster, false);
	await_legs(cluster, "ogg");
	node_crashes(cluster, 2);
	pass_ms(cluster, 8000);
	assert_true(window_contains(header_on_disk(cluster, 1, 1).lock, 5));

	assert_true(leg_is_suspended(cluster, 3, 0));
	searches_wait(cluster, true);
	leg_fails(cluster, 1, 3, true);
	leg_fails(cluster, 2, 3, true);
	assert_false(ask(cluster, 3, ULOG_FLUSH, 5).given);
	only_these_disks_work(cluster, ALL_LEGS);
	pass_ms(cluster, 2000);
	assert_true(marked_on_disk(cluster, 1, 3, 5));
	assert_false(answer_of(cluster, 3).given);
	copies_wait(cluster, false);
	pass_ms(cluster, 3000);
	assert_true(answer_of(cluster, 3).given);
	assert_int_equal(answer_of(cluster, 3).error, 0);
}

/* The write has reached only the source, where other nodes may have read it. */
static void node_3_is_lost_in_a_write(struct small_cluster *cluster)
{
	writes(cluster, 3, 5);
	*data_on_disk(cluster, 0, 5) = 0xab;
	node_kill_daemon(cluster, 3);
}

TEST(the_source_stays_until_a_dead_nodes_slot_is_recovered)
{
	struct small_cluster *cluster = cluster_with_legs(3);
	const struct control_request requests[] = {change_of(cluster, 0, LEG_OUT), removal_of(cluster, 0)};
	const char *text;

	node_3_is_lost_in_a_write(cluster);
	leg_takes_ms(cluster, 0, 1, 300);
	node_is_dead(cluster, 3);
	for (unsigned i = 0; i < 2; i++) {
		assert_int_not_equal(command(cluster, 2, &requests[i], &text), 0);
		assert_contains(text, "regions remain to be resynced");
	}
	pass_ms(cluster, 20000);
	succeeds(cluster, 2, requests[0]);
	assert_byte_on(cluster, leg_bit(1) | leg_bit(2), 5, 0xab);
}

TEST(a_replaced_source_stays_until_a_dead_nodes_slot_is_recovered)
{
	struct small_cluster *cluster = cluster_with_legs(2);

	copies_wait(cluster, true);
	succeeds(cluster, 1, replacement_of(cluster, 0, 2));
	writes_wait_from_decision(cluster, 1);
	copies_wait(cluster, false);
	await_legs(cluster, "ggg");
	pass_ms(cluster, 500);
	node_3_is_lost_in_a_write(cluster);
	writes_wait(cluster, false);
	pass_ms(cluster, 1000);
	assert_legs(cluster, "ggg");
	node_is_dead(cluster, 3);
	await_legs(cluster, "-gg");
	assert_byte_on(cluster, leg_bit(1) | leg_bit(2), 5, 0xab);
}

/* The recovery waits for that very disk. */
TEST(a_hanging_source_can_be_failed_before_a_dead_nodes_slot_is_recovered)
{
	struct small_cluster *cluster = cluster_with_legs(3);

	node_3_is_lost_in_a_write(cluster);
	reads_wait(cluster, 0, true);
	node_is_dead(cluster, 3);
	pass_ms(cluster, 5000);
	succeeds(cluster, 1, change_of(cluster, 0, LEG_OUT));
	assert_legs(cluster, "ogg");
}

TEST(a_halted_node_gets_no_turn_to_recover_a_slot)
{
	struct small_cluster *cluster = cluster_with_legs(3);

	for (unsigned leg = 0; leg < 3; leg++)
		leg_fails(cluster, leg, 1, true);
	leg_fails(cluster, 2, NODE_NONE, true);
	await_legs(cluster, "ggo");
	assert_int_equal(role_of(cluster, 1), MEMBER_STOPPED);
	node_3_is_lost_in_a_write(cluster);
	node_is_dead(cluster, 3);
	pass_ms(cluster, 500);
	assert_int_equal(header_on_disk(cluster, 0, 2).adopted[2], header_on_disk(cluster, 0, 3).life);
}
