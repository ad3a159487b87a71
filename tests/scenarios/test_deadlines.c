/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The two deadlines after which the daemon acts outside itself: --fence-timeout and --hang-timeout. */
#include "tests/scenarios/small_cluster.h"

#include <string.h>

#define SECONDS(count) ((count)*CORE_NS_PER_S)
#define NEVER	       UINT64_MAX

static struct small_cluster *cluster_with_deadlines(uint64_t hang_ns, uint64_t fence_ns)
{
	struct small_cluster *cluster = cluster_new_of(&(struct cluster_shape){.nodes = CLUSTER_NODES,
									       .mirrors = 1,
									       .regions = CLUSTER_REGIONS,
									       .clean = true,
									       .hang_timeout_ns = hang_ns,
									       .fence_timeout_ns = fence_ns});

	for (node_id_t node = 1; node <= CLUSTER_NODES; node++)
		activate(cluster, node);
	return cluster;
}

static uint64_t count_after(struct small_cluster *cluster, unsigned seconds, enum effect_type type)
{
	pass_ms(cluster, seconds * UINT64_C(1000));
	return work_of(cluster).effects[type];
}

static struct small_cluster *node_3_blocks_a_leg_change(uint64_t fence_ns)
{
	struct small_cluster *cluster = cluster_with_deadlines(0, fence_ns);

	node_hangs(cluster, 3);
	leg_fails(cluster, 1, NODE_NONE, true);
	assert_false(ask(cluster, 1, ULOG_FLUSH, 5).given);
	return cluster;
}

static void blocking_node_is_expelled_at_the_deadline(void **state)
{
	struct small_cluster *cluster = node_3_blocks_a_leg_change(SECONDS(100));

	(void)state;
	assert_int_equal(count_after(cluster, 99, EFFECT_EXPEL), 0);
	assert_int_not_equal(count_after(cluster, 10, EFFECT_EXPEL), 0);
	assert_non_null(strstr(last_error_of(cluster, 1), "writes have waited for node 3"));
	assert_false(answer_of(cluster, 1).given); /* only fencing ends the wait */
	node_kill_daemon(cluster, 3);
	node_is_dead(cluster, 3);
	pass_ms(cluster, 5000);
	assert_true(answer_of(cluster, 1).given);
	cluster_free(cluster);
}

static void expelling_can_be_turned_off(void **state)
{
	struct small_cluster *cluster = node_3_blocks_a_leg_change(NEVER);

	(void)state;
	assert_int_equal(count_after(cluster, 300, EFFECT_EXPEL), 0);
	cluster_free(cluster);
}

static void stuck_node_that_blocks_nothing_is_left_alone(void **state)
{
	struct small_cluster *cluster = cluster_with_deadlines(0, 0);

	(void)state;
	node_hangs(cluster, 3);
	assert_int_equal(count_after(cluster, 300, EFFECT_EXPEL), 0);
	writes(cluster, 1, 5);
	cluster_free(cluster);
}

static void queued_io_is_failed_at_the_deadline(void **state)
{
	struct small_cluster *cluster = cluster_with_deadlines(SECONDS(50), 0);

	(void)state;
	reads_wait(cluster, 1, true);
	assert_int_equal(count_after(cluster, 49, EFFECT_FAIL_QUEUED), 0);
	assert_int_not_equal(count_after(cluster, 10, EFFECT_FAIL_QUEUED), 0);
	reads_wait(cluster, 1, false);
	cluster_free(cluster);
}

static void short_loss_of_quorum_does_not_restart_the_deadline(void **state)
{
	struct small_cluster *cluster = cluster_with_deadlines(0, 0);

	(void)state;
	reads_wait(cluster, 1, true);
	pass_ms(cluster, 25000);
	members_are(cluster, 0);
	assert_int_equal(count_after(cluster, 10, EFFECT_FAIL_QUEUED), 0);
	members_are(cluster, 7);
	assert_int_equal(count_after(cluster, 9, EFFECT_FAIL_QUEUED), 0);
	assert_int_not_equal(count_after(cluster, 3, EFFECT_FAIL_QUEUED), 0);
	reads_wait(cluster, 1, false);
	cluster_free(cluster);
}

