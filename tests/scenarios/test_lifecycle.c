/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Activation and deactivation. */
#include "tests/scenarios/shared_steps.h"

#include <errno.h>

/* Somebody has typed a table by hand, or the disks are gone. */
TEST(a_table_of_a_mirror_that_is_not_active_is_refused)
{
	struct small_cluster *cluster = cluster_new(true);

	assert_int_equal(ask(cluster, 1, ULOG_CTR, 0).error, -ENODEV);
}

TEST(a_mirror_that_is_deactivated_leaves_nothing)
{
	struct small_cluster *cluster = cluster_new(true);

	activate(cluster, 1);
	writes(cluster, 1, 3);
	clears(cluster, 1, 3);
	deactivate(cluster, 1);
	assert_int_equal(header_on_disk(cluster, 0, 1).state, SLOT_EMPTY);
	assert_false(marked_on_disk(cluster, 0, 1, 3));
	activate(cluster, 1);
}

TEST(a_mirror_in_use_stays_and_can_be_deactivated_later)
{
	const struct control_request command_deactivate = {.type = CONTROL_DEACTIVATE, .name = MIRROR};
	struct small_cluster *cluster = cluster_new(true);
	struct core_status *status;

	activate(cluster, 1);
	mirror_is_open(cluster, 1, true);
	assert_int_equal(command(cluster, 1, &command_deactivate, NULL), -EBUSY);
	status = status_of(cluster, 1);
	assert_int_equal(status->mirrors[0].state, MIRROR_GOOD);
	core_status_free(status);
	mirror_is_open(cluster, 1, false);
	deactivate(cluster, 1);
}

/* Pacemaker gives up a start that takes too long, and then stops what may have begun. */
TEST(an_activation_that_waits_can_be_ended)
{
	const struct control_request begin = {.type = CONTROL_ACTIVATE, .name = MIRROR};
	struct small_cluster *cluster = cluster_new(true);
	uint64_t answers;

	for (unsigned members = 1; members <= 4;
	     members += 3) { /* node 1 without quorum, or not in the group */
		members_are(cluster, members);
		answers = work_of(cluster).effects[EFFECT_ANSWER];
		command_begins(cluster, 1, &begin);
		pass_ms(cluster, 3000);
		assert_int_equal(work_of(cluster).effects[EFFECT_ANSWER], answers);
		deactivate(cluster, 1);
		assert_int_equal(work_of(cluster).effects[EFFECT_ANSWER], answers + 2);
	}
	members_are(cluster, 7);
	activate(cluster, 1);
	deactivate(cluster, 1);
	assert_int_equal(header_on_disk(cluster, 0, 1).state, SLOT_EMPTY);
}

/* The next daemon does not see the disks, with or without quorum, and Pacemaker ends what may have begun. Later leg 1 fails. */
TEST(no_node_waits_for_the_slot_of_an_interrupted_activation_that_is_cancelled)
{
	for (int is_cut_off = 0; is_cut_off <= 1; is_cut_off++) {
		struct small_cluster *cluster = killed_while_it_activates();

		for (unsigned leg = 0; leg < LEGS_MIN; leg++)
			leg_fails(cluster, leg, 2, true);
		if (is_cut_off)
			members_are(cluster, 0x5);
		node_start(cluster, 2, false);
		pass_ms(cluster, 1000);
		deactivate(cluster, 2);
		for (unsigned leg = 0; leg < LEGS_MIN; leg++)
			leg_fails(cluster, leg, 2, false);
		assert_int_equal(header_on_disk(cluster, 0, 2).state, SLOT_IN_USE);
		members_are(cluster, 0x7);
		leg_fails(cluster, 1, NODE_NONE, true);
		(void)ask(cluster, 1, ULOG_FLUSH, 9);
		pass_ms(cluster, 10000);
		assert_true(answer_of(cluster, 1).given);
		assert_int_equal(label_on_disk(cluster, 0).legs[1].state, LEG_OUT);
		activate(cluster, 2);
		writes(cluster, 2, 9);
		cluster_free(cluster);
	}
}

/* Node 1 notes that it has taken over what node 3 had in the first mirror, and a disk of that one does not answer. */
TEST(a_mirror_begins_though_a_disk_of_another_one_hangs)
{
	const struct cluster_shape shape = {.nodes = 3,
					    .mirrors = 2,
					    .regions = CLUSTER_REGIONS,
					    .clean = true};
	struct small_cluster *cluster = cluster_new_of(&shape);

	activate(cluster, 1);
	activate(cluster, 3);
	node_kill_daemon(cluster, 3);
	writes_of_node_wait(cluster, 1);
	node_is_dead(cluster, 3);
	writes_of_node_wait(cluster, NODE_NONE); /* but the one that waits */
	node_start(cluster, 3, true);
	activate_mirror(cluster, 2, 1);
}

