/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Where no node can go on by itself, the status names a command, and that command ends the wait. */
#include "tests/model/format1.h"
#include "tests/scenarios/disk_incidents.h"
#include "tests/scenarios/old_releases.h"
#include "tests/scenarios/shared_steps.h"

static void assert_advises_degraded(struct small_cluster *cluster, node_id_t node, bool advises)
{
	struct core_status *status = status_of(cluster, node);
	const struct status_trouble *trouble = &status->mirrors[0].trouble;

	assert_int_equal(strstr(trouble->text, "--degraded") != NULL ||
			     strstr(trouble->help, "--degraded") != NULL,
			 advises);
	core_status_free(status);
}

static void assert_continues_on(struct small_cluster *cluster, node_id_t node, unsigned leg)
{
	assert_advises_degraded(cluster, node, true);
	command_begins(cluster, node, &DEGRADED_ACTIVATION);
	pass_ms(cluster, 30000);
	assert_int_equal(command_ends(cluster, node, NULL), 0);
	assert_int_equal(label_on_disk(cluster, leg).legs[1 - leg].state, LEG_OUT);
	writes(cluster, node, 5);
}

/* Node 2 has voted to fail leg 1, and then loses leg 0. The leader's daemon is gone. */
static struct small_cluster *voter_without_the_kept_leg(void)
{
	struct small_cluster *cluster = cluster_active_on(2);
	const struct superblock superblock = label_on_disk(cluster, 0);
	const struct control_request fail = leg_command(1, LEG_OUT, &superblock.legs[1].disk);

	tables_wait(cluster, true);
	command_begins(cluster, 1, &fail);
	pass_ms(cluster, 100);
	node_kill_daemon(cluster, 1);
	tables_wait(cluster, false);
	pass_ms(cluster, 100);
	assert_int_equal(header_on_disk(cluster, 0, 2).vote, label_on_disk(cluster, 0).generation);
	leg_fails(cluster, 0, 2, true);
	pass_ms(cluster, 3000);
	return cluster;
}

static void restart_suspended_without_leg_1(struct small_cluster *cluster, node_id_t node)
{
	leg_fails(cluster, 1, node, true);
	devices_are_suspended(cluster, node);
	node_start(cluster, node, false);
}

TEST(the_only_node_has_lost_the_leg_that_its_vote_keeps)
{
	struct small_cluster *cluster = voter_without_the_kept_leg();

	node_is_dead(cluster, 1);
	pass_ms(cluster, 60000);
	assert_true(leg_is_suspended(cluster, 2, 1));
	assert_continues_on(cluster, 2, 1);
}

TEST(a_restarted_daemon_has_the_leg_that_the_only_voter_has_lost)
{
	struct small_cluster *cluster = voter_without_the_kept_leg();

	restart_suspended_without_leg_1(cluster, 1);
	pass_ms(cluster, 60000);
	assert_int_equal(label_on_disk(cluster, 0).legs[1].state, LEG_GOOD);
	assert_continues_on(cluster, 1, 0);
	assert_int_equal(role_of(cluster, 2), MEMBER_STOPPED);
}

/* Node 1 cannot read the ballot of that command, and cannot drain its devices without the disk. */
TEST(the_command_does_not_wait_for_a_node_that_cannot_drain)
{
	struct small_cluster *cluster = voter_without_the_kept_leg();

	restart_suspended_without_leg_1(cluster, 1);
	leg_fails(cluster, 0, 1, true);
	pass_ms(cluster, 60000);
	command_begins(cluster, 2, &DEGRADED_ACTIVATION);
	pass_ms(cluster, 60000);
	assert_int_equal(command_ends(cluster, 2, NULL), 0);
	assert_int_equal(label_on_disk(cluster, 1).legs[0].state, LEG_OUT);
	writes(cluster, 2, 5);
}