static void failing_queued_io_can_be_turned_off(void **state)
{
	struct small_cluster *cluster = cluster_with_deadlines(NEVER, 0);

	(void)state;
	reads_wait(cluster, 1, true);
	assert_int_equal(count_after(cluster, 300, EFFECT_FAIL_QUEUED), 0);
	reads_wait(cluster, 1, false);
	cluster_free(cluster);
}

static void io_stays_queued_while_both_disks_hang(void **state)
{
	struct small_cluster *cluster = cluster_with_deadlines(0, 0);

	(void)state;
	reads_wait(cluster, 0, true);
	reads_wait(cluster, 1, true);
	assert_int_equal(count_after(cluster, 300, EFFECT_FAIL_QUEUED), 0);
	assert_int_equal(work_of(cluster).effects[EFFECT_EXPEL], 0);
	reads_wait(cluster, 0, false);
	reads_wait(cluster, 1, false);
	cluster_free(cluster);
}

static void blocking_member_is_expelled_although_its_slot_header_is_unreadable(void **state)
{
	struct small_cluster *cluster = node_3_blocks_a_leg_change(SECONDS(100));

	(void)state;
	block_becomes_unreadable(cluster, 0, superblock_header_offset(3));
	assert_int_equal(count_after(cluster, 99, EFFECT_EXPEL), 0);
	assert_int_not_equal(count_after(cluster, 20, EFFECT_EXPEL), 0);
	cluster_free(cluster);
}

/* Node 1 would be the leader, but cannot read all members, as an activating node must. */
static void activating_node_does_not_restart_the_deadline(void **state)
{
	const struct control_request begin = {.type = CONTROL_ACTIVATE, .name = MIRROR};
	struct small_cluster *cluster = cluster_with_deadlines(0, SECONDS(100));
	uint64_t generation;

	(void)state;
	deactivate(cluster, 1);
	headers_wait(cluster, 1);
	command_begins(cluster, 1, &begin);
	pass_ms(cluster, 1000);
	node_hangs(cluster, 3);
	leg_fails(cluster, 1, NODE_NONE, true);
	headers_wait(cluster, NODE_NONE);
	headers_come(cluster);
	assert_false(ask(cluster, 2, ULOG_FLUSH, 5).given);
	pass_ms(cluster, 20000);
	generation = label_on_disk(cluster, 0).generation;
	assert_int_not_equal(count_after(cluster, 100, EFFECT_EXPEL), 0);
	assert_int_equal(label_on_disk(cluster, 0).generation, generation);
	cluster_free(cluster);
}

/* Node 1 reaches both disks, so it could lead. Its activation is slow. */
static void activating_node_leaves_a_running_ballot_to_its_leader(void **state)
{
	struct small_cluster *cluster = cluster_with_deadlines(0, SECONDS(100));
	uint64_t generation;

	(void)state;
	deactivate(cluster, 1);
	node_hangs(cluster, 3);
	leg_fails(cluster, 1, 2, true);
	assert_false(ask(cluster, 2, ULOG_FLUSH, 5).given);
	pass_ms(cluster, 50000);
	generation = label_on_disk(cluster, 0).generation;
	command_begins(cluster, 1, &(struct control_request){.type = CONTROL_ACTIVATE, .name = MIRROR});
	pass_ms(cluster, 1000);
	headers_wait(cluster, 1);
	assert_int_not_equal(count_after(cluster, 70, EFFECT_EXPEL), 0);
	assert_int_equal(label_on_disk(cluster, 0).generation, generation);
	cluster_free(cluster);
}

