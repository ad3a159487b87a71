/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The rules of epochs and ballots. Node 3 is in the group, but only the test writes its blocks. */
#include <errno.h>

#include "protocol/disk/heartbeat.h"
#include "protocol/feature_flags.h"
#include "tests/scenarios/more_legs.h"
#include "tests/scenarios/shared_steps.h"

#define GHOST	    3
#define GHOST_ROUND 101
#define GHOST_VALUE 4242 /* of a setting */

static const struct control_request BEGIN = {.type = CONTROL_ACTIVATE, .name = MIRROR};
static const struct control_request DEGRADED = {.type = CONTROL_ACTIVATE,
						.name = MIRROR,
						.degraded = true,
						.force = true};

static struct small_cluster *cluster_of(node_id_t active)
{
	struct small_cluster *cluster = cluster_new(true);

	for (node_id_t node = 1; node <= active; node++)
		activate(cluster, node);
	pass_ms(cluster, 1000);
	return cluster;
}

static struct leg_change failure_of(struct small_cluster *cluster, unsigned leg)
{
	return (struct leg_change){.wanted = true,
				   .leg = leg,
				   .state = LEG_OUT,
				   .disk = label_on_disk(cluster, leg).legs[leg].disk};
}

static void begin_failure(struct small_cluster *cluster, node_id_t node, unsigned leg)
{
	const struct control_request fail = {.type = CONTROL_CHANGE_LEG,
					     .name = MIRROR,
					     .change = failure_of(cluster, leg)};

	command_begins(cluster, node, &fail);
}

static enum leg_state state_on(struct small_cluster *cluster, unsigned disk, unsigned leg)
{
	return label_on_disk(cluster, disk).legs[leg].state;
}

static uint32_t setting_on(struct small_cluster *cluster, unsigned disk)
{
	return label_on_disk(cluster, disk).upkeep.settings.values[SETTING_RE_ADD_AFTER];
}

/* `accepted` may be NULL. */
static void ghost_writes(struct small_cluster *cluster, unsigned leg, struct superblock superblock,
			 const struct accept_record *accepted)
{
	superblock.self = leg;
	for (size_t i = 0; i < BLOCKS_PER_NODE; i++) {
		uint8_t *block = metadata_on_disk(cluster, leg) + (GHOST - 1) * HEARTBEAT_NODE_BYTES +
				 i * BLOCK_BYTES;
		uint8_t records[BLOCK_BYTES];

		superblock_encode(&superblock, records);
		if (accepted != NULL)
			accept_encode(accepted, records);
		memcpy(block, records, HEARTBEAT_OFFSET);
	}
}

static struct superblock ghost_proposal(struct small_cluster *cluster, unsigned leg, uint64_t round,
					struct leg_change change)
{
	const struct superblock current = label_on_disk(cluster, leg);
	struct superblock proposal = superblock_decided(&current);

	proposal.proposal = change;
	proposal.generation = generation_of_ballot(current.generation, round,
						   superblock_kept(&current, &change), GHOST);
	return proposal;
}

/* A ballot that changes only a setting has got as far as its accept record on that leg. Returns its decision. */
static struct superblock ghost_accepts_setting(struct small_cluster *cluster, unsigned leg)
{
	struct superblock proposal = ghost_proposal(cluster, leg, GHOST_ROUND,
						    (struct leg_change){.wanted = false});
	struct accept_record accepted = {.ballot = proposal.generation,
					 .next = superblock_decided(&proposal)};

	accepted.next.generation += GENERATION_EPOCH;
	accepted.next.upkeep.settings.values[SETTING_RE_ADD_AFTER] = GHOST_VALUE;
	ghost_writes(cluster, leg, proposal, &accepted);
	return accepted.next;
}

/* --- a ballot --- */

TEST(an_accept_record_on_any_kept_leg_is_adopted)
{
	for (unsigned leg = 0; leg < LEGS_MIN; leg++) {
		struct small_cluster *cluster = cluster_of(1);
		struct control_request set = {.type = CONTROL_SET, .name = MIRROR};

		(void)ghost_accepts_setting(cluster, leg);
		settings_change_set(&set.settings, SETTING_SPARE_AFTER, 60);
		writes_wait_from_decision(cluster, 1);
		command_begins(cluster, 1, &set);
		assert_int_equal(setting_on(cluster, 0), GHOST_VALUE);
		writes_wait(cluster, false);
		assert_int_equal(command_ends(cluster, 1, NULL), 0);
		cluster_free(cluster);
	}
}

TEST(a_higher_ballot_during_the_accept_record_ends_this_one)
{
	struct small_cluster *cluster = cluster_of(1);

	tables_wait(cluster, true);
	begin_failure(cluster, 1, 1);
	pass_ms(cluster, 100);
	heartbeats_wait(cluster, 1); /* each record is written after such a read */
	tables_wait(cluster, false);
	pass_ms(cluster, 300);
	(void)ghost_accepts_setting(cluster, 0);
	heartbeats_wait(cluster, NODE_NONE);
	labels_come(cluster);
	pass_ms(cluster, 5000);
	assert_int_equal(setting_on(cluster, 0), GHOST_VALUE);
	writes(cluster, 1, 5);
}

TEST(a_ballot_outbids_those_on_the_disks)
{
	struct small_cluster *cluster = cluster_of(1);

	ghost_writes(cluster, 0,
		     ghost_proposal(cluster, 0, GHOST_ROUND, (struct leg_change){.wanted = false}), NULL);
	begin_failure(cluster, 1, 1);
	pass_ms(cluster, 500);
	assert_int_equal(state_on(cluster, 0, 1), LEG_OUT);
}