/* The other leg has all that a node needs. */
TEST(a_node_begins_though_its_marks_cannot_be_read_from_one_leg)
{
	for (unsigned leg = 0; leg < LEGS_MIN; leg++) {
		struct small_cluster *cluster = cluster_new(true);
		struct superblock label = label_on_disk(cluster, leg);

		block_is_bad(cluster, leg, superblock_marks_offset(&label, 1));
		activate(cluster, 1);
		(void)ask(cluster, 1, ULOG_FLUSH, 5);
		pass_ms(cluster, 1000); /* that leg goes out */
		assert_true(answer_of(cluster, 1).given);
		cluster_free(cluster);
	}
}

/* Leg 0 goes out as soon as the silent node 2 is known to be dead. Node 3 begins meanwhile, and cannot reach leg 1. */
TEST(a_node_that_loses_its_disk_before_it_has_devices_begins_when_it_is_back)
{
	const struct control_request begin = {.type = CONTROL_ACTIVATE, .name = MIRROR};
	struct small_cluster *cluster = cluster_new(true);

	activate(cluster, 1);
	activate(cluster, 2);
	node_kill_daemon(cluster, 2);
	leg_fails(cluster, 0, 1, true);
	assert_false(ask(cluster, 1, ULOG_FLUSH, 5).given);
	command_begins(cluster, 3, &begin);
	leg_fails(cluster, 1, 3, true);
	pass_ms(cluster, 15000);
	node_is_dead(cluster, 2);
	pass_ms(cluster, 1000);
	assert_true(answer_of(cluster, 1).given);
	leg_fails(cluster, 1, 3, false);
	pass_ms(cluster, 15000);
	writes(cluster, 3, 6);
}

/* Node 2 cannot write to leg 1, and waits until that is out. Node 1 dies before it has agreed. */
TEST(a_node_that_leaves_waits_for_no_dead_one)
{
	const struct control_request end = {.type = CONTROL_DEACTIVATE, .name = MIRROR};
	const struct control_request confirm = {.type = CONTROL_CONFIRM_DEAD, .node = 1};
	struct small_cluster *cluster = cluster_new(true);
	uint64_t answers;

	activate(cluster, 1);
	activate(cluster, 2);
	writes(cluster, 2, 5);
	writes_of_node_wait(cluster, 1);
	leg_fails(cluster, 1, 2, true);
	answers = work_of(cluster).effects[EFFECT_ANSWER];
	command_begins(cluster, 2, &end);
	node_kill_daemon(cluster, 1);
	pass_ms(cluster, 5000);
	assert_int_equal(command(cluster, 2, &confirm, NULL), 0);
	pass_ms(cluster, 20000);
	assert_int_equal(work_of(cluster).effects[EFFECT_ANSWER], answers + 2);
}

/* Node 3 waits for quorum, or for DLM, and nobody sees that on the disks. */
TEST(a_mirror_that_is_destroyed_meanwhile_is_not_activated)
{
	const struct control_request begin = {.type = CONTROL_ACTIVATE, .name = MIRROR};
	struct small_cluster *cluster = cluster_new(true);
	struct superblock label = label_on_disk(cluster, 0);

	members_are(cluster, 1 | 2);
	command_begins(cluster, 3, &begin);
	pass_ms(cluster, 1000);
	for (unsigned leg = 0; leg < LEGS_MIN; leg++)
		disk_gets_another_use(cluster, leg, &label);
	members_are(cluster, 7);
	pass_ms(cluster, 5000);
	assert_int_equal(table_of(cluster, 3), 0);
	for (unsigned leg = 0; leg < LEGS_MIN; leg++)
		disk_was_left_alone(cluster, leg, &label);
}

/* Nobody writes, so nobody knows that leg 1 is dead, until an administrator wants the mirror on one more node. */
TEST(a_node_begins_though_a_disk_has_died_unnoticed)
{
	const struct control_request begin = {.type = CONTROL_ACTIVATE, .name = MIRROR};
	const struct control_request degraded = {.type = CONTROL_ACTIVATE, .name = MIRROR, .degraded = true};
	struct small_cluster *cluster = cluster_new(true);

	activate(cluster, 1);
	pass_ms(cluster, 60000);
	leg_fails(cluster, 1, NODE_NONE, true);
	pass_ms(cluster, 60000);
	if (command(cluster, 3, &begin, NULL) != 0)
		assert_int_equal(command(cluster, 3, &degraded, NULL), 0);
	writes(cluster, 3, 5);
	assert_int_equal(label_on_disk(cluster, 0).legs[1].state, LEG_OUT);
}

TEST(a_deactivation_that_waits_for_a_disk_can_be_repeated)
{
	struct small_cluster *cluster = cluster_new(true);

	activate(cluster, 1);
	writes(cluster, 1, 5);
	leg_fails(cluster, 0, 1, true);
	leg_fails(cluster, 1, 1, true);
	deactivate(cluster, 1);
	assert_int_equal(header_on_disk(cluster, 0, 1).state, SLOT_IN_USE);
	deactivate(cluster, 1);
}
