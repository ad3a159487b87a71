/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The two deadlines after which the daemon acts outside itself: --fence-timeout and --hang-timeout. */
#include "tests/scenarios/more_legs.h"
#include "tests/scenarios/shared_steps.h"

#include <string.h>

#include "protocol/timeouts.h"

#define SECONDS(count) ((count) * CORE_NS_PER_S)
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

TEST(blocking_node_is_expelled_at_the_deadline)
{
	struct small_cluster *cluster = node_3_blocks_a_leg_change(SECONDS(100));

	assert_int_equal(count_after(cluster, 99, EFFECT_EXPEL), 0);
	assert_int_not_equal(count_after(cluster, 10, EFFECT_EXPEL), 0);
	assert_non_null(strstr(last_error_of(cluster, 1), "writes have waited for node 3"));
	assert_false(answer_of(cluster, 1).given); /* only fencing ends the wait */
	node_kill_daemon(cluster, 3);
	node_is_dead(cluster, 3);
	pass_ms(cluster, 5000);
	assert_true(answer_of(cluster, 1).given);
}

TEST(expelling_can_be_turned_off)
{
	struct small_cluster *cluster = node_3_blocks_a_leg_change(NEVER);

	assert_int_equal(count_after(cluster, 300, EFFECT_EXPEL), 0);
}

TEST(stuck_node_that_blocks_nothing_is_left_alone)
{
	struct small_cluster *cluster = cluster_with_deadlines(0, 0);

	node_hangs(cluster, 3);
	assert_int_equal(count_after(cluster, 300, EFFECT_EXPEL), 0);
	writes(cluster, 1, 5);
}

TEST(queued_io_is_failed_at_the_deadline)
{
	struct small_cluster *cluster = cluster_with_deadlines(SECONDS(50), 0);

	reads_wait(cluster, 1, true);
	assert_int_equal(count_after(cluster, 49, EFFECT_FAIL_QUEUED), 0);
	assert_int_not_equal(count_after(cluster, 10, EFFECT_FAIL_QUEUED), 0);
	reads_wait(cluster, 1, false);
}

TEST(short_loss_of_quorum_does_not_restart_the_deadline)
{
	struct small_cluster *cluster = cluster_with_deadlines(0, 0);

	reads_wait(cluster, 1, true);
	pass_ms(cluster, 25000);
	members_are(cluster, 0);
	assert_int_equal(count_after(cluster, 10, EFFECT_FAIL_QUEUED), 0);
	members_are(cluster, 7);
	assert_int_equal(count_after(cluster, 9, EFFECT_FAIL_QUEUED), 0);
	assert_int_not_equal(count_after(cluster, 3, EFFECT_FAIL_QUEUED), 0);
	reads_wait(cluster, 1, false);
}

TEST(failing_queued_io_can_be_turned_off)
{
	struct small_cluster *cluster = cluster_with_deadlines(NEVER, 0);

	reads_wait(cluster, 1, true);
	assert_int_equal(count_after(cluster, 300, EFFECT_FAIL_QUEUED), 0);
	reads_wait(cluster, 1, false);
}

TEST(io_stays_queued_while_both_disks_hang)
{
	struct small_cluster *cluster = cluster_with_deadlines(0, 0);

	reads_wait(cluster, 0, true);
	reads_wait(cluster, 1, true);
	assert_int_equal(count_after(cluster, 300, EFFECT_FAIL_QUEUED), 0);
	assert_int_equal(work_of(cluster).effects[EFFECT_EXPEL], 0);
	reads_wait(cluster, 0, false);
	reads_wait(cluster, 1, false);
}