TEST(a_leg_resumes_only_when_its_disk_has_the_epoch)
{
	struct small_cluster *cluster = cluster_of(2);

	node_hangs(cluster, 1);
	ghost_writes(cluster, 0, ghost_proposal(cluster, 0, 1, failure_of(cluster, 1)), NULL);
	pass_ms(cluster, 31000);
	assert_true(leg_is_suspended(cluster, 2, 1));
	heartbeats_wait(cluster, 2);
	ghost_writes(cluster, 0, ghost_accepts_setting(cluster, 0), NULL);
	pass_ms(cluster, 4000);
	assert_true(leg_is_suspended(cluster, 2, 1));
	heartbeats_wait(cluster, NODE_NONE);
	labels_come(cluster);
	pass_ms(cluster, 2000);
	assert_int_equal(setting_on(cluster, 1), GHOST_VALUE);
	assert_false(leg_is_suspended(cluster, 2, 1));
}

TEST(a_rejected_leg_is_suspended_while_the_other_lacks_the_epoch)
{
	struct small_cluster *cluster = cluster_of(2);

	node_hangs(cluster, 1);
	ghost_writes(cluster, 0, ghost_proposal(cluster, 0, 1, failure_of(cluster, 1)), NULL);
	pass_ms(cluster, 31000);
	leg_fails(cluster, 1, 2, true);
	ghost_writes(cluster, 0, ghost_accepts_setting(cluster, 0), NULL);
	pass_ms(cluster, 4000);
	snapshot_take(cluster, 0);
	pass_ms(cluster, 2 * INTERVAL_MS);
	assert_false(leg_is_suspended(cluster, 2, 0));
	snapshot_restore(cluster, 0);
	pass_ms(cluster, 2 * INTERVAL_MS);
	assert_true(leg_is_suspended(cluster, 2, 0));
	assert_true(leg_is_suspended(cluster, 2, 1));
}

/* Only node 2 has read the decision when its disk dies. Node 1 cannot fail that disk from the previous epoch. */
TEST(an_activating_node_spreads_the_epoch_of_a_dead_disk)
{
	struct small_cluster *cluster = cluster_of(1);

	(void)ghost_accepts_setting(cluster, 1);
	ghost_writes(cluster, 0, ghost_accepts_setting(cluster, 0), NULL);
	leg_fails(cluster, 0, 1, true);
	headers_wait(cluster, 2);
	command_begins(cluster, 2, &BEGIN);
	leg_fails(cluster, 0, 2, true);
	headers_wait(cluster, NODE_NONE);
	headers_come(cluster);
	pass_ms(cluster, 60000);
	assert_int_equal(setting_on(cluster, 1), GHOST_VALUE);
	assert_int_equal(state_on(cluster, 1, 0), LEG_OUT);
	writes(cluster, 1, 5);
}

/* --- votes --- */

TEST(a_vote_to_fail_a_leg_waits_for_a_flush_of_the_kept_one)
{
	struct small_cluster *cluster = cluster_of(2);

	flushes_wait(cluster, true);
	begin_failure(cluster, 1, 1);
	pass_ms(cluster, 20000);
	assert_true(label_on_disk(cluster, 0).proposal.wanted);
	flushes_wait(cluster, false);
	flushes_end(cluster);
	pass_ms(cluster, 3000);
	assert_int_equal(state_on(cluster, 0, 1), LEG_OUT);
}

TEST(a_vote_waits_until_the_leg_is_suspended)
{
	struct small_cluster *cluster = cluster_of(2);

	tables_wait(cluster, true);
	begin_failure(cluster, 1, 1);
	pass_ms(cluster, 1000);
	assert_true(label_on_disk(cluster, 0).proposal.wanted);
	assert_int_not_equal(header_on_disk(cluster, 0, 2).vote, label_on_disk(cluster, 0).generation);
	tables_wait(cluster, false);
	assert_int_equal(command_ends(cluster, 1, NULL), 0);
}

TEST(a_commanded_failure_is_aborted_if_the_kept_leg_loses_its_cache)
{
	struct small_cluster *cluster = cluster_of(2);

	tables_wait(cluster, true);
	begin_failure(cluster, 1, 1);
	pass_ms(cluster, 100);
	flush_fails(cluster, 2, 0);
	tables_wait(cluster, false);
	pass_ms(cluster, 1500); /* the opposite ballot would come later, and stop node 1 */
	assert_int_equal(state_on(cluster, 1, 1), LEG_GOOD);
	assert_int_equal(state_on(cluster, 1, 0), LEG_OUT);
}

/* Only node 1 has lost leg 1, which has all that node 2 has written. */
TEST(a_node_that_knows_of_a_lost_cache_has_the_other_leg_kept)
{
	struct small_cluster *cluster = cluster_of(2);

	tables_wait(cluster, true);
	leg_fails(cluster, 1, 1, true);
	(void)ask(cluster, 1, ULOG_FLUSH, 5);
	pass_ms(cluster, 500);
	assert_true(label_on_disk(cluster, 0).proposal.wanted);
	flush_fails(cluster, 2, 0);
	tables_wait(cluster, false);
	pass_ms(cluster, 30000);
	assert_int_equal(state_on(cluster, 0, 1), LEG_GOOD);
	assert_int_equal(state_on(cluster, 1, 0), LEG_OUT);
	writes(cluster, 2, 7);
}

TEST(a_failed_write_counts_as_the_report_of_a_lost_cache)
{
	struct small_cluster *cluster = cluster_of(2);

	tables_wait(cluster, true);
	leg_fails(cluster, 1, 1, true);
	(void)ask(cluster, 1, ULOG_FLUSH, 5);
	pass_ms(cluster, 500);
	assert_true(label_on_disk(cluster, 0).proposal.wanted);
	health_is(cluster, 2, "DA");
	tables_wait(cluster, false);
	pass_ms(cluster, 30000);
	assert_int_equal(state_on(cluster, 0, 1), LEG_GOOD);
	assert_int_equal(state_on(cluster, 1, 0), LEG_OUT);
}