/* The command confirms the epoch to node 1, which has the better leg. Neither may then wait for the other. */
TEST(a_restarted_daemon_with_the_kept_leg_halts_for_the_command)
{
	struct small_cluster *cluster = voter_without_the_kept_leg();

	restart_suspended_without_leg_1(cluster, 1);
	pass_ms(cluster, 60000);
	command_begins(cluster, 2, &DEGRADED_ACTIVATION);
	pass_ms(cluster, 60000);
	assert_contains(last_answer_of(cluster, 2), "is active without leg 0. Leg 1 was being failed");
	assert_int_equal(role_of(cluster, 1), MEMBER_STOPPED);
	writes(cluster, 2, 5);
}

/* Node 2 continues because node 1 confirms the epoch. That node dies before it has proposed anything. */
TEST(a_restarted_daemon_loses_the_node_that_confirmed_its_epoch)
{
	struct small_cluster *cluster = cluster_active_on(2);

	node_kill_daemon(cluster, 2);
	labels_wait(cluster, 1);
	restart_suspended_without_leg_1(cluster, 2);
	pass_ms(cluster, 1000);
	assert_advises_degraded(cluster, 2, false);
	node_kill_daemon(cluster, 1);
	node_is_dead(cluster, 1);
	pass_ms(cluster, 60000);
	assert_int_equal(label_on_disk(cluster, 0).legs[1].state, LEG_GOOD);
	assert_continues_on(cluster, 2, 0);
}

/* Leg 0 has failed while node 1 was stopped. Only the disk that it lacks records that, and no other node is active. */
TEST(a_lone_restarted_daemon_does_not_use_a_disk_that_may_be_out)
{
	struct small_cluster *cluster = cluster_active_on(2);
	uint64_t disk_writes;

	leg_fails(cluster, 1, 1, true);
	leg_fails(cluster, 0, NODE_NONE, true);
	pass_ms(cluster, 30000);
	assert_int_equal(label_on_disk(cluster, 1).legs[0].state, LEG_OUT);
	writes(cluster, 2, 5);
	deactivate(cluster, 2);
	node_kill_daemon(cluster, 1);
	leg_fails(cluster, 0, NODE_NONE, false);
	disk_writes = work_of(cluster).effects[EFFECT_WRITE];
	restart_suspended_without_leg_1(cluster, 1);
	pass_ms(cluster, 60000);
	assert_int_equal(label_on_disk(cluster, 0).legs[0].state, LEG_GOOD);
	assert_true(leg_is_suspended(cluster, 1, 0));
	assert_int_equal(work_of(cluster).effects[EFFECT_WRITE], disk_writes);
	leg_fails(cluster, 1, 1, false);
	pass_ms(cluster, 60000);
	assert_int_equal(legs_read_by(cluster, 1), leg_bit(1));
	writes(cluster, 1, 6);
}

TEST(a_restarted_daemon_lacks_a_disk_and_its_slot_header)
{
	struct small_cluster *cluster = cluster_active_on(1);

	node_kill_daemon(cluster, 1);
	leg_fails(cluster, 1, 1, true);
	block_becomes_unreadable(cluster, 0, superblock_header_offset(1));
	node_start(cluster, 1, false);
	pass_ms(cluster, 1000);
	assert_int_equal(label_on_disk(cluster, 0).legs[1].state, LEG_OUT);
	writes(cluster, 1, 5);
}

/* The vote that the header may have held can only be for that failure, so the incarnation continues. */
TEST(a_restarted_daemon_lacks_its_slot_header_and_the_disk_that_a_ballot_fails)
{
	struct small_cluster *cluster = cluster_active_on(2);

	node_kill_daemon(cluster, 2);
	leg_fails(cluster, 1, NODE_NONE, true);
	pass_ms(cluster, 10000);
	assert_true(label_on_disk(cluster, 0).proposal.wanted);
	node_kill_daemon(cluster, 1);
	node_is_dead(cluster, 1);
	block_becomes_unreadable(cluster, 0, superblock_header_offset(2));
	node_start(cluster, 2, false);
	pass_ms(cluster, 5000);
	assert_int_equal(label_on_disk(cluster, 0).legs[1].state, LEG_OUT);
	writes(cluster, 2, 5);
}

