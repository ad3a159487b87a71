/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A disk is declared lost, or is lost together with a node: no two nodes may continue with different disks. */
#include "tests/scenarios/shared_steps.h"

#include <errno.h>

#include "daemon/core/timers.h"

/* Leg 1 was out when `writer` lost power. `lone` sees no other disk, and an administrator has it go on with that one. The other
 * node sees leg 0 alone, and its label does not say so. */
static void one_disk_is_given_up_and_found_again(node_id_t writer, node_id_t lone)
{
	const struct control_request begin = {.type = CONTROL_ACTIVATE, .name = MIRROR};
	const struct control_request degraded = {.type = CONTROL_ACTIVATE,
						 .name = MIRROR,
						 .degraded = true,
						 .force = true};
	struct small_cluster *cluster = cluster_new(true);

	activate(cluster, writer);
	leg_fails(cluster, 1, NODE_NONE, true);
	(void)ask(cluster, writer, ULOG_FLUSH, 5);
	pass_ms(cluster, 1000);
	assert_int_equal(label_on_disk(cluster, 0).legs[1].state, LEG_OUT);
	node_kill_daemon(cluster, writer);
	node_start(cluster, writer, true);
	leg_fails(cluster, 1, lone, false);
	leg_fails(cluster, 0, lone, true);
	pass_ms(cluster, 3000); /* no administrator is faster */
	assert_int_equal(command(cluster, lone, &degraded, NULL), 0);
	writes(cluster, lone, 5);
	command_begins(cluster, 3 - lone, &begin);
	pass_ms(cluster, 10000);
	assert_int_equal(table_of(cluster, 3 - lone), 0);
	writes(cluster, lone, 6);
	cluster_free(cluster);
}

TEST(nobody_begins_with_a_disk_that_others_have_given_up)
{
	one_disk_is_given_up_and_found_again(1, 2);
	one_disk_is_given_up_and_found_again(1, 1);
	one_disk_is_given_up_and_found_again(2, 1);
}

/* The power fails everywhere. Node 1 and leg 0 never return. */
TEST(a_mirror_goes_on_after_a_node_and_a_disk_are_lost_together)
{
	const struct control_request degraded = {.type = CONTROL_ACTIVATE,
						 .name = MIRROR,
						 .degraded = true,
						 .force = true};
	const struct control_request confirm = {.type = CONTROL_CONFIRM_DEAD, .node = 1};
	struct small_cluster *cluster = cluster_new(true);

	for (node_id_t node = 1; node <= CLUSTER_NODES; node++)
		activate(cluster, node);
	for (node_id_t node = 1; node <= CLUSTER_NODES; node++)
		node_kill_daemon(cluster, node);
	leg_fails(cluster, 0, NODE_NONE, true);
	node_start(cluster, 2, true);
	node_start(cluster, 3, true);
	command_begins(cluster, 2, &degraded);
	pass_ms(cluster, HEARTBEAT_WATCH_S * 1000 + 2000);
	/* Or DLM says it, which was asked by then. */
	assert_int_equal(command(cluster, 2, &confirm, NULL), 0);
	pass_ms(cluster, 2000);
	writes(cluster, 2, 7);
}

/* Node 1 reaches leg 0 alone, and node 2 leg 1: the link between two rooms is cut. All go on with leg 0, until the daemon of node 1
 * is restarted. In that moment an administrator tells node 2 that leg 0 is lost. */
TEST(a_disk_is_not_given_up_while_a_daemon_that_uses_it_restarts)
{
	const struct control_request degraded = {.type = CONTROL_ACTIVATE,
						 .name = MIRROR,
						 .degraded = true,
						 .force = true};
	struct small_cluster *cluster = cluster_new(true);

	activate(cluster, 1);
	activate(cluster, 2);
	leg_fails(cluster, 1, 1, true);
	leg_fails(cluster, 0, 2, true);
	(void)ask(cluster, 1, ULOG_FLUSH, 5);
	(void)ask(cluster, 2, ULOG_FLUSH, 6);
	pass_ms(cluster, 10000);
	assert_int_equal(label_on_disk(cluster, 0).legs[1].state, LEG_OUT);
	writes(cluster, 1, 5);
	node_kill_daemon(cluster, 1);
	command_begins(cluster, 2, &degraded);
	node_start(cluster, 1, false);
	pass_ms(cluster, 20000);
	writes(cluster, 1, 7);
}

/* Others have read what node 3 was writing when it died, and leg 1 has not got it yet. Node 2 does not see leg 0, and an
 * administrator calls that lost. */