/* Each node votes for its own ballot while the other one is cut off. Node 2 has the higher one when they meet. */
TEST(a_node_that_knows_of_a_lost_cache_outbids_the_opposite_ballot)
{
	struct small_cluster *cluster = cluster_of(2);

	members_are(cluster, 5);
	leg_fails(cluster, 1, 2, true);
	health_is(cluster, 1, "DA");
	pass_ms(cluster, 3000);
	assert_int_equal(generation_kept(header_on_disk(cluster, 1, 1).vote), leg_bit(1));
	members_are(cluster, 6);
	pass_ms(cluster, 20000);
	assert_int_equal(generation_kept(header_on_disk(cluster, 0, 2).vote), leg_bit(0));
	members_are(cluster, 7);
	pass_ms(cluster, 30000);
	assert_int_equal(state_on(cluster, 0, 1), LEG_GOOD);
	assert_int_equal(state_on(cluster, 1, 0), LEG_OUT);
}

/* Races with a rival that has no objection could use up all attempts within milliseconds. */
TEST(two_nodes_that_object_outbid_each_other_for_some_seconds)
{
	struct small_cluster *cluster = cluster_of(2);
	uint64_t generation;

	members_are(cluster, 5);
	health_is(cluster, 1, "DA");
	health_is(cluster, 2, "AD");
	pass_ms(cluster, 3000);
	members_are(cluster, 6);
	pass_ms(cluster, 20000);
	members_are(cluster, 7);
	pass_ms(cluster, 2000);
	generation = label_on_disk(cluster, 0).generation;
	pass_ms(cluster, 1500);
	assert_true(label_on_disk(cluster, 0).proposal.wanted);
	assert_true(label_on_disk(cluster, 0).generation > generation);
	pass_ms(cluster, 30000);
	assert_true(state_on(cluster, 0, 1) == LEG_OUT || state_on(cluster, 1, 0) == LEG_OUT);
}

TEST(an_abort_does_not_wait_for_the_hanging_leg_that_was_to_fail)
{
	struct small_cluster *cluster = cluster_of(2);

	tables_wait(cluster, true);
	begin_failure(cluster, 1, 1);
	pass_ms(cluster, 100);
	reads_wait(cluster, 1, true);
	flush_fails(cluster, 2, 0);
	tables_wait(cluster, false);
	pass_ms(cluster, 60000);
	assert_int_equal(state_on(cluster, 0, 1), LEG_OUT);
	writes(cluster, 1, 5);
	reads_wait(cluster, 1, false);
}

/* Both nodes have voted to rebuild leg 1, which keeps only leg 0, when that reports a lost cache. */
TEST(a_rebuild_is_aborted_if_its_votes_exclude_a_failure)
{
	struct small_cluster *cluster = cluster_of(3);
	struct leg_change rebuild = failure_of(cluster, 1);

	rebuild.state = LEG_BUILDING;
	node_kill_daemon(cluster, 3);
	ghost_writes(cluster, 0, ghost_proposal(cluster, 0, 1, rebuild), NULL);
	pass_ms(cluster, 3000);
	assert_int_equal(header_on_disk(cluster, 0, 1).vote, label_on_disk(cluster, 0).generation);
	health_is(cluster, 1, "DA");
	health_is(cluster, 2, "DA");
	pass_ms(cluster, 100);
	health_is(cluster, 1, "AA");
	health_is(cluster, 2, "AA");
	node_is_dead(cluster, 3);
	pass_ms(cluster, 40000);
	assert_false(label_on_disk(cluster, 1).proposal.wanted);
	writes(cluster, 2, 5);
}

/* Node 2 has voted to fail leg 1. Then the leader and leg 0 are lost. */
static struct small_cluster *voted_and_alone(void)
{
	struct small_cluster *cluster = cluster_of(2);

	tables_wait(cluster, true);
	begin_failure(cluster, 1, 1);
	pass_ms(cluster, 100);
	node_kill_daemon(cluster, 1);
	tables_wait(cluster, false);
	pass_ms(cluster, 100);
	assert_int_equal(header_on_disk(cluster, 0, 2).vote, label_on_disk(cluster, 0).generation);
	leg_fails(cluster, 0, NODE_NONE, true);
	node_is_dead(cluster, 1);
	return cluster;
}

TEST(a_voter_does_not_keep_the_leg_that_it_has_given_up)
{
	struct small_cluster *cluster = voted_and_alone();

	pass_ms(cluster, 120000);
	assert_int_equal(state_on(cluster, 1, 0), LEG_GOOD);
	assert_true(leg_is_suspended(cluster, 2, 1));
}

/* A node that is alone leads in any case. Of two, neither can lead the open proposal. */
TEST(a_node_that_has_not_voted_can_still_keep_that_leg)
{
	for (node_id_t active = 2; active <= 3; active++) {
		struct small_cluster *cluster = cluster_of(active);

		tables_wait(cluster, true);
		begin_failure(cluster, 1, 1);
		pass_ms(cluster, 100);
		node_kill_daemon(cluster, 1);
		node_is_dead(cluster, 1);
		leg_fails(cluster, 0, NODE_NONE, true);
		for (node_id_t node = 2; node <= active; node++)
			flush_fails(cluster, node, 0);
		tables_wait(cluster, false);
		pass_ms(cluster, 30000);
		assert_int_equal(state_on(cluster, 1, 0), LEG_OUT);
		writes(cluster, 2, 5);
		cluster_free(cluster);
	}
}

/* The new daemon is pledged to leg 1, although its slot shows no vote. It could not save a write that only disk 0 keeps. */
TEST(a_restart_resumes_no_leg_that_it_has_voted_to_fail)
{
	struct small_cluster *cluster = cluster_of(2);

	labels_wait(cluster, 2);
	begin_failure(cluster, 1, 0);
	pass_ms(cluster, 100);
	flushes_wait(cluster, true);
	labels_wait(cluster, NODE_NONE);
	labels_come(cluster);
	pass_ms(cluster, 100);
	assert_true(leg_is_suspended(cluster, 2, 0));
	node_kill_daemon(cluster, 2);
	assert_int_not_equal(header_on_disk(cluster, 1, 2).vote, label_on_disk(cluster, 1).generation);
	tables_wait(cluster, true);
	node_start(cluster, 2, false);
	pass_ms(cluster, 100);
	assert_false(last_plan_of(cluster, 2).replace);
	assert_true(last_plan_of(cluster, 2).legs[0].suspended);
	tables_wait(cluster, false);
	flushes_wait(cluster, false);
	flushes_end(cluster);
	pass_ms(cluster, 5000);
	assert_int_equal(state_on(cluster, 1, 0), LEG_OUT);
	writes(cluster, 2, 5);
}