/* Its incarnation cannot continue, so it must suspend the mirror, although it can load no table for leg 1. */
TEST(a_restarted_daemon_that_was_declared_dead_lacks_a_disk)
{
	struct small_cluster *cluster = cluster_active_on(2);

	node_kill_daemon(cluster, 1);
	node_is_dead(cluster, 1);
	pass_ms(cluster, 1000);
	deactivate(cluster, 2);
	leg_fails(cluster, 1, 1, true);
	node_start(cluster, 1, false);
	pass_ms(cluster, 60000);
	assert_true(leg_is_suspended(cluster, 1, 0) && leg_is_suspended(cluster, 1, 1));
	assert_continues_on(cluster, 1, 0);
}

/* Node 2 reaches the kept leg, but may not lead: it is still activating, and cannot read the other one. */
TEST(an_activation_that_lacks_a_disk_steps_back_for_the_command)
{
	struct small_cluster *cluster = cluster_active_on(1);
	const struct superblock superblock = label_on_disk(cluster, 0);
	const struct control_request fail = leg_command(1, LEG_OUT, &superblock.legs[1].disk);

	headers_wait(cluster, 2);
	command_begins(cluster, 2, &ACTIVATION);
	pass_ms(cluster, 1000);
	writes_wait_from_superblock(cluster, 1);
	command_begins(cluster, 1, &fail);
	leg_fails(cluster, 1, 2, true);
	headers_wait(cluster, NODE_NONE);
	headers_come(cluster);
	pass_ms(cluster, 100);
	labels_wait(cluster, 2);
	headers_wait(cluster, 1); /* so it does not see the votes */
	writes_wait(cluster, false);
	pass_ms(cluster, 100);
	assert_int_equal(header_on_disk(cluster, 0, 1).vote, label_on_disk(cluster, 0).generation);
	leg_fails(cluster, 0, 1, true);
	headers_wait(cluster, NODE_NONE);
	reads_end_in_errors(cluster);
	pass_ms(cluster, 3000);
	labels_wait(cluster, NODE_NONE);
	labels_come(cluster);
	pass_ms(cluster, 3000);
	assert_continues_on(cluster, 1, 1);
}

/* Node 1 cannot copy a superblock of version 1 to the other disk. */
TEST(only_an_activating_node_has_read_the_last_superblock)
{
	struct small_cluster *cluster = cluster_of_format_1(true);
	struct superblock superblock = label_on_disk(cluster, 1);

	superblock.generation = superblock_generation_after(superblock.generation, 1700000000, 1);
	label_write(&superblock, metadata_on_disk(cluster, 1));
	labels_wait(cluster, 1);
	command_begins(cluster, 1, &ACTIVATION);
	pass_ms(cluster, 100);
	memset(metadata_on_disk(cluster, 1), 0, SUPERBLOCK_AREA_BYTES);
	pass_ms(cluster, INTERVAL_MS + 100);
	labels_wait(cluster, NODE_NONE);
	labels_come(cluster);
	pass_ms(cluster, 3000);
	assert_int_equal(role_of(cluster, 1), MEMBER_FOLLOWS);
	command_begins(cluster, 2, &DEGRADED_ACTIVATION);
	pass_ms(cluster, 30000);
	assert_int_equal(command_ends(cluster, 2, NULL), 0);
	assert_int_equal(label_on_disk(cluster, 0).legs[1].state, LEG_OUT);
	writes(cluster, 1, 5);
	writes(cluster, 2, 5);
}

/* Node 1 has stopped, and lacks leg 1. Node 2 then loses every leg in sync, so no node can propose a failure. */
static struct small_cluster *stopped_node_alone_has_data(bool is_rebuilding)
{
	struct small_cluster *cluster = cluster_active_on(2);