static void member_that_does_not_rewrite_its_slot_header_is_expelled(void **state)
{
	struct small_cluster *cluster = cluster_with_deadlines(0, SECONDS(100));

	(void)state;
	pass_ms(cluster, 5000);
	node_hangs(cluster, 3);
	memset(metadata_on_disk(cluster, 0) + superblock_header_offset(3), 0xff, SECTOR_BYTES);
	assert_false(ask(cluster, 1, ULOG_FLUSH, 5).given);
	assert_int_equal(count_after(cluster, 99, EFFECT_EXPEL), 0);
	assert_int_not_equal(count_after(cluster, 20, EFFECT_EXPEL), 0);
	cluster_free(cluster);
}

/* Node 3 has sent its challenge, and has no heartbeat on the disks yet. */
static void joining_member_with_a_damaged_header_is_reachable_and_can_be_expelled(void **state)
{
	struct small_cluster *cluster = cluster_new(true);
	struct core_status *status;

	(void)state;
	activate(cluster, 1);
	activate(cluster, 2);
	heartbeats_wait(cluster, 3);
	command_begins(cluster, 3, &(struct control_request){.type = CONTROL_ACTIVATE, .name = MIRROR});
	pass_ms(cluster, 1000);
	node_hangs(cluster, 3);
	memset(metadata_on_disk(cluster, 0) + superblock_header_offset(3), 0xff, SECTOR_BYTES);
	assert_false(ask(cluster, 1, ULOG_FLUSH, 5).given);
	pass_ms(cluster, 5000);
	status = status_of(cluster, 1);
	assert_int_equal(status->silent_count, 0);
	core_status_free(status);
	assert_int_not_equal(count_after(cluster, 100, EFFECT_EXPEL), 0);
	cluster_free(cluster);
}

/* Node 3 votes late, and one read of the slot headers by the leader never returns. */
static void leader_that_cannot_see_the_votes_expels_nobody(void **state)
{
	for (unsigned deadline_s = 10; deadline_s <= 60; deadline_s += 50) {
		struct small_cluster *cluster = cluster_with_deadlines(0, SECONDS(deadline_s));

		pass_ms(cluster, 1000);
		writes_of_node_wait(cluster, 3);
		assert_false(ask(cluster, 3, ULOG_FLUSH, 9).given);
		leg_fails(cluster, 1, NODE_NONE, true);
		assert_false(ask(cluster, 2, ULOG_FLUSH, 5).given);
		pass_ms(cluster, 500);
		assert_true(label_on_disk(cluster, 0).proposal.wanted);
		headers_wait(cluster, 1);
		pass_ms(cluster, 1000);
		headers_wait(cluster, NODE_NONE);
		writes_wait(cluster, false);
		pass_ms(cluster, 70000);
		assert_null(strstr(last_error_of(cluster, 1), "have waited for node"));
		assert_int_equal(label_on_disk(cluster, 0).legs[1].state, LEG_OUT);
		assert_true(answer_of(cluster, 2).given);
		cluster_free(cluster);
	}
	(void)state;
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(blocking_node_is_expelled_at_the_deadline),
	    cmocka_unit_test(expelling_can_be_turned_off),
	    cmocka_unit_test(stuck_node_that_blocks_nothing_is_left_alone),
	    cmocka_unit_test(queued_io_is_failed_at_the_deadline),
	    cmocka_unit_test(short_loss_of_quorum_does_not_restart_the_deadline),
	    cmocka_unit_test(failing_queued_io_can_be_turned_off),
	    cmocka_unit_test(io_stays_queued_while_both_disks_hang),
	    cmocka_unit_test(blocking_member_is_expelled_although_its_slot_header_is_unreadable),
	    cmocka_unit_test(activating_node_does_not_restart_the_deadline),
	    cmocka_unit_test(activating_node_leaves_a_running_ballot_to_its_leader),
	    cmocka_unit_test(member_that_does_not_rewrite_its_slot_header_is_expelled),
	    cmocka_unit_test(joining_member_with_a_damaged_header_is_reachable_and_can_be_expelled),
	    cmocka_unit_test(leader_that_cannot_see_the_votes_expels_nobody),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