/* Nodes 1 and 2 have voted to fail leg 0 when disk 1 dies. They stop for node 3, with a table that needs no read of that disk. */
TEST(a_voter_stops_with_the_leg_that_a_later_ballot_keeps)
{
	struct small_cluster *cluster = cluster_of(3);

	labels_wait(cluster, 3);
	begin_failure(cluster, 1, 0);
	pass_ms(cluster, 100);
	assert_int_equal(header_on_disk(cluster, 1, 2).vote, label_on_disk(cluster, 1).generation);
	leg_fails(cluster, 1, NODE_NONE, true);
	flush_fails(cluster, 3, 1);
	tables_wait(cluster, true);
	labels_wait(cluster, NODE_NONE);
	labels_come(cluster);
	pass_ms(cluster, 30000);
	assert_true(last_plan_of(cluster, 2).suspended);
	assert_int_equal(last_plan_of(cluster, 2).legs[0].state, LEG_GOOD);
	tables_wait(cluster, false);
	pass_ms(cluster, 30000);
	assert_int_equal(state_on(cluster, 0, 1), LEG_OUT);
	writes(cluster, 2, 5);
}

/* The ballot was open before node 1 activated, so it may have been decided without that node. */
TEST(an_activation_is_bound_by_open_ballots)
{
	struct small_cluster *cluster = cluster_of(1);

	deactivate(cluster, 1);
	ghost_writes(cluster, 0, ghost_proposal(cluster, 0, 1, failure_of(cluster, 1)), NULL);
	flushes_wait(cluster, true);
	command_begins(cluster, 1, &BEGIN);
	pass_ms(cluster, 1000);
	leg_fails(cluster, 0, NODE_NONE, true);
	flush_fails(cluster, 1, 0);
	heartbeats_wait(cluster, 1);
	pass_ms(cluster, 100);
	heartbeats_wait(cluster, NODE_NONE);
	labels_come(cluster);
	pass_ms(cluster, 60000);
	assert_int_equal(label_on_disk(cluster, 1).proposal.leg, 1);
}

/* Each disk has a ballot that keeps only its own leg. That of node 2 waits for node 1, whose daemon is down. */
static struct small_cluster *cluster_with_rival_ballots(void)
{
	const struct cluster_shape shape = {.nodes = CLUSTER_NODES,
					    .mirrors = 1,
					    .regions = CLUSTER_REGIONS,
					    .clean = true,
					    .fence_timeout_ns = 30 * CORE_NS_PER_S};
	struct small_cluster *cluster = cluster_new_of(&shape);

	activate(cluster, 1);
	activate(cluster, 2);
	pass_ms(cluster, 4000);
	node_kill_daemon(cluster, 2);
	leg_fails(cluster, 1, 1, true);
	write_fails(cluster, 1, 1);
	pass_ms(cluster, 5000);
	node_kill_daemon(cluster, 1);
	leg_fails(cluster, 0, 2, true);
	node_start(cluster, 2, false);
	pass_ms(cluster, 7000);
	for (unsigned leg = 0; leg < LEGS_MIN; leg++) {
		assert_true(label_on_disk(cluster, leg).proposal.wanted);
		assert_int_equal(generation_kept(label_on_disk(cluster, leg).generation), leg_bit(leg));
	}
	return cluster;
}

/* The first read of disk 0 fails on node 3. It votes, and then learns that its voted legs leaves no leg to serve. */
TEST(an_activation_between_rival_ballots_blames_no_other_node)
{
	struct small_cluster *cluster = cluster_with_rival_ballots();

	reads_wait(cluster, 0, true);
	command_begins(cluster, 3, &BEGIN);
	leg_fails(cluster, 0, 3, true);
	reads_end_in_errors(cluster);
	reads_wait(cluster, 0, false);
	pass_ms(cluster, 500);
	leg_fails(cluster, 0, 3, false);
	pass_ms(cluster, 10000);
	assert_int_equal(header_on_disk(cluster, 1, 3).vote, label_on_disk(cluster, 1).generation);
	assert_true(status_on(cluster, 3).active);
	pass_ms(cluster, 60000);
	assert_int_equal(table_of(cluster, 3), 0);
	assert_contains(warnings_of(cluster, 2), "writes have waited for node 1");
	assert_null(strstr(warnings_of(cluster, 3), "writes have waited for node"));

	only_these_disks_work(cluster, ALL_LEGS);
	node_start(cluster, 1, false);
	assert_int_equal(command_ends(cluster, 3, NULL), 0);
	pass_ms(cluster, 35000);
	assert_false(newest_label(cluster).proposal.wanted);
	for (node_id_t node = 1; node <= CLUSTER_NODES; node++)
		writes(cluster, node, 5);
}

/* The restarted daemon has found a proposal that keeps only leg 0, and then loses that disk. The proposal is aborted meanwhile. */
TEST(a_loading_daemon_gives_up_an_outdated_proposal)
{
	struct small_cluster *cluster = cluster_of(2);
	struct superblock next = label_on_disk(cluster, 0);

	node_kill_daemon(cluster, 2);
	for (unsigned leg = 0; leg < LEGS_MIN; leg++)
		ghost_writes(cluster, leg, ghost_proposal(cluster, leg, 1, failure_of(cluster, 1)), NULL);
	reads_wait(cluster, 0, true);
	node_start(cluster, 2, false);
	next.generation += GENERATION_EPOCH;
	for (unsigned leg = 0; leg < LEGS_MIN; leg++)
		ghost_writes(cluster, leg, next, NULL);
	leg_fails(cluster, 0, 2, true);
	reads_end_in_errors(cluster);
	reads_wait(cluster, 0, false);
	pass_ms(cluster, 40000);
	assert_int_equal(state_on(cluster, 1, 0), LEG_OUT);
	writes(cluster, 2, 5);
}