	if (is_rebuilding) {
		fail_leg(cluster, 1);
		copies_wait(cluster, true);
		begin_replacement(cluster, 1);
	}
	leg_fails(cluster, 0, 1, true);
	leg_fails(cluster, 1, 1, true);
	epoch_ends(cluster, 2);
	copies_end(cluster);
	pass_ms(cluster, 10000);
	assert_int_equal(role_of(cluster, 1), MEMBER_STOPPED);
	leg_fails(cluster, 0, 2, true);
	leg_fails(cluster, 1, 2, !is_rebuilding);
	copies_wait(cluster, false);
	pass_ms(cluster, 10000);
	leg_fails(cluster, 0, 1, false);
	pass_ms(cluster, 60000);
	assert_false(label_on_disk(cluster, 0).proposal.wanted);
	assert_int_equal(label_on_disk(cluster, 0).legs[1].state, is_rebuilding ? LEG_BUILDING : LEG_GOOD);
	assert_int_equal(role_of(cluster, 2), MEMBER_FOLLOWS);
	return cluster;
}

TEST(an_active_node_without_data_stops_for_the_command)
{
	for (int is_rebuilding = 0; is_rebuilding <= 1; is_rebuilding++) {
		struct small_cluster *cluster = stopped_node_alone_has_data(is_rebuilding);

		assert_continues_on(cluster, 1, 0);
		assert_int_equal(role_of(cluster, 2), MEMBER_STOPPED);
		leg_fails(cluster, 0, 2, false);
		pass_ms(cluster, 30000);
		writes(cluster, 2, 6);
		cluster_free(cluster);
	}
}

TEST(a_deactivation_without_data_stops_for_the_command)
{
	for (int is_rebuilding = 0; is_rebuilding <= 1; is_rebuilding++) {
		struct small_cluster *cluster = stopped_node_alone_has_data(is_rebuilding);

		deactivate(cluster, 2);
		assert_continues_on(cluster, 1, 0);
		leg_fails(cluster, 0, 2, false);
		pass_ms(cluster, 60000);
		activate(cluster, 2);
		cluster_free(cluster);
	}
}

/* The running nodes request the failure of the leg that the stopped one regains, and then lose their other disk. */
static void continue_against_request(node_id_t nodes, node_id_t stopped, unsigned kept)
{
	struct small_cluster *cluster = cluster_active_on(nodes);
	node_id_t running = stopped % nodes + 1;

	leg_fails(cluster, 0, stopped, true);
	leg_fails(cluster, 1, stopped, true);
	epoch_ends(cluster, running);
	pass_ms(cluster, 10000);
	assert_int_equal(role_of(cluster, stopped), MEMBER_STOPPED);
	flushes_wait(cluster, true);
	leg_fails(cluster, kept, NODE_NONE, true);
	pass_ms(cluster, 3000);
	leg_fails(cluster, 1 - kept, NODE_NONE, true);
	flushes_wait(cluster, false);
	flushes_end(cluster);
	leg_fails(cluster, kept, stopped, false);
	pass_ms(cluster, 60000);
	assert_false(label_on_disk(cluster, 1 - kept).proposal.wanted);
	assert_advises_degraded(cluster, running, false);
	assert_continues_on(cluster, stopped, kept);
	leg_fails(cluster, kept, running, false);
	pass_ms(cluster, 30000);
	writes(cluster, running, 6);
	cluster_free(cluster);
}

TEST(a_node_without_data_has_requested_the_opposite)
{
	for (node_id_t nodes = 2; nodes <= 3; nodes++)
		for (node_id_t stopped = 1; stopped <= nodes; stopped++)
			for (unsigned kept = 0; kept < 2; kept++)
				continue_against_request(nodes, stopped, kept);
}

/* Until it participates, the node cannot fail that leg. It retries the reads with the back-off of failed I/O. */
TEST(an_activation_that_loses_a_disk_polls_it_slowly)
{
	bool is_running = true;

	for (unsigned steps = 0; is_running; steps++) {
		struct small_cluster *cluster = cluster_active_on(1);
		uint64_t reads;

		deactivate(cluster, 1);
		command_is_sent(cluster, 1, &ACTIVATION);
		for (unsigned step = 0; step < steps && is_running; step++)
			is_running = command_takes_step(cluster, 1);
		leg_fails(cluster, 1, NODE_NONE, true);
		reads = work_of(cluster).effects[EFFECT_READ];
		pass_ms(cluster, 10000);
		/* Five a second for each leg. */
		assert_in_range(work_of(cluster).effects[EFFECT_READ] - reads, 0, 100);
		cluster_free(cluster);
	}
}