TEST(a_disk_that_others_use_is_not_lost)
{
	const struct control_request degraded = {.type = CONTROL_ACTIVATE,
						 .name = MIRROR,
						 .degraded = true,
						 .force = true};
	const struct control_request pause = {.type = CONTROL_COPY_PAUSE},
				     go_on = {.type = CONTROL_COPY_RESUME};
	struct small_cluster *cluster = cluster_new(true);

	activate(cluster, 1);
	activate(cluster, 3);
	assert_int_equal(command(cluster, 1, &pause, NULL), 0);
	writes(cluster, 3, 9);
	*data_on_disk(cluster, 0, 9) = 0xcd; /* the write has reached one leg */
	node_kill_daemon(cluster, 3);
	node_is_dead(cluster, 3);
	pass_ms(cluster, 1000);
	assert_int_equal(*data_read_by(cluster, 1, 9), 0xcd);
	leg_fails(cluster, 0, 2, true);
	assert_int_equal(command(cluster, 2, &degraded, NULL), -EBUSY);
	pass_ms(cluster, 5000);
	assert_int_equal(*data_read_by(cluster, 1, 9), 0xcd);
	assert_int_equal(command(cluster, 1, &go_on, NULL), 0);
	pass_ms(cluster, 5000);
	assert_int_equal(label_on_disk(cluster, 1).legs[0].state, LEG_GOOD);
}

/* Leg 1 is out when node 3 begins to wait for quorum. Then it returns, and leg 0 dies. */
TEST(a_node_that_has_waited_for_quorum_begins_with_the_disk_that_is_left)
{
	const struct control_request begin = {.type = CONTROL_ACTIVATE, .name = MIRROR};
	struct small_cluster *cluster = cluster_new(true);
	struct superblock label = label_on_disk(cluster, 0);

	activate(cluster, 1);
	leg_changes(cluster, 1, LEG_OUT, &label.legs[1].disk);
	members_are(cluster, 1 | 2);
	command_begins(cluster, 3, &begin);
	leg_changes(cluster, 1, LEG_BUILDING, &label.legs[1].disk);
	pass_ms(cluster, 5000);
	assert_int_equal(label_on_disk(cluster, 0).legs[1].state, LEG_GOOD);
	leg_fails(cluster, 0, NODE_NONE, true);
	(void)ask(cluster, 1, ULOG_FLUSH, 5);
	pass_ms(cluster, 1000);
	members_are(cluster, 7);
	pass_ms(cluster, 120000);
	writes(cluster, 3, 9);
}

/* Node 2 reaches only leg 1, which is out for the others. They use its disk for something else. */
TEST(nobody_writes_to_a_disk_that_was_given_up)
{
	struct small_cluster *cluster = cluster_new(true);
	struct superblock label = label_on_disk(cluster, 0);

	activate(cluster, 1);
	activate(cluster, 2);
	leg_fails(cluster, 1, 1, true);
	leg_fails(cluster, 0, 2, true);
	(void)ask(cluster, 1, ULOG_FLUSH, 5);
	(void)ask(cluster, 2, ULOG_FLUSH, 6);
	pass_ms(cluster, 10000);
	assert_int_equal(label_on_disk(cluster, 0).legs[1].state, LEG_OUT);
	disk_gets_another_use(cluster, 1, &label);
	pass_ms(cluster, 20000);
	disk_was_left_alone(cluster, 1, &label);
}

/* Node 3 and leg 1 stand in one room, and the power fails there. The mirror was active on node 3 alone. */
TEST(a_mirror_goes_on_when_one_room_is_lost)
{
	const struct control_request degraded = {.type = CONTROL_ACTIVATE, .name = MIRROR, .degraded = true};
	const struct control_request confirm = {.type = CONTROL_CONFIRM_DEAD, .node = 3};
	struct small_cluster *cluster = cluster_new(true);

	activate(cluster, 3);
	node_kill_daemon(cluster, 3);
	leg_fails(cluster, 1, NODE_NONE, true);
	command_begins(cluster, 1, &degraded);
	pass_ms(cluster, 10000);
	/* One watch on the boot of node 3, and probes of node 3 and of the unused slot 4. */
	assert_int_equal(work_of(cluster).effects[EFFECT_FENCE_WATCH], 3);
	assert_int_equal(command(cluster, 1, &confirm, NULL), 0);
	pass_ms(cluster, 3000);
	writes(cluster, 1, 9);
}

/* Leg 0 was out. The daemon of node 1 returns to the mirror that its kernel still has, sees leg 0 alone, and an administrator has
 * it go on with that one. Node 2 sees leg 1 alone, and its label does not say so. */