/* --- who leads --- */

TEST(a_node_that_has_stopped_does_not_lead)
{
	struct small_cluster *cluster = cluster_of(2);

	leg_fails(cluster, 1, 1, true);
	leg_fails(cluster, 0, 2, true);
	(void)ask(cluster, 1, ULOG_FLUSH, 5);
	pass_ms(cluster, 20000);
	assert_int_equal(state_on(cluster, 0, 1), LEG_OUT);
	node_kill_daemon(cluster, 1);
	node_is_dead(cluster, 1);
	pass_ms(cluster, 120000);
	assert_false(label_on_disk(cluster, 1).proposal.wanted);
	assert_int_equal(state_on(cluster, 1, 0), LEG_GOOD);
}

/* Disk 0 takes no writes, and shows that a ballot may have decided against leg 1. */
TEST(an_activating_node_fails_a_leg_only_if_no_ballot_there_objects)
{
	for (unsigned objects = 0; objects <= 1; objects++) {
		struct small_cluster *cluster = cluster_of(1);

		deactivate(cluster, 1);
		if (objects)
			ghost_writes(cluster, 0, ghost_proposal(cluster, 0, 1, failure_of(cluster, 1)), NULL);
		disk_changes(cluster, 0, NODE_NONE, (struct disk_change){.refuses_writes = true});
		command_begins(cluster, 1, &BEGIN);
		pass_ms(cluster, 60000);
		assert_int_equal(state_on(cluster, 1, 0), objects ? LEG_GOOD : LEG_OUT);
		assert_false(label_on_disk(cluster, 1).proposal.wanted &&
			     label_on_disk(cluster, 1).proposal.leg == 0);
		cluster_free(cluster);
	}
}

/* While its vote waits, disk 0 gets the opposite ballot, hangs or fails. */
TEST(an_activating_node_reads_the_failing_leg_again_before_it_decides)
{
	enum { NOTHING, OBJECTS, HANGS, FAILS };

	for (unsigned incident = NOTHING; incident <= FAILS; incident++) {
		struct small_cluster *cluster = cluster_of(1);

		deactivate(cluster, 1);
		disk_changes(cluster, 0, NODE_NONE, (struct disk_change){.refuses_writes = true});
		flushes_wait(cluster, true);
		command_begins(cluster, 1, &BEGIN);
		pass_ms(cluster, 8000);
		assert_failure_proposed(cluster, leg_bit(0));
		if (incident == OBJECTS)
			ghost_writes(cluster, 0, ghost_proposal(cluster, 0, 1, failure_of(cluster, 1)), NULL);
		reads_wait(cluster, 0, incident == HANGS);
		leg_fails(cluster, 0, 1, incident == FAILS);
		votes_resume(cluster);
		pass_ms(cluster, 10000);
		assert_int_equal(state_on(cluster, 1, 0), incident == NOTHING ? LEG_OUT : LEG_GOOD);
		cluster_free(cluster);
	}
}

TEST(a_stuck_activation_does_not_take_the_lead)
{
	struct small_cluster *cluster = cluster_new(true);
	struct control_request set = {.type = CONTROL_SET, .name = MIRROR};

	activate(cluster, 2);
	pass_ms(cluster, 1000);
	labels_wait(cluster, 1);
	command_begins(cluster, 1, &BEGIN);
	pass_ms(cluster, 1000);
	settings_change_set(&set.settings, SETTING_RE_ADD_AFTER, GHOST_VALUE);
	command_begins(cluster, 2, &set);
	pass_ms(cluster, 1000);
	assert_int_equal(setting_on(cluster, 0), GHOST_VALUE);
	labels_wait(cluster, NODE_NONE);
	labels_come(cluster);
}

TEST(a_leader_hands_over_if_only_the_kept_leg_hangs_there)
{
	struct small_cluster *cluster = cluster_of(2);

	reads_wait(cluster, 0, true);
	pass_ms(cluster, 2500);
	reads_hang(cluster, 0);
	node_kill_daemon(cluster, 2);
	node_start(cluster, 2, false);
	pass_ms(cluster, 1000);
	begin_failure(cluster, 2, 1);
	pass_ms(cluster, 15000);
	assert_int_equal(state_on(cluster, 0, 1), LEG_OUT);
	reads_wait(cluster, 0, false);
}

TEST(the_last_epoch_is_served_and_not_changed)
{
	struct small_cluster *cluster = cluster_of(1);
	struct superblock last = label_on_disk(cluster, 0);

	deactivate(cluster, 1);
	last.generation = GENERATION_END - GENERATION_EPOCH;
	for (unsigned leg = 0; leg < LEGS_MIN; leg++)
		ghost_writes(cluster, leg, last, NULL);
	activate(cluster, 1);
	begin_failure(cluster, 1, 1);
	pass_ms(cluster, 1000);
	assert_contains(last_error_of(cluster, 1), "last possible generation");
	assert_int_equal(label_on_disk(cluster, 0).generation, last.generation);
}

TEST(the_last_round_does_not_overflow_into_the_epoch)
{
	struct small_cluster *cluster = cluster_of(1);

	ghost_writes(cluster, 0,
		     ghost_proposal(cluster, 0, GENERATION_ROUNDS - 1, (struct leg_change){.wanted = false}),
		     NULL);
	begin_failure(cluster, 1, 1);
	pass_ms(cluster, 1000);
	assert_contains(last_error_of(cluster, 1), "last possible generation");
	assert_int_equal(state_on(cluster, 0, 1), LEG_GOOD);
}