/* The search of a restarted daemon hangs. Leg 2 is suspended, so it may lack data. */
TEST(inherited_disk_is_given_up_only_for_another_running_one)
{
	const node_id_t node = 1;
	const struct standing_mirror standing = {.mirror = {{1}},
						 .name = MIRROR,
						 .stands = true,
						 .leg_runs = {true, true},
						 .leg_disks = {{8, 0}, {8, 1}, {8, 2}}};
	const struct event events[] = {
	    {.type = EVENT_STANDING, .now_ns = SECONDS(1), .standing = {.mirrors = &standing, .count = 1}},
	    {.type = EVENT_VIEW,
	     .now_ns = SECONDS(1),
	     .view = {.members = &node, .count = 1, .quorate = true}},
	    {.type = EVENT_TIMER, .now_ns = SECONDS(7)},
	};
	struct core *core = core_new(&(struct core_config){.node = node,
							   .boot = 1,
							   .seed = 1,
							   .hang_timeout_ns = SECONDS(5)});
	const leg_set_t expected[LEGS] = {0x2, 0x1, 0x3};
	leg_set_t others[LEGS] = {0};
	struct effects effects;

	for (size_t i = 0; i < sizeof(events) / sizeof(events[0]); i++)
		core_step(core, &events[i], &effects);
	for (const struct effect *effect = effects.items; effect < effects.items + effects.count; effect++)
		if (effect->type == EFFECT_FAIL_QUEUED) {
			assert_int_equal(effect->queued.other.major, 8);
			others[effect->queued.disk.minor] |= leg_bit(effect->queued.other.minor);
		}
	assert_memory_equal(others, expected, sizeof(others));
	core_free(core);
}

TEST(blocking_member_is_expelled_although_its_slot_header_is_unreadable)
{
	struct small_cluster *cluster = node_3_blocks_a_leg_change(SECONDS(100));

	block_becomes_unreadable(cluster, 0, superblock_header_offset(3));
	assert_int_equal(count_after(cluster, 99, EFFECT_EXPEL), 0);
	assert_int_not_equal(count_after(cluster, 20, EFFECT_EXPEL), 0);
}

/* Node 1 would be the leader, but cannot read all members, as an activating node must. */
TEST(activating_node_does_not_restart_the_deadline)
{
	const struct control_request begin = {.type = CONTROL_ACTIVATE, .name = MIRROR};
	struct small_cluster *cluster = cluster_with_deadlines(0, SECONDS(100));
	uint64_t generation;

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
}

/* Node 1 reaches both disks, so it could lead. Its activation is slow. */
TEST(activating_node_leaves_a_running_ballot_to_its_leader)
{
	struct small_cluster *cluster = cluster_with_deadlines(0, SECONDS(100));
	uint64_t generation;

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
}

TEST(member_that_does_not_rewrite_its_slot_header_is_expelled)
{
	struct small_cluster *cluster = cluster_with_deadlines(0, SECONDS(100));

	pass_ms(cluster, 5000);
	node_hangs(cluster, 3);
	memset(metadata_on_disk(cluster, 0) + superblock_header_offset(3), 0xff, SECTOR_BYTES);
	assert_false(ask(cluster, 1, ULOG_FLUSH, 5).given);
	assert_int_equal(count_after(cluster, 99, EFFECT_EXPEL), 0);
	assert_int_not_equal(count_after(cluster, 20, EFFECT_EXPEL), 0);
}

/* A third leg is out. */
static struct small_cluster *block_write_by_a_copy(struct small_cluster *cluster, node_id_t writer,
						   node_id_t copier)
{
	pass_ms(cluster, 1000);
	succeeds(cluster, 1, addition_of(cluster, 2));
	await_legs(cluster, "ggg");
	succeeds(cluster, 1, change_of(cluster, 2, LEG_OUT));
	copies_wait(cluster, true);
	writes(cluster, copier, 7);
	(void)ask(cluster, copier, ULOG_DTR, 0);
	pass_ms(cluster, 3000);
	assert_int_not_equal(header_on_disk(cluster, 0, copier).lock.count, 0);
	assert_false(ask(cluster, writer, ULOG_FLUSH, 7).given);
	return cluster;
}

static struct small_cluster *write_waits_for_a_copy(node_id_t writer, node_id_t copier)
{
	return block_write_by_a_copy(cluster_with_deadlines(0, SECONDS(20)), writer, copier);
}