TEST(a_mirror_that_stood_goes_on_with_one_disk_and_no_other_node_with_the_other)
{
	const struct control_request begin = {.type = CONTROL_ACTIVATE, .name = MIRROR};
	struct control_request degraded = {.type = CONTROL_ACTIVATE, .name = MIRROR, .degraded = true};
	struct small_cluster *cluster = cluster_new(true);

	activate(cluster, 1);
	activate(cluster, 2);
	leg_fails(cluster, 0, NODE_NONE, true);
	(void)ask(cluster, 2, ULOG_FLUSH, 5);
	pass_ms(cluster, 1000);
	assert_int_equal(label_on_disk(cluster, 1).legs[0].state, LEG_OUT);
	node_kill_daemon(cluster, 1);
	node_kill_daemon(cluster, 2);
	node_start(cluster, 2, true);
	leg_fails(cluster, 0, 1, false);
	leg_fails(cluster, 1, 1, true);
	node_start(cluster, 1, false);
	pass_ms(cluster, 1000);
	assert_int_not_equal(command(cluster, 1, &degraded, NULL), 0);
	assert_non_null(strstr(last_answer_of(cluster, 1), "--degraded --force"));
	degraded.force = true;
	assert_int_equal(command(cluster, 1, &degraded, NULL), 0);
	pass_ms(cluster, 1000);
	writes(cluster, 1, 5);
	command_begins(cluster, 2, &begin);
	pass_ms(cluster, 10000);
	assert_int_equal(table_of(cluster, 2), 0);
	writes(cluster, 1, 6);
}

/* The power fails everywhere, and leg 1 with it. An administrator tells all nodes at once to go on without. */
TEST(all_nodes_may_be_told_at_once_that_a_disk_is_lost)
{
	const struct control_request degraded = {.type = CONTROL_ACTIVATE, .name = MIRROR, .degraded = true};
	struct small_cluster *cluster = cluster_new(true);

	activate(cluster, 1);
	activate(cluster, 2);
	for (node_id_t node = 1; node <= CLUSTER_NODES; node++)
		node_kill_daemon(cluster, node);
	leg_fails(cluster, 1, NODE_NONE, true);
	for (node_id_t node = 1; node <= CLUSTER_NODES; node++)
		node_start(cluster, node, true);
	pass_ms(cluster, 1000);
	for (node_id_t node = 1; node <= CLUSTER_NODES; node++)
		command_begins(cluster, node, &degraded);
	pass_ms(cluster, 20000);
	for (node_id_t node = 1; node <= CLUSTER_NODES; node++)
		writes(cluster, node, node);
}

/* Each sees another disk, and the daemon of node 1 is being replaced when node 2 is told to go on without leg 0. */
TEST(nobody_begins_with_the_other_disk_while_a_daemon_is_replaced)
{
	const struct control_request degraded = {.type = CONTROL_ACTIVATE, .name = MIRROR, .degraded = true};
	struct small_cluster *cluster = cluster_new(true);
	struct answer one, two;

	leg_fails(cluster, 1, 1, true);
	leg_fails(cluster, 0, 2, true);
	assert_int_equal(command(cluster, 1, &degraded, NULL), 0);
	writes(cluster, 1, 5);
	pass_ms(cluster, 5000);
	node_kill_daemon(cluster, 1);
	command_begins(cluster, 2, &degraded);
	pass_ms(cluster, 3000);
	node_start(cluster, 1, false);
	pass_ms(cluster, 100);
	one = ask(cluster, 1, ULOG_FLUSH, 20);
	two = ask(cluster, 2, ULOG_FLUSH, 20);
	assert_false(one.given && one.error == 0 && two.given && two.error == 0);
}

/* Nobody writes, so node 1 does not notice that leg 1 is lost. */
TEST(a_disk_that_nobody_uses_can_be_lost)
{
	const struct control_request degraded = {.type = CONTROL_ACTIVATE, .name = MIRROR, .degraded = true};
	struct small_cluster *cluster = cluster_new(true);
	int error = 0;

	activate(cluster, 1);
	leg_fails(cluster, 1, NODE_NONE, true);
	for (unsigned i = 0; i < 5; i++) {
		error = command(cluster, 2, &degraded, NULL);
		pass_ms(cluster, 60000);
	}
	assert_int_equal(error, 0);
}

/* Node 3 has just said that it is active when it loses its way to the disk that stays. */
TEST(a_node_that_begins_without_the_disk_that_stays_holds_up_nobody)
{
	const struct control_request begin = {.type = CONTROL_ACTIVATE, .name = MIRROR};
	struct small_cluster *cluster = cluster_new(true);

	activate(cluster, 1);
	activate(cluster, 2);
	writes_of_node_wait(cluster, 3);
	command_begins(cluster, 3, &begin);
	pass_ms(cluster, 100);
	assert_int_equal(header_on_disk(cluster, 1, 3).state, SLOT_IN_USE);
	tables_wait(cluster, true);
	leg_fails(cluster, 0, 2, true);
	assert_false(ask(cluster, 2, ULOG_FLUSH, 5).given);
	/* the leader waits for node 3 to check the surviving leg */
	pass_ms(cluster, TURN_NS / NS_PER_MS + 100);
	assert_true(label_on_disk(cluster, 1).proposal.wanted);
	leg_fails(cluster, 1, 3, true);
	writes_wait(cluster, false);
	tables_wait(cluster, false);
	pass_ms(cluster, 10000);
	assert_int_equal(label_on_disk(cluster, 1).legs[0].state, LEG_OUT);
	writes(cluster, 2, 6);
}