/* Otherwise a disk that keeps failing would be re-added without delay again. */
TEST(the_count_of_recent_failures_does_not_overflow)
{
	struct small_cluster *cluster = cluster_of(1);
	struct superblock next;

	fail_leg(cluster, 1);
	re_add_leg(cluster, 1);
	deactivate(cluster, 1);
	next = label_on_disk(cluster, 0);
	next.generation += GENERATION_EPOCH;
	next.upkeep.recent_failures = UINT8_MAX;
	for (unsigned leg = 0; leg < LEGS_MIN; leg++)
		ghost_writes(cluster, leg, next, NULL);
	activate(cluster, 1);
	leg_fails(cluster, 1, NODE_NONE, true);
	await_legs(cluster, "go");
	assert_int_equal(label_on_disk(cluster, 0).upkeep.recent_failures, UINT8_MAX);
}

/* --- activate --degraded --- */

TEST(a_degraded_activation_outranks_later_epochs_and_adopts_no_legs)
{
	struct small_cluster *cluster = cluster_of(1);
	struct superblock later;

	deactivate(cluster, 1);
	later = ghost_accepts_setting(cluster, 0);
	later.generation += 10 * GENERATION_EPOCH;
	ghost_writes(cluster, 1, later, NULL);
	leg_fails(cluster, 1, NODE_NONE, true);
	writes_wait_from_decision(cluster, 1);
	command_begins(cluster, 1, &DEGRADED);
	pass_ms(cluster, 3000);
	assert_int_equal(state_on(cluster, 0, 1), LEG_OUT);
	assert_true(label_on_disk(cluster, 0).generation > later.generation);
	assert_int_equal(setting_on(cluster, 0), GHOST_VALUE);
	writes_wait(cluster, false);
	assert_int_equal(command_ends(cluster, 1, NULL), 0);
}

TEST(a_repeated_degraded_activation_publishes_the_same_superblock)
{
	struct small_cluster *cluster = cluster_of(1);
	struct superblock proposal = ghost_proposal(cluster, 0, 2, failure_of(cluster, 1));
	struct accept_record accepted = {.ballot = proposal.generation, .next = proposal};

	deactivate(cluster, 1);
	accepted.next.generation = generation_decided(proposal.generation) +
				   DEGRADED_EPOCHS * GENERATION_EPOCH;
	accepted.next.legs[1].state = LEG_OUT;
	accepted.next.legs[1].since_s = GHOST_VALUE;
	ghost_writes(cluster, 0, proposal, &accepted);
	leg_fails(cluster, 1, NODE_NONE, true);
	assert_int_equal(command(cluster, 1, &DEGRADED, NULL), 0);
	assert_int_equal(label_on_disk(cluster, 0).generation, accepted.next.generation);
	assert_int_equal(label_on_disk(cluster, 0).legs[1].since_s, GHOST_VALUE);
}

/* Only disk 0 is left. It has the accept record of a ballot against leg 1. */
TEST(a_degraded_activation_repeats_no_other_decision)
{
	static const struct {
		unsigned legs;
		bool is_forced, removes;
	} CASES[] = {{2, false, false}, {3, true, false}, {3, false, true}};

	for (size_t i = 0; i < sizeof(CASES) / sizeof(CASES[0]); i++) {
		struct small_cluster *cluster = cluster_with_legs(CASES[i].legs);
		struct control_request set = {.type = CONTROL_SET, .name = MIRROR};
		struct leg_change change = failure_of(cluster, 1);
		struct superblock proposal, decided;
		struct accept_record accepted;

		settings_change_set(&set.settings, SETTING_LEG0_NODES + CASES[i].legs - 1, 2);
		succeeds(cluster, 1, set);
		for (node_id_t node = 1; node <= CLUSTER_NODES; node++)
			deactivate(cluster, node);
		change.removes = CASES[i].removes;
		proposal = ghost_proposal(cluster, 0, 1 + CASES[i].is_forced, change);
		accepted = (struct accept_record){.ballot = proposal.generation, .next = proposal};
		accepted.next.generation = generation_decided(proposal.generation) +
					   (CASES[i].is_forced ? DEGRADED_EPOCHS : 1) * GENERATION_EPOCH;
		superblock_apply(&accepted.next, &change, GHOST_VALUE, CASES[i].is_forced);
		ghost_writes(cluster, 0, proposal, &accepted);
		only_these_disks_work(cluster, leg_bit(0));
		assert_int_equal(command(cluster, 1, &DEGRADED, NULL), 0);
		decided = label_on_disk(cluster, 0);
		assert_int_equal(generation_epoch(decided.generation), generation_epoch(proposal.generation) +
									   DEGRADED_EPOCHS +
									   CASES[i].is_forced);
		/* A missing disk may have published the accepted superblock. */
		assert_true(decided.generation > accepted.next.generation);
		assert_int_equal(decided.upkeep.settings.values[SETTING_LAST_FORCED] >> LEGS,
				 generation_epoch(proposal.generation));
		assert_int_equal(superblock_in_sync(&decided), leg_bit(0));
		assert_int_equal(superblock_site(&decided, CASES[i].legs - 1), 2);
		cluster_free(cluster);
	}
}

/* Node 2 fails leg 0 before the search of node 1 has ended, and deactivates the mirror just afterwards. */
TEST(a_disk_that_was_in_use_during_the_command_is_not_given_up)
{
	struct small_cluster *cluster = cluster_of(2);
	const char *text;

	deactivate(cluster, 1);
	leg_fails(cluster, 1, 1, true);
	searches_wait(cluster, true);
	command_begins(cluster, 1, &DEGRADED);
	leg_fails(cluster, 0, 2, true);
	pass_ms(cluster, 3000);
	assert_int_equal(state_on(cluster, 1, 0), LEG_OUT);
	searches_wait(cluster, false);
	searches_end(cluster);
	pass_ms(cluster, 100);
	deactivate(cluster, 2);
	assert_int_equal(command_ends(cluster, 1, &text), -EBUSY);
	assert_contains(text, "has just used the disk");
	assert_int_equal(state_on(cluster, 0, 1), LEG_GOOD);
}

