/* SPDX-License-Identifier: GPL-2.0-or-later */
/* One disk takes seconds for each request. Commands still succeed, ballots end, and only a stuck node is expelled. */
#include "tests/scenarios/more_legs.h"
#include "tests/scenarios/shared_steps.h"

#define TICK_MS	  100
#define BOTH_LEGS 3U
#define REGION	  5

struct trial {
	struct small_cluster *cluster;
	unsigned slow, other; /* legs; 0 is the source */
	unsigned request_ms;
	node_id_t node; /* for which the disk is slow; NODE_NONE: all */
};

/* Reads here sample the disk when they begin. */
static void at_each_latency(void (*run)(const struct trial *trial))
{
	static const struct trial TRIALS[] = {
	    {.slow = 0, .request_ms = 1500},
	    {.slow = 1, .request_ms = 1500},
	    {.slow = 0, .request_ms = 4500},
	    {.slow = 1, .request_ms = 4500},
	    {.slow = 0, .request_ms = 4500, .node = 1},
	    {.slow = 1, .request_ms = 4500, .node = 2},
	    {.slow = 0, .request_ms = 9500},
	    {.slow = 1, .request_ms = 9500},
	    {.slow = 0, .request_ms = 9500, .node = 1},
	    {.slow = 1, .request_ms = 9500, .node = 2},
	};

	for (size_t i = 0; i < sizeof(TRIALS) / sizeof(TRIALS[0]); i++) {
		struct trial trial = TRIALS[i];

		trial.cluster = cluster_active_on(3);
		trial.other = 1 - trial.slow;
		reads_after_writes_take_time(trial.cluster);
		run(&trial);
		cluster_free(trial.cluster);
	}
}

static void slow_down(const struct trial *trial)
{
	leg_takes_ms(trial->cluster, trial->slow, trial->node, trial->request_ms);
	pass_ms(trial->cluster, 4 * trial->request_ms);
}

static uint64_t expulsions(const struct trial *trial)
{
	return work_of(trial->cluster).effects[EFFECT_EXPEL];
}

/* One step of a poll, which fails once it has taken as long as that many requests. */
static void tick(const struct trial *trial, unsigned ticks, unsigned requests, const char *awaited)
{
	if (ticks * TICK_MS > requests * trial->request_ms)
		fail_msg("leg %u takes %u ms (node %u): still waiting for %s", trial->slow, trial->request_ms,
			 trial->node, awaited);
	pass_ms(trial->cluster, TICK_MS);
}

static void await_success(const struct trial *trial, node_id_t node, unsigned requests)
{
	const char *text;

	for (unsigned i = 0; !command_is_answered(trial->cluster, node); i++)
		tick(trial, i, requests, "an answer");
	if (command_ends(trial->cluster, node, &text) != 0)
		fail_msg("leg %u takes %u ms (node %u): %s", trial->slow, trial->request_ms, trial->node,
			 text);
}

static void completes(const struct trial *trial, node_id_t node, struct control_request request)
{
	command_begins(trial->cluster, node, &request);
	await_success(trial, node, 50);
}

static bool is_at_rest(const struct trial *trial, leg_set_t in_sync, node_id_t nodes)
{
	const struct superblock label = newest_label(trial->cluster);

	if (label.proposal.wanted || superblock_in_sync(&label) != in_sync ||
	    superblock_members(&label) != in_sync)
		return false;
	for (node_id_t node = 1; node <= nodes; node++) {
		const struct status_mirror status = status_on(trial->cluster, node);

		if (!status.active || status.generation != label.generation || status.dirty_regions != 0 ||
		    last_plan_of(trial->cluster, node).suspended)
			return false;
	}
	return true;
}

/* On nodes 1 to `nodes`, none of which has halted. */
static void comes_to_rest(const struct trial *trial, leg_set_t in_sync, node_id_t nodes)
{
	for (unsigned i = 0; i % 10 != 0 || !is_at_rest(trial, in_sync, nodes); i++)
		tick(trial, i, 150, "the mirror to come to rest");
	assert_int_equal(expulsions(trial), 0);
	for (node_id_t node = 1; node <= nodes; node++)
		assert_null(strstr(warnings_of(trial->cluster, node), "I/O is suspended"));
}