TEST(slow_copy_does_not_take_the_blame_for_a_blocked_failure)
{
	static const struct {
		node_id_t writer, copier, stuck;
		const char *blame;
	} CASES[] = {{3, 2, 1, "waited for node 1"}, {1, 3, 2, "waited for node 2"}};

	for (size_t i = 0; i < sizeof(CASES) / sizeof(CASES[0]); i++) {
		struct small_cluster *cluster = write_waits_for_a_copy(CASES[i].writer, CASES[i].copier);

		node_hangs(cluster, CASES[i].stuck);
		leg_fails(cluster, 1, NODE_NONE, true);
		pass_ms(cluster, 30000);
		assert_contains(last_error_of(cluster, CASES[i].writer), CASES[i].blame);
		cluster_free(cluster);
	}
}

TEST(slow_copier_is_expelled_only_when_its_heartbeats_stop)
{
	struct small_cluster *cluster = write_waits_for_a_copy(3, 2);

	assert_int_equal(count_after(cluster, 25, EFFECT_EXPEL), 0);
	node_hangs(cluster, 2);
	assert_int_equal(count_after(cluster, 25, EFFECT_EXPEL), 1);
	assert_contains(last_error_of(cluster, 3), "does not finish resyncing");
}

/* Node 3 has heard of an epoch that it cannot read, so it may be watching a disk that has left. */
TEST(node_that_is_behind_expels_no_lock_holder)
{
	struct small_cluster *cluster = write_waits_for_a_copy(3, 2);

	node_hangs(cluster, 2);
	pass_ms(cluster, 18000);
	labels_wait(cluster, 3);
	heartbeats_wait(cluster, 3);
	epoch_ends(cluster, 1);
	assert_int_equal(count_after(cluster, 7, EFFECT_EXPEL), 0);
}

TEST(hanging_disk_expels_no_lock_holder_at_the_shortest_deadline)
{
	struct small_cluster *cluster = cluster_with_deadlines(0, SECONDS(TIMEOUT_MIN_S));

	reads_wait(block_write_by_a_copy(cluster, 3, 2), 1, true);
	assert_int_equal(count_after(cluster, 25, EFFECT_EXPEL), 0);
	reads_wait(cluster, 1, false);
	assert_int_equal(count_after(cluster, 25, EFFECT_EXPEL), 0);
}

/* Nobody writes heartbeats to the leg that is being failed. */
TEST(late_voter_expels_no_healthy_lock_holder)
{
	struct small_cluster *cluster = write_waits_for_a_copy(3, 2);

	pass_ms(cluster, INTERVAL_MS);
	helper_gets_stuck(cluster);
	leg_fails(cluster, 1, 3, true);
	pass_ms(cluster, 30000);
	assert_true(label_on_disk(cluster, 0).proposal.wanted);
	assert_null(strstr(last_error_of(cluster, 3), "does not finish resyncing"));
}

/* The leader proposes to re-add a leg while node 2 copies. The one that hangs is expelled. */
TEST(proposal_and_range_lock_do_not_excuse_each_other)
{
	for (node_id_t stuck = 1; stuck <= 2; stuck++) {
		struct small_cluster *cluster = write_waits_for_a_copy(3, 2);
		const struct control_request re_add = change_of(cluster, 2, LEG_BUILDING);

		if (stuck == 2)
			node_hangs(cluster, 2);
		pass_ms(cluster, 3 * INTERVAL_MS);
		command_begins(cluster, 1, &re_add);
		pass_ms(cluster, 100);
		node_hangs(cluster, stuck);
		pass_ms(cluster, 27000);
		assert_contains(last_error_of(cluster, 3),
				stuck == 1 ? "waited for node 1" : "waited for node 2");
		cluster_free(cluster);
	}
}

/* Node 3 has sent its challenge, and has no heartbeat on the disks yet. */
TEST(joining_member_with_a_damaged_header_is_reachable_and_can_be_expelled)
{
	struct small_cluster *cluster = cluster_new(true);
	struct core_status *status;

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
}

/* Node 3 votes late, and one read of the slot headers by the leader never returns. */
TEST(leader_that_cannot_see_the_votes_expels_nobody)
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
}