TEST(a_participant_does_not_vote_for_a_degraded_activation)
{
	struct small_cluster *cluster = cluster_of(2);
	struct superblock forced = ghost_proposal(cluster, 0, 2, failure_of(cluster, 1));

	node_hangs(cluster, 1);
	ghost_writes(cluster, 0, forced, NULL);
	pass_ms(cluster, 40000);
	assert_int_not_equal(header_on_disk(cluster, 0, 2).vote, forced.generation);
}

/* Its ballot is in an epoch that the other disk has left behind. */
TEST(an_activation_waits_for_an_absent_node_that_gives_up_a_disk)
{
	struct small_cluster *cluster = cluster_new_of(&(struct cluster_shape){.nodes = CLUSTER_NODES,
									       .mirrors = 2,
									       .regions = CLUSTER_REGIONS,
									       .clean = true});
	luid_t former = table_of(cluster, 2);

	activate(cluster, 1);
	deactivate(cluster, 1);
	activate_mirror(cluster, GHOST, 1); /* so that it holds its lock */
	ghost_writes(cluster, 1, ghost_proposal(cluster, 1, 2, failure_of(cluster, 0)), NULL);
	ghost_writes(cluster, 0, ghost_accepts_setting(cluster, 0), NULL);
	node_kill_daemon(cluster, GHOST);
	command_begins(cluster, 2, &BEGIN);
	pass_ms(cluster, 20000);
	assert_int_equal(table_of(cluster, 2), former);
	node_is_dead(cluster, GHOST);
	pass_ms(cluster, 5000);
	writes(cluster, 2, 5);
}

/* Node 1 has only disk 0. Node 2 has only disk 1, which was activated alone and so has the later epoch. */
TEST(an_activation_is_refused_beside_a_node_that_uses_the_other_disk)
{
	struct small_cluster *cluster = cluster_of(1);

	leg_fails(cluster, 1, 1, true);
	leg_fails(cluster, 0, 2, true);
	fail_leg(cluster, 1);
	deactivate(cluster, 1);
	assert_int_equal(command(cluster, 2, &DEGRADED, NULL), 0);
	deactivate(cluster, 2);
	node_kill_daemon(cluster, 2); /* the daemons forget the later epoch */
	node_crashes(cluster, 1);
	node_crashes(cluster, 3);
	node_start(cluster, 2, true);
	assert_int_equal(command(cluster, 1, &DEGRADED, NULL), 0);
	assert_activation_refused(cluster, 2, "split brain: node 1 uses another disk");
	assert_int_equal(header_on_disk(cluster, 1, 2).state, SLOT_EMPTY);
	pass_ms(cluster, 10000);
	writes(cluster, 1, 5);
}

/* --- deactivation --- */

TEST(a_deactivating_node_stops_for_a_ballot_that_its_vote_excludes)
{
	struct small_cluster *cluster = cluster_of(3);

	writes(cluster, 2, 5);
	flushes_wait(cluster, true);
	command_begins(cluster, 2, &(struct control_request){.type = CONTROL_DEACTIVATE, .name = MIRROR});
	tables_wait(cluster, true);
	leg_fails(cluster, 0, 3, true);
	pass_ms(cluster, 8000);
	flushes_wait(cluster, false);
	flushes_end(cluster);
	pass_ms(cluster, 1000);
	assert_int_equal(generation_kept(header_on_disk(cluster, 1, 2).vote), leg_bit(1));
	flush_fails(cluster, 1, 1);
	tables_wait(cluster, false);
	pass_ms(cluster, 30000);
	assert_int_equal(state_on(cluster, 0, 1), LEG_OUT);
	writes(cluster, 1, 6);
}

TEST(a_stopped_node_leaves_without_the_disk_that_it_lacks)
{
	const struct control_request end = {.type = CONTROL_DEACTIVATE, .name = MIRROR};
	struct small_cluster *cluster = cluster_of(2);
	struct core_status *status;

	leg_fails(cluster, 1, 1, true);
	leg_fails(cluster, 0, 2, true);
	(void)ask(cluster, 1, ULOG_FLUSH, 5);
	pass_ms(cluster, 20000);
	node_kill_daemon(cluster, 1);
	node_is_dead(cluster, 1);
	assert_int_equal(command(cluster, 2, &end, NULL), 0);
	pass_ms(cluster, 20000);
	status = status_of(cluster, 2);
	assert_int_equal(status->mirror_count, 0);
	core_status_free(status);
}

/* --- waits that must end --- */

TEST(a_node_that_never_became_active_leaves_an_open_proposal_behind)
{
	struct small_cluster *cluster = cluster_of(1);
	const struct control_request end = {.type = CONTROL_DEACTIVATE, .name = MIRROR};
	struct leg_change rebuild = failure_of(cluster, 1);

	writes(cluster, 1, 5);
	node_crashes(cluster, 1);
	rebuild.state = LEG_BUILDING;
	ghost_writes(cluster, 0, ghost_proposal(cluster, 0, 1, rebuild), NULL);
	labels_wait(cluster, 1);
	command_begins(cluster, 1, &BEGIN);
	pass_ms(cluster, 15000);
	assert_int_equal(header_on_disk(cluster, 0, 1).vote, label_on_disk(cluster, 0).generation);
	flushes_wait(cluster, true);
	command_begins(cluster, 1, &end);
	labels_wait(cluster, NODE_NONE);
	labels_come(cluster);
	pass_ms(cluster, 10000);
	assert_int_equal(header_on_disk(cluster, 0, 1).state, SLOT_IN_USE);
	flushes_wait(cluster, false);
	flushes_end(cluster);
	pass_ms(cluster, 100);
	assert_int_equal(header_on_disk(cluster, 0, 1).state, SLOT_LEFT);
	assert_true(dirty_on_disk(cluster, 0, 1, 5));
}