#define AT_EACH_LATENCY(name)                                                                                \
	static void name##_once(const struct trial *trial);                                                  \
	TEST(name)                                                                                           \
	{                                                                                                    \
		at_each_latency(name##_once);                                                                \
	}                                                                                                    \
	static void name##_once(const struct trial *trial)

/* --- legs --- */

AT_EACH_LATENCY(the_slow_leg_is_failed_without_waiting_for_it)
{
	const struct control_request failure = change_of(trial->cluster, trial->slow, LEG_OUT);

	slow_down(trial);
	command_begins(trial->cluster, 2, &failure);
	await_success(trial, 2, 4);
	comes_to_rest(trial, leg_bit(trial->other), 3);
}

AT_EACH_LATENCY(the_other_leg_is_failed)
{
	slow_down(trial);
	completes(trial, 2, change_of(trial->cluster, trial->other, LEG_OUT));
	comes_to_rest(trial, leg_bit(trial->slow), 3);
}

AT_EACH_LATENCY(the_other_disk_dies)
{
	slow_down(trial);
	leg_fails(trial->cluster, trial->other, NODE_NONE, true);
	comes_to_rest(trial, leg_bit(trial->slow), 3);
}

static void re_add(const struct trial *trial, unsigned leg)
{
	fail_leg(trial->cluster, leg);
	writes_byte(trial->cluster, 2, REGION, 0x5a);
	slow_down(trial);
	completes(trial, 2, change_of(trial->cluster, leg, LEG_BUILDING));
	comes_to_rest(trial, BOTH_LEGS, 3);
	assert_byte_on(trial->cluster, BOTH_LEGS, REGION, 0x5a);
}

AT_EACH_LATENCY(the_slow_leg_is_re_added)
{
	re_add(trial, trial->slow);
}

AT_EACH_LATENCY(the_other_leg_is_re_added)
{
	re_add(trial, trial->other);
}

AT_EACH_LATENCY(the_slow_leg_is_replaced)
{
	slow_down(trial);
	completes(trial, 2, command_for(CONTROL_RESERVE, MIRROR));
	completes(trial, 2, replacement_of(trial->cluster, trial->slow, 2));
	comes_to_rest(trial, leg_bit(trial->other) | leg_bit(2), 3);
}

/* The searches that run end after one request. */
static void searches_take_a_request(const struct trial *trial)
{
	pass_ms(trial->cluster, trial->request_ms);
	assert_true(newest_label(trial->cluster).proposal.wanted);
	searches_end(trial->cluster);
}

/* The pace of the disk is known only after the search and the first read, which together outlast the time for a vote. */
AT_EACH_LATENCY(the_slow_leg_is_re_added_after_a_slow_search)
{
	struct control_request re_addition;

	fail_leg(trial->cluster, trial->slow);
	re_addition = change_of(trial->cluster, trial->slow, LEG_BUILDING);
	slow_down(trial);
	searches_wait(trial->cluster, true);
	command_begins(trial->cluster, 2, &re_addition);
	searches_take_a_request(trial);
	searches_wait(trial->cluster, false);
	await_success(trial, 2, 50);
	comes_to_rest(trial, BOTH_LEGS, 3);
}

/* The searches for an attempt that was aborted are still running, and have missed the disk. */
TEST(a_second_attempt_waits_for_two_slow_searches)
{
	const struct trial trial = {.cluster = cluster_active_on(3), .slow = 1, .request_ms = 7000};
	struct control_request re_addition;

	fail_leg(trial.cluster, trial.slow);
	re_addition = change_of(trial.cluster, trial.slow, LEG_BUILDING);
	leg_fails(trial.cluster, trial.slow, NODE_NONE, true);
	searches_wait(trial.cluster, true);
	command_begins(trial.cluster, 2, &re_addition);
	pass_ms(trial.cluster, 11000);
	assert_contains(last_answer_of(trial.cluster, 2), "has not agreed in time");
	leg_fails(trial.cluster, trial.slow, NODE_NONE, false);
	command_begins(trial.cluster, 2, &re_addition);
	searches_take_a_request(&trial);
	searches_take_a_request(&trial);
	searches_wait(trial.cluster, false);
	await_success(&trial, 2, 1);
	comes_to_rest(&trial, BOTH_LEGS, 3);
}

/* Writes wait for that vote, so searches that find nothing must not prolong it. */
TEST(slow_searches_without_a_result_get_no_more_time)
{
	const struct trial trial = {.cluster = cluster_active_on(3), .slow = 1, .request_ms = 4000};
	struct control_request re_addition;

	fail_leg(trial.cluster, trial.slow);
	re_addition = change_of(trial.cluster, trial.slow, LEG_BUILDING);
	leg_fails(trial.cluster, trial.slow, NODE_NONE, true);
	searches_wait(trial.cluster, true);
	command_begins(trial.cluster, 2, &re_addition);
	searches_take_a_request(&trial);
	searches_take_a_request(&trial);
	pass_ms(trial.cluster, 3000);
	assert_true(command_is_answered(trial.cluster, 2));
	assert_contains(last_answer_of(trial.cluster, 2), "has not agreed in time");
	searches_wait(trial.cluster, false);
}

/* The wait for that vote has used up all the time that the slow disk explains. */
AT_EACH_LATENCY(the_leader_of_a_late_abort_is_not_expelled)
{
	struct control_request re_addition;

	fail_leg(trial->cluster, trial->other);
	re_addition = change_of(trial->cluster, trial->other, LEG_BUILDING);
	leg_fails(trial->cluster, trial->other, 3, true);
	slow_down(trial);
	command_begins(trial->cluster, 2, &re_addition);
	for (unsigned i = 0; !command_is_answered(trial->cluster, 2); i++)
		tick(trial, i, 100, "the abort");
	assert_contains(last_answer_of(trial->cluster, 2), "node 3 has not agreed in time");
	comes_to_rest(trial, leg_bit(trial->slow), 3);
}

/* A log reconnect needs the source (hazard K2). The abort keeps that disk, and must not take its pace for a hang. */
TEST(the_failure_of_a_slow_source_is_aborted)
{
	const struct trial *trial = &(struct trial){.cluster = cluster_active_on(3),
						    .other = 1,
						    .request_ms = 4500};
	const struct control_request failure = change_of(trial->cluster, 0, LEG_OUT);

	reads_after_writes_take_time(trial->cluster);
	slow_down(trial);
	tables_of_node_wait(trial->cluster, 3);
	command_begins(trial->cluster, 1, &failure);
	for (unsigned i = 0; !newest_label(trial->cluster).proposal.wanted; i++)
		tick(trial, i, 20, "the proposal");
	node_kill_daemon(trial->cluster, 2);
	node_start(trial->cluster, 2, false);
	table_begins_to_reconnect(trial->cluster, 2);
	for (unsigned i = 0; !header_on_disk(trial->cluster, 1, 2).reconnect_open; i++)
		tick(trial, i, 50, "the reconnect");
	for (unsigned i = 0; newest_label(trial->cluster).proposal.wanted; i++)
		tick(trial, i, 60, "the abort");
	assert_int_equal(newest_label(trial->cluster).legs[0].state, LEG_GOOD);
}

AT_EACH_LATENCY(a_disk_that_is_quick_again_gets_no_more_time)
{
	struct control_request re_addition;

	slow_down(trial);
	completes(trial, 1, change_of(trial->cluster, trial->slow, LEG_OUT));
	leg_takes_ms(trial->cluster, trial->slow, NODE_NONE, 0);
	pass_ms(trial->cluster, 30000);
	re_addition = change_of(trial->cluster, trial->slow, LEG_BUILDING);
	leg_fails(trial->cluster, trial->slow, 3, true);
	command_begins(trial->cluster, 2, &re_addition);
	pass_ms(trial->cluster, 12000);
	assert_true(command_is_answered(trial->cluster, 2));
	assert_contains(last_answer_of(trial->cluster, 2), "node 3 has not agreed in time");
}

TEST(a_ballot_waits_for_a_node_that_is_activating)
{
	const struct trial *trial = &(struct trial){.cluster = cluster_active_on(3),
						    .other = 1,
						    .request_ms = 5500};

	fail_leg(trial->cluster, trial->other);
	deactivate(trial->cluster, 3);
	leg_takes_ms(trial->cluster, trial->slow, 3, trial->request_ms);
	leg_takes_ms(trial->cluster, trial->other, 3, trial->request_ms);
	command_begins(trial->cluster, 3, &ACTIVATION);
	for (unsigned i = 0; header_on_disk(trial->cluster, trial->slow, 3).state != SLOT_IN_USE; i++)
		tick(trial, i, 50, "the slot of node 3");
	completes(trial, 1, change_of(trial->cluster, trial->other, LEG_BUILDING));
	await_success(trial, 3, 150);
	comes_to_rest(trial, BOTH_LEGS, 3);
}

TEST(a_leader_is_not_expelled_before_it_has_stored_its_proposal)
{
	const struct cluster_shape shape = {.nodes = 3,
					    .mirrors = 1,
					    .regions = CLUSTER_REGIONS,
					    .clean = true,
					    .fence_timeout_ns = UINT64_C(20000000000)};
	const struct trial trial = {.cluster = cluster_new_of(&shape), .other = 1, .request_ms = 7000};

	for (node_id_t node = 1; node <= 3; node++)
		activate(trial.cluster, node);
	reads_after_writes_take_time(trial.cluster);
	the_other_disk_dies_once(&trial);
}

/* --- the source --- */

AT_EACH_LATENCY(an_administrator_changes_the_source)
{
	slow_down(trial);
	completes(trial, 2, choice_of(trial->cluster, 1));
	comes_to_rest(trial, BOTH_LEGS, 3);
	assert_int_equal(newest_label(trial->cluster).source, 1);
}

static void await_proposal(const struct trial *trial)
{
	for (unsigned ms = 0; ms < 120000 && !newest_label(trial->cluster).proposal.wanted; ms += 10)
		pass_ms(trial->cluster, 10);
	assert_true(newest_label(trial->cluster).proposal.wanted);
}

AT_EACH_LATENCY(a_disk_becomes_very_slow_during_an_automatic_change)
{
	leg_takes_ms(trial->cluster, 0, NODE_NONE, 20);
	await_proposal(trial);
	assert_true(newest_label(trial->cluster).proposal.moves_source);
	slow_down(trial);
	for (unsigned i = 0; newest_label(trial->cluster).proposal.wanted; i++)
		tick(trial, i, 50, "the end of the ballot");
	pass_ms(trial->cluster, 20 * trial->request_ms);
	comes_to_rest(trial, BOTH_LEGS, 3);
}

/* --- other commands and events --- */

AT_EACH_LATENCY(a_setting_is_recorded)
{
	struct control_request request = command_for(CONTROL_SET, MIRROR);

	settings_change_set(&request.settings, SETTING_KEEP_SOURCE, 1);
	slow_down(trial);
	completes(trial, 2, request);
	comes_to_rest(trial, BOTH_LEGS, 3);
}

AT_EACH_LATENCY(the_mirror_grows)
{
	slow_down(trial);
	disks_grow(trial->cluster);
	completes(trial, 2, command_for(CONTROL_GROW, MIRROR));
	comes_to_rest(trial, BOTH_LEGS, 3);
}

AT_EACH_LATENCY(a_node_leaves_and_joins)
{
	slow_down(trial);
	completes(trial, 2, command_for(CONTROL_DEACTIVATE, MIRROR));
	completes(trial, 2, ACTIVATION);
	comes_to_rest(trial, BOTH_LEGS, 3);
}

AT_EACH_LATENCY(the_first_node_activates)
{
	for (node_id_t node = 1; node <= 3; node++)
		deactivate(trial->cluster, node);
	slow_down(trial);
	completes(trial, 1, ACTIVATION);
	comes_to_rest(trial, BOTH_LEGS, 1);
}

AT_EACH_LATENCY(a_node_activates_with_an_unreadable_bitmap_on_the_source)
{
	const struct superblock label = newest_label(trial->cluster);

	for (node_id_t node = 1; node <= 3; node++)
		deactivate(trial->cluster, node);
	block_becomes_unreadable(trial->cluster, 0, superblock_marks_offset(&label, 1));
	slow_down(trial);
	completes(trial, 1, ACTIVATION);
}

AT_EACH_LATENCY(a_dead_node_is_recovered)
{
	writes(trial->cluster, 3, REGION);
	*data_on_disk(trial->cluster, 0, REGION) = 0x5a;
	slow_down(trial);
	node_kill_daemon(trial->cluster, 3);
	node_is_dead(trial->cluster, 3);
	for (unsigned i = 0; *data_on_disk(trial->cluster, 1, REGION) != 0x5a; i++)
		tick(trial, i, 50, "the resync");
	comes_to_rest(trial, BOTH_LEGS, 2);
}

static void resync_the_same_region(unsigned offset_ms)
{
	const struct trial *trial = &(struct trial){.cluster = cluster_active_on(3),
						    .other = 1,
						    .request_ms = 8000};
	const struct control_request pause = command_for(CONTROL_COPY_PAUSE, MIRROR);
	const struct control_request resume = command_for(CONTROL_COPY_RESUME, MIRROR);

	reads_after_writes_take_time(trial->cluster);
	for (node_id_t node = 1; node <= 3; node++) {
		writes(trial->cluster, node, REGION);
		completes(trial, node, pause);
	}
	for (node_id_t node = 1; node <= 3; node++) {
		node_kill_daemon(trial->cluster, node);
		node_start(trial->cluster, node, false);
		completes(trial, node, pause);
		table_reconnects(trial->cluster, node);
	}
	pass_ms(trial->cluster, 60000);
	slow_down(trial);
	copies_wait(trial->cluster, true);
	for (node_id_t node = 1; node <= 3; node++) {
		assert_true(dirty_on_disk(trial->cluster, 0, node, REGION));
		completes(trial, node, resume);
		pass_ms(trial->cluster, node == 1 ? 10 * trial->request_ms : offset_ms);
	}
	assert_int_not_equal(header_on_disk(trial->cluster, 0, 1).lock.count, 0);
	pass_ms(trial->cluster, 100 * trial->request_ms);
	copies_wait(trial->cluster, false);
	comes_to_rest(trial, BOTH_LEGS, 3);
	cluster_free(trial->cluster);
}

/* After a long wait for the range lock of node 1, both others give way at once. They must not do so in step for ever. */
TEST(three_nodes_resync_the_same_region)
{
	for (unsigned offset_ms = 0; offset_ms <= 8000; offset_ms += 4000)
		resync_the_same_region(offset_ms);
}

/* The kernel repeats a write whose log request a table reload has failed. */
static void write_is_admitted(const struct trial *trial, region_t region)
{
	struct answer answer = ask(trial->cluster, 2, ULOG_FLUSH, region);

	for (unsigned i = 0; !answer.given || answer.error != 0; i++) {
		tick(trial, i, 30, "a write");
		answer = answer_of(trial->cluster, 2);
		if (answer.given && answer.error != 0)
			answer = ask(trial->cluster, 2, ULOG_FLUSH, region);
	}
}

/* The region is never released, so its writer has to reload its table for the verify. */
AT_EACH_LATENCY(writes_get_past_a_verify)
{
	const struct control_request verify = command_for(CONTROL_VERIFY, MIRROR);

	writes(trial->cluster, 2, 0);
	slow_down(trial);
	command_begins(trial->cluster, 1, &verify);
	for (unsigned i = 0; i < 20; i++) {
		write_is_admitted(trial, 0);
		pass_ms(trial->cluster, trial->request_ms);
	}
	clears(trial->cluster, 2, 0);
	/* A quick writer always returns before the lock of a slow node is stored (protocol/LEG-CHANGES 8). */
	if (trial->node == 1 && trial->request_ms > 5000) {
		for (unsigned i = 0; !command_is_answered(trial->cluster, 1); i++)
			tick(trial, i, 30, "the end of the verify");
		assert_contains(last_answer_of(trial->cluster, 1), "no progress for 5 minutes");
	} else {
		await_success(trial, 1, 600);
	}
	comes_to_rest(trial, BOTH_LEGS, 3);
}

/* --- a node that is stuck --- */

/* Node 1 leads, and gets stuck once it has proposed. */
static void is_expelled(const struct trial *trial, node_id_t stuck, struct control_request request)
{
	slow_down(trial);
	if (stuck != 1)
		node_hangs(trial->cluster, stuck);
	command_begins(trial->cluster, 2, &request);
	await_proposal(trial);
	node_hangs(trial->cluster, stuck);
	pass_ms(trial->cluster, 55000);
	assert_int_equal(expulsions(trial), 0);
	for (unsigned i = 0; expulsions(trial) == 0; i++)
		tick(trial, i, 20, "the expulsion");
}

AT_EACH_LATENCY(a_stuck_leader_of_a_source_change_is_expelled)
{
	is_expelled(trial, 1, choice_of(trial->cluster, 1));
}

AT_EACH_LATENCY(a_stuck_leader_of_a_failure_is_expelled)
{
	is_expelled(trial, 1, change_of(trial->cluster, trial->other, LEG_OUT));
}

AT_EACH_LATENCY(a_stuck_voter_is_expelled)
{
	is_expelled(trial, 3, change_of(trial->cluster, trial->other, LEG_OUT));
}

/* Its daemon runs, and its disk is slow. But that explains only so much time. */
AT_EACH_LATENCY(a_stuck_table_helper_does_not_block_for_ever)
{
	const struct control_request failure = change_of(trial->cluster, trial->other, LEG_OUT);

	slow_down(trial);
	tables_of_node_wait(trial->cluster, 3);
	command_begins(trial->cluster, 2, &failure);
	pass_ms(trial->cluster, 60000);
	for (unsigned i = 0; expulsions(trial) == 0 && !command_is_answered(trial->cluster, 2); i++)
		tick(trial, i, 70, "an expulsion or a halt");
}

/* It is awaited, and cannot report any progress until it has read its slot. */
TEST(a_restarted_daemon_is_not_expelled_while_it_reads_its_slot)
{
	const struct trial *trial = &(struct trial){.cluster = cluster_active_on(3),
						    .other = 1,
						    .request_ms = 2000};

	slow_down(trial);
	/* With devices, it would halt and let the others go on. */
	command_begins(trial->cluster, 3,
		       (struct control_request[]){command_for(CONTROL_DEACTIVATE, MIRROR)});
	for (unsigned i = 0; !last_plan_of(trial->cluster, 3).remove; i++)
		tick(trial, i, 5, "the removal of the devices");
	node_kill_daemon(trial->cluster, 3);
	leg_takes_ms(trial->cluster, trial->slow, 3, 9500);
	leg_fails(trial->cluster, trial->other, NODE_NONE, true);
	await_proposal(trial);
	pass_ms(trial->cluster, 70000); /* the other votes, and most of --fence-timeout */
	node_start(trial->cluster, 3, false);
	for (unsigned i = 0; newest_label(trial->cluster).proposal.wanted; i++) {
		tick(trial, i, 200, "the failure of the leg");
	}
	assert_int_equal(expulsions(trial), 0);
}

/* Nodes 1 and 3 lock a marked region from time to time. If they took turns, a write that waits there would never pass. */
TEST(two_nodes_do_not_keep_a_marked_region_locked)
{
	const struct control_request pause = command_for(CONTROL_COPY_PAUSE, MIRROR);
	const struct control_request resume = command_for(CONTROL_COPY_RESUME, MIRROR);
	unsigned locks = 0;

	for (unsigned offset_ms = 0; offset_ms < 20000; offset_ms += 3000) {
		const struct trial *trial = &(struct trial){.cluster = cluster_active_on(3),
							    .other = 1,
							    .request_ms = 6500};

		for (node_id_t node = 1; node <= 3; node += 2) {
			writes(trial->cluster, node, REGION);
			completes(trial, node, pause);
		}
		for (node_id_t node = 1; node <= 3; node += 2) {
			node_kill_daemon(trial->cluster, node);
			node_start(trial->cluster, node, false);
			completes(trial, node, pause);
			table_reconnects(trial->cluster, node);
		}
		pass_ms(trial->cluster, 60000);
		writes(trial->cluster, 2, REGION);
		node_hangs(trial->cluster, 2); /* so it cannot give the region up */
		slow_down(trial);
		for (node_id_t node = 1; node <= 3; node += 2) {
			assert_true(dirty_on_disk(trial->cluster, 0, node, REGION));
			completes(trial, node, resume);
			pass_ms(trial->cluster, offset_ms / 2);
		}
		for (unsigned i = 0, free_ms = 0; i < 1000 || free_ms < 2 * trial->request_ms; i++) {
			bool is_locked = header_on_disk(trial->cluster, 0, 1).lock.count +
					     header_on_disk(trial->cluster, 0, 3).lock.count >
					 0;

			locks += is_locked;
			free_ms = is_locked ? 0 : free_ms + TICK_MS;
			tick(trial, i, 50, "a time without a lock");
		}
		assert_true(dirty_on_disk(trial->cluster, 0, 1, REGION));
		cluster_free(trial->cluster);
	}
	assert_int_not_equal(locks, 0);
}

static uint64_t searches_begun(const struct small_cluster *cluster)
{
	return work_of(cluster).effects[EFFECT_FIND];
}

/* Its answer shows the last heartbeat of a node that has rebooted since. */
TEST(a_slow_search_does_not_revive_a_dead_node)
{
	struct small_cluster *cluster = cluster_active_on(3);

	fail_leg(cluster, 1);
	node_crashes(cluster, 3);
	pass_ms(cluster, 10000);
	leg_fails(cluster, 0, 2, true);
	pass_ms(cluster, 3000);
	command_begins(cluster, 1, (struct control_request[]){change_of(cluster, 1, LEG_BUILDING)});
	pass_ms(cluster, 60000);
	/* The disk returns just before the next search, so that its error is still recent when that ends. */
	for (uint64_t searches = searches_begun(cluster), ms = 0; searches_begun(cluster) == searches;
	     ms += TICK_MS) {
		assert_in_range(ms, 0, 8000);
		pass_ms(cluster, TICK_MS);
	}
	pass_ms(cluster, 7500);
	searches_wait(cluster, true);
	leg_fails(cluster, 0, 2, false);
	pass_ms(cluster, 600);
	searches_hang(cluster);
	headers_wait(cluster, 2);
	activate(cluster, 3);
	pass_ms(cluster, 4000);
	leg_takes_ms(cluster, 0, 2, 100);
	assert_false(status_on(cluster, 2).active);
	searches_end(cluster);
	pass_ms(cluster, 1000);
	assert_null(strstr(warnings_of(cluster, 2), "fencing has not worked"));
}

/* The settings follow each other faster than node 3 can read the disk. */
TEST(an_activation_overtakes_ballots_that_change_no_leg)
{
	const struct trial *trial = &(struct trial){.cluster = cluster_active_on(2), .request_ms = 4000};

	leg_takes_ms(trial->cluster, trial->slow, 3, trial->request_ms);
	command_begins(trial->cluster, 3, &ACTIVATION);
	for (unsigned round = 1; !command_is_answered(trial->cluster, 3); round++) {
		assert_in_range(round, 1, 30);
		set_setting(trial->cluster, SETTING_RE_ADD_AFTER, round);
		pass_ms(trial->cluster, trial->request_ms);
	}
	await_success(trial, 3, 0);
}

/* Node 3 cannot vote, and the writes of the others wait. */
static void activate_with_regions_to_resync_as_a_rebuild_ends(bool leader_dies)
{
	const struct trial *trial = &(struct trial){.cluster = cluster_active_on(3),
						    .other = 1,
						    .request_ms = 100};
	struct superblock label;
	uint64_t generation;

	fail_leg(trial->cluster, trial->other);
	writes_byte(trial->cluster, 3, REGION, 0x5a);
	node_crashes(trial->cluster, 3);
	pass_ms(trial->cluster, 10000);
	copies_wait(trial->cluster, true);
	completes(trial, 1, change_of(trial->cluster, trial->other, LEG_BUILDING));
	tables_of_node_wait(trial->cluster, 2);
	copies_wait(trial->cluster, false);
	for (unsigned i = 0; !newest_label(trial->cluster).proposal.wanted; i++)
		tick(trial, i, 100, "the proposal");
	generation = newest_label(trial->cluster).generation;
	if (leader_dies)
		writes_of_node_wait(trial->cluster, 1);
	command_begins(trial->cluster, 3, &ACTIVATION);
	if (leader_dies) {
		pass_ms(trial->cluster, 2000);
		slow_down(trial);
		node_kill_daemon(trial->cluster, 1);
	}
	for (unsigned i = 0; (label = newest_label(trial->cluster)).proposal.wanted; i++) {
		assert_int_equal(label.generation, generation);
		tick(trial, i, 30, "the abort");
	}
	assert_int_equal(label.legs[trial->other].state, LEG_BUILDING);
	tables_wait(trial->cluster, false);
	writes_wait(trial->cluster, false);
	if (leader_dies)
		node_start(trial->cluster, 1, false);
	comes_to_rest(trial, BOTH_LEGS, 3);
	cluster_free(trial->cluster);
}

TEST(the_end_of_a_rebuild_is_aborted_for_a_node_that_brings_regions_to_resync)
{
	activate_with_regions_to_resync_as_a_rebuild_ends(false);
	activate_with_regions_to_resync_as_a_rebuild_ends(true);
}

/* The other disk hangs, so each search takes 10 s, and the pauses between them are at first shorter than the wait for probes. */
TEST(a_missing_disk_is_failed_between_slow_searches)
{
	const struct trial *trial = &(struct trial){.cluster = cluster_active_on(1),
						    .other = 1,
						    .request_ms = 2000};

	slow_down(trial);
	node_kill_daemon(trial->cluster, 1);
	leg_fails(trial->cluster, trial->other, NODE_NONE, true);
	node_start(trial->cluster, 1, false);
	searches_wait(trial->cluster, true);
	for (unsigned searches = 0; !newest_label(trial->cluster).proposal.wanted; searches++) {
		assert_in_range(searches, 0, 3);
		pass_ms(trial->cluster, 10000);
		searches_end(trial->cluster);
	}
	searches_wait(trial->cluster, false);
	for (unsigned i = 0; newest_label(trial->cluster).legs[trial->other].state != LEG_OUT; i++)
		tick(trial, i, 20, "the failure");
}

/* The holder broadcasts the end of its lock, but does not write its slot header. A new back-off would make about 45 reads. */
TEST(a_write_that_has_waited_long_does_not_poll_at_the_first_rate_again)
{
	struct small_cluster *cluster = cluster_active_on(1);
	struct record release = {.type = RECORD_MIRROR};
	uint64_t reads;

	fail_leg(cluster, 1);
	copies_wait(cluster, true);
	begin_replacement(cluster, 1);
	pass_ms(cluster, 2000);
	activate(cluster, 2);
	assert_int_not_equal(header_on_disk(cluster, 0, 1).lock.count, 0);
	assert_false(ask(cluster, 2, ULOG_FLUSH, header_on_disk(cluster, 0, 1).lock.first).given);
	pass_ms(cluster, 8000);
	node_hangs(cluster, 1);
	release.mirror = (struct record_mirror){.mirror = newest_label(cluster).mirror,
						.life = header_on_disk(cluster, 0, 1).life,
						.regions = status_on(cluster, 1).regions,
						.generation = newest_label(cluster).generation,
						.role = role_of(cluster, 1),
						.stamp = UINT32_MAX};
	reads = work_of(cluster).effects[EFFECT_READ];
	node_sends(cluster, 1, &release);
	pass_ms(cluster, 1000);
	assert_false(answer_of(cluster, 2).given);
	assert_in_range(work_of(cluster).effects[EFFECT_READ] - reads, 5, 20);
}

TEST(the_long_watch_after_a_crash_on_slow_disks_is_no_failure)
{
	struct small_cluster *cluster = cluster_active_on(1);
	unsigned seconds = 0;

	reads_after_writes_take_time(cluster);
	for (unsigned leg = 0; leg < 2; leg++)
		leg_takes_ms(cluster, leg, NODE_NONE, 4000);
	pass_ms(cluster, 40000);
	node_kill_daemon(cluster, 1);
	for (unsigned leg = 0; leg < 2; leg++)
		leg_takes_ms(cluster, leg, NODE_NONE, 0);
	node_start(cluster, 1, true);
	command_begins(cluster, 1, &(struct control_request){.type = CONTROL_ACTIVATE, .name = MIRROR});
	for (; !command_is_answered(cluster, 1); seconds++) {
		assert_in_range(seconds, 0, 40);
		assert_int_not_equal(status_on(cluster, 1).state, MIRROR_FAILED);
		pass_ms(cluster, 1000);
	}
	assert_in_range(seconds, 11, 40);
}

/* After its watch, node 1 writes heartbeats without the slow pace that made the watch long. */
TEST(the_wait_for_the_long_watch_of_another_node_is_no_failure)
{
	struct small_cluster *cluster = cluster_active_on(1);

	reads_after_writes_take_time(cluster);
	for (unsigned leg = 0; leg < 2; leg++)
		leg_takes_ms(cluster, leg, NODE_NONE, 4000);
	pass_ms(cluster, 40000);
	node_kill_daemon(cluster, 1);
	for (unsigned leg = 0; leg < 2; leg++)
		leg_takes_ms(cluster, leg, NODE_NONE, 0);
	/* Node 2 recovers the slot of node 1, so that its next activation has no watch of its own. */
	node_is_dead(cluster, 1);
	activate(cluster, 2);
	pass_ms(cluster, 30000);
	/* Node 3 dies unfenced, so node 2 keeps reading the heartbeats while it waits. */
	activate(cluster, 3);
	deactivate(cluster, 2);
	node_kill_daemon(cluster, 3);
	node_start(cluster, 1, true);
	writes_of_node_wait(cluster, 1);
	command_begins(cluster, 1, &ACTIVATION);
	command_begins(cluster, 2, &ACTIVATION);
	for (unsigned seconds = 0; seconds < 20; seconds++) {
		assert_int_not_equal(status_on(cluster, 2).state, MIRROR_FAILED);
		pass_ms(cluster, 1000);
	}
	for (unsigned leg = 0; leg < 2; leg++)
		assert_int_equal(heartbeats_on_disk(cluster, leg).nodes[0].newest.pace_s, 0);
	assert_contains(status_on(cluster, 2).trouble.text, "waiting for node 1 to confirm");
	writes_wait(cluster, false);
	node_is_dead(cluster, 3);
	assert_int_equal(command_ends(cluster, 2, NULL), 0);
}

/* The ballot for the failure must adopt a change of the settings that was accepted before, and is then repeated. */
TEST(waiting_settings_do_not_keep_overtaking_a_failure)
{
	for (unsigned offset_ms = 0; offset_ms < 12000; offset_ms += 1000) {
		struct small_cluster *cluster = cluster_active_on(3);
		uint64_t epoch;

		reads_after_writes_take_time(cluster);
		leg_takes_ms(cluster, 0, NODE_NONE, 1000);
		pass_ms(cluster, 6000);
		for (node_id_t node = 1; node <= 3; node++) {
			struct control_request set = command_for(CONTROL_SET, MIRROR);

			settings_change_set(&set.settings, SETTING_START_AFTER, 100 * node);
			command_begins(cluster, node, &set);
		}
		pass_ms(cluster, offset_ms);
		epoch = generation_epoch(newest_label(cluster).generation);
		for (node_id_t node = 1; node <= 3; node++)
			write_fails(cluster, node, 1);
		for (unsigned seconds = 0; newest_label(cluster).legs[1].state != LEG_OUT; seconds++) {
			assert_in_range(seconds, 0, 120);
			pass_ms(cluster, 1000);
		}
		assert_in_range(generation_epoch(newest_label(cluster).generation) - epoch, 1, 2);
		cluster_free(cluster);
	}
}

/* A second rewrite would delay the next mark by a further request. */
static void assert_one_header_rewrite(unsigned request_ms)
{
	const struct trial *trial = &(struct trial){.cluster = cluster_active_on(2),
						    .request_ms = request_ms};
	struct small_cluster *cluster = trial->cluster;

	fail_leg(cluster, 1);
	slow_down(trial);
	block_becomes_unreadable(cluster, 0, superblock_header_offset(1));
	for (unsigned i = 0; has_unreadable_block(cluster, 0); i++)
		tick(trial, i, 6, "the rewrite");
	pass_ms(cluster, 3 * trial->request_ms);
	const char *first = strstr(warnings_of(cluster, 1), "is rewritten");

	assert_non_null(first);
	assert_null(strstr(first + 1, "is rewritten"));
	cluster_free(cluster);
}

TEST(an_unreadable_header_is_rewritten_only_once)
{
	for (unsigned request_ms = 3500; request_ms <= 9500; request_ms += 1500)
		assert_one_header_rewrite(request_ms);
}