TEST(an_activation_ends_if_it_cannot_read_its_slot)
{
	struct small_cluster *cluster = cluster_of(1);
	const struct superblock superblock = label_on_disk(cluster, 0);
	const char *text;

	begin_failure(cluster, 1, 1);
	pass_ms(cluster, 1000);
	block_is_bad(cluster, 0, superblock_marks_offset(&superblock, 2));
	assert_int_equal(command(cluster, 2, &BEGIN, &text), -EIO);
	assert_non_null(strstr(text, "leg 0 of data (/dev/sda) cannot be read"));
	block_is_bad(cluster, 0, 0);
	pass_ms(cluster, 1000);
	activate(cluster, 2);
}

/* Two open ballots keep different legs when node 2 activates, so its voted legs is empty. */
TEST(a_node_that_has_voted_and_reaches_all_disks_does_not_stop)
{
	struct small_cluster *cluster = cluster_of(1);
	struct slot_header header;

	tables_wait(cluster, true);
	begin_failure(cluster, 1, 0);
	pass_ms(cluster, 100);
	ghost_writes(cluster, 0, ghost_proposal(cluster, 0, 1, failure_of(cluster, 1)), NULL);
	command_begins(cluster, 2, &BEGIN);
	pass_ms(cluster, 1000);
	header = header_on_disk(cluster, 1, 2);
	assert_int_equal(header.vote, label_on_disk(cluster, 1).generation);
	pass_ms(cluster, 30000);
	assert_true(role_of(cluster, 2) > MEMBER_STOPPED_CAN_LEAD);
	assert_int_equal(header_on_disk(cluster, 1, 2).life, header.life);
	tables_wait(cluster, false);
}

/* Node 2 hears of the ballot, but cannot read its proposal. */
TEST(a_node_that_knows_of_a_lost_cache_objects_after_it_has_lost_that_disk)
{
	struct small_cluster *cluster = cluster_of(2);

	members_are(cluster, 5);
	health_is(cluster, 2, "AD");
	pass_ms(cluster, 3000);
	leg_fails(cluster, 1, 2, true);
	leg_fails(cluster, 0, 1, true);
	pass_ms(cluster, 3000);
	assert_int_equal(generation_kept(header_on_disk(cluster, 1, 1).vote), leg_bit(1));
	members_are(cluster, 7);
	pass_ms(cluster, 30000);
	assert_int_equal(state_on(cluster, 1, 0), LEG_GOOD);
	assert_int_equal(state_on(cluster, 0, 1), LEG_OUT);
}

/* Leg 1 works on two nodes, and leg 0 on one. But only leg 0 has what node 1 has written. */
TEST(a_leader_that_knows_of_a_lost_cache_does_not_follow_the_majority)
{
	struct small_cluster *cluster = cluster_of(3);

	flushes_wait(cluster, true);
	health_is(cluster, 1, "AD");
	pass_ms(cluster, 2100);
	leg_fails(cluster, 1, 1, true);
	leg_fails(cluster, 0, 2, true);
	leg_fails(cluster, 0, 3, true);
	pass_ms(cluster, 2100);
	assert_false(label_on_disk(cluster, 0).proposal.wanted);
	flushes_wait(cluster, false);
	flushes_end(cluster);
	pass_ms(cluster, 40000);
	assert_int_equal(state_on(cluster, 1, 0), LEG_GOOD);
	assert_int_equal(state_on(cluster, 0, 1), LEG_OUT);
}

TEST(a_voter_learns_the_decision_although_its_superblock_reads_are_stuck)
{
	struct small_cluster *cluster = cluster_of(2);

	pass_ms(cluster, 10000);
	tables_wait(cluster, true);
	begin_failure(cluster, 1, 1);
	pass_ms(cluster, 300);
	assert_true(last_plan_of(cluster, 2).legs[1].suspended);
	labels_wait(cluster, 2);
	tables_wait(cluster, false);
	pass_ms(cluster, 12000);
	assert_int_equal(state_on(cluster, 0, 1), LEG_OUT);
	assert_int_equal(last_plan_of(cluster, 2).legs[1].state, LEG_OUT);
	labels_wait(cluster, NODE_NONE);
	labels_come(cluster);
}

TEST(a_leader_that_keeps_losing_the_lead_slows_down)
{
	struct small_cluster *cluster = cluster_new(true);

	activate(cluster, 1);
	activate(cluster, 3);
	node_kill_daemon(cluster, 3);
	leg_fails(cluster, 1, NODE_NONE, true);
	pass_ms(cluster, 5000);
	for (unsigned flaps = 0; flaps < 50; flaps++) {
		members_are(cluster, 1);
		members_are(cluster, 3);
		pass_ms(cluster, 100);
	}
	assert_in_range(generation_round(label_on_disk(cluster, 0).generation), 4, 20);
	node_is_dead(cluster, 3);
	pass_ms(cluster, 3000);
	assert_int_equal(label_on_disk(cluster, 0).legs[1].state, LEG_OUT);
}

TEST(an_old_write_error_does_not_keep_a_disk_that_hides_the_epoch)
{
	struct small_cluster *cluster = cluster_new(false);

	copies_wait(cluster, true);
	for (node_id_t node = 1; node <= 3; node++)
		activate(cluster, node);
	tables_of_node_wait(cluster, 3);
	copies_wait(cluster, false);
	pass_ms(cluster, 3000);
	assert_true(label_on_disk(cluster, 0).proposal.wanted);
	health_is(cluster, 2, "DD");
	leg_fails(cluster, 1, 2, true);
	tables_wait(cluster, false);
	pass_ms(cluster, 30000);
	assert_int_equal(label_on_disk(cluster, 0).legs[1].state, LEG_OUT);
}
