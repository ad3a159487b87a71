/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Commands that find a mirror inactive, half active, or busy with another command. */
#include <errno.h>

#include "tests/scenarios/more_legs.h"
#include "tests/scenarios/shared_steps.h"

static const struct control_request DEACTIVATION = {.type = CONTROL_DEACTIVATE, .name = MIRROR};

static uint64_t answers(const struct small_cluster *cluster)
{
	return work_of(cluster).effects[EFFECT_ANSWER];
}

/* There is exactly one answer, at once. */
static void assert_answer(struct small_cluster *cluster, node_id_t node, struct control_request request,
			  int error, const char *words)
{
	uint64_t before = answers(cluster);

	command_begins(cluster, node, &request);
	assert_int_equal(answers(cluster), before + 1);
	assert_contains(last_answer_of(cluster, node), words);
	assert_int_equal(command_ends(cluster, node, NULL), error);
}

TEST(refusals_give_the_reason)
{
	struct small_cluster *cluster = cluster_active_on(1);
	struct control_request confirm = {.type = CONTROL_CONFIRM_DEAD, .node = 3};

	assert_answer(cluster, 2, DEACTIVATION, -ENOENT, "no mirror data is active");
	assert_answer(cluster, 1, command_for(CONTROL_ACCEPT_BLOCK, MIRROR), -EBUSY, "block");
	assert_answer(cluster, 1, confirm, -EBUSY, "node 3 is alive");
	node_kill_daemon(cluster, 3);
	assert_answer(cluster, 2, confirm, -ENOENT, "node 3 uses no mirror");
	members_are(cluster, 1);
	assert_answer(cluster, 1, confirm, -EAGAIN, "without quorum");
	command_begins(cluster, 2, &ACTIVATION);
	assert_answer(cluster, 2, change_of(cluster, 1, LEG_OUT), -EBUSY, "not active here");
	assert_answer(cluster, 2, command_for(CONTROL_RESERVE_IF_POSSIBLE, MIRROR), 0, "");
	assert_answer(cluster, 2, command_for(CONTROL_DEACTIVATE, "00000000-0000-0000-0000-000000000000"),
		      -ENOENT, "no mirror");
}

TEST(an_active_node_takes_an_optional_reservation)
{
	struct small_cluster *cluster = cluster_active_on(1);
	uint64_t before = answers(cluster);

	succeeds(cluster, 1, command_for(CONTROL_RESERVE_IF_POSSIBLE, MIRROR));
	pass_ms(cluster, 1000);
	assert_int_equal(answers(cluster), before + 1);
}

TEST(a_repeated_command_supersedes_the_one_that_waits)
{
	struct small_cluster *cluster = cluster_new(true);

	searches_wait(cluster, true);
	command_begins(cluster, 1, &ACTIVATION);
	assert_answer(cluster, 1, ACTIVATION, -ECANCELED, "by another `activate`");
	tables_wait(cluster, true);
	searches_wait(cluster, false);
	pass_ms(cluster, 3000);
	assert_answer(cluster, 1, ACTIVATION, -ECANCELED, "by another `activate`");
	/* It has all disks by now, and so does not use the option. */
	assert_answer(cluster, 1, DEGRADED_ACTIVATION, -ECANCELED, "by another `activate`");
	tables_wait(cluster, false);
	assert_int_equal(command_ends(cluster, 1, NULL), 0);
	assert_int_equal(last_plan_of(cluster, 1).restack_s, 0);

	writes_wait(cluster, true);
	command_begins(cluster, 1, &DEACTIVATION);
	assert_answer(cluster, 1, ACTIVATION, -EBUSY, "being deactivated");
	assert_answer(cluster, 1, DEACTIVATION, -ECANCELED, "by another `deactivate`");
	writes_wait(cluster, false);
	assert_int_equal(command_ends(cluster, 1, NULL), 0);
}

TEST(activation_of_an_active_mirror_needs_no_quorum)
{
	struct small_cluster *cluster = cluster_active_on(1);

	members_are(cluster, 1);
	assert_answer(cluster, 1, ACTIVATION, 0, "");
	assert_answer(cluster, 1, DEGRADED_ACTIVATION, 0, "");
}

TEST(a_stopped_node_does_not_give_up_the_disk_that_another_serves)
{
	struct small_cluster *cluster = cluster_active_on(2);

	failure_awaits_votes(cluster, leg_bit(1));
	leg_fails(cluster, 0, 2, true);
	pass_ms(cluster, 15000);
	votes_resume(cluster);
	await_legs(cluster, "go");
	command_begins(cluster, 2, &ACTIVATION);
	assert_answer(cluster, 2, DEGRADED_ACTIVATION, -ECANCELED, "by another `activate`");
	assert_int_equal(role_of(cluster, 2), MEMBER_STOPPED);
}

/* The only user has proposed to fail leg 1, and then lost leg 0. */
static struct small_cluster *node_1_is_isolated(void)
{
	struct small_cluster *cluster = cluster_active_on(1);

	failure_awaits_votes(cluster, leg_bit(1));
	leg_fails(cluster, 0, 1, true);
	votes_resume(cluster);
	pass_ms(cluster, 15000);
	return cluster;
}

TEST(an_isolated_node_stops_only_for_a_command_that_needs_it)
{
	const enum control_request_type types[] = {CONTROL_DEACTIVATE, CONTROL_DEACTIVATE_FORCED};

	for (size_t i = 0; i < sizeof(types) / sizeof(types[0]); i++) {
		struct small_cluster *cluster = node_1_is_isolated();
		const struct control_request query = command_for(CONTROL_DIFFERENCES, MIRROR);

		members_are(cluster, 1);
		assert_answer(cluster, 1, ACTIVATION, 0, "");
		(void)command(cluster, 1, &query, NULL);
		assert_int_not_equal(role_of(cluster, 1), MEMBER_STOPPED);
		succeeds(cluster, 1, command_for(types[i], MIRROR));
		assert_true(last_plan_of(cluster, 1).remove);
		cluster_free(cluster);
	}
}

static size_t mirrors_of(struct small_cluster *cluster, node_id_t node)
{
	return core_list_sampled(core_of(cluster, node), NULL, 0);
}

static void disks_refuse_writes(struct small_cluster *cluster, node_id_t node, bool refuse)
{
	for (unsigned leg = 0; leg < LEGS_MIN; leg++)
		disk_changes(cluster, leg, node, (struct disk_change){.refuses_writes = refuse});
}

TEST(an_activation_that_has_failed_does_not_succeed_later)
{
	struct small_cluster *cluster = cluster_new(true);

	helper_gets_stuck(cluster);
	command_begins(cluster, 1, &ACTIVATION);
	pass_ms(cluster, 3000);
	stuck_helper_ends(cluster, 1, -ENOMEM);
	assert_int_equal(command_ends(cluster, 1, NULL), -ENOMEM);
	pass_ms(cluster, 5000);
	assert_int_equal(mirrors_of(cluster, 1), 0);

	disks_refuse_writes(cluster, 1, true);
	assert_int_equal(command(cluster, 1, &ACTIVATION, NULL), -EIO);
	disks_refuse_writes(cluster, 1, false);
	pass_ms(cluster, 20000);
	assert_int_equal(mirrors_of(cluster, 1), 0);
}

/* Other nodes may be waiting for its slot. */
TEST(an_inherited_activation_outlasts_disks_that_refuse_writes)
{
	struct small_cluster *cluster = killed_while_it_activates();

	deactivate(cluster, 1);
	disks_refuse_writes(cluster, 2, true);
	node_start(cluster, 2, false);
	command_begins(cluster, 2, &ACTIVATION);
	pass_ms(cluster, 30000);
	assert_int_equal(mirrors_of(cluster, 2), 1);
	disks_refuse_writes(cluster, 2, false);
	assert_int_equal(command_ends(cluster, 2, NULL), 0);
}

TEST(a_lone_node_abandons_a_slot_that_it_cannot_reach)
{
	struct small_cluster *cluster = cluster_new_of(&(struct cluster_shape){.nodes = 1,
									       .mirrors = 1,
									       .regions = CLUSTER_REGIONS,
									       .clean = true,
									       .alone = true});

	writes_of_node_wait(cluster, 1);
	command_begins(cluster, 1, &ACTIVATION);
	node_kill_daemon(cluster, 1);
	writes_wait(cluster, false);
	only_these_disks_work(cluster, 0);
	node_start(cluster, 1, false);
	pass_ms(cluster, 1000);
	deactivate(cluster, 1);
	assert_int_equal(mirrors_of(cluster, 1), 0);
}

/* Node 1 has only leg 0, which has been rolled back. */
static struct small_cluster *last_disk_is_rejected(bool restarts)
{
	struct small_cluster *cluster = cluster_active_on(1);

	fail_leg(cluster, 1);
	pass_ms(cluster, 3 * INTERVAL_MS);
	snapshot_take(cluster, 0);
	pass_ms(cluster, 3 * INTERVAL_MS);
	snapshot_restore(cluster, 0);
	if (restarts) {
		node_kill_daemon(cluster, 1);
		node_start(cluster, 1, false);
	}
	pass_ms(cluster, 2 * INTERVAL_MS);
	return cluster;
}

TEST(a_removal_without_disks_runs_once_and_needs_no_search)
{
	for (unsigned restarts = 0; restarts <= 1; restarts++) {
		struct small_cluster *cluster = last_disk_is_rejected(restarts);

		searches_wait(cluster, true);
		pass_ms(cluster, 10000);
		tables_wait(cluster, true);
		command_begins(cluster, 1, &DEACTIVATION);
		assert_answer(cluster, 1, DEACTIVATION, -EBUSY,
			      restarts ? "already being deactivated" : "already being");
		searches_wait(cluster, false);
		tables_wait(cluster, false);
		assert_int_equal(command_ends(cluster, 1, NULL), 0);
		assert_int_equal(mirrors_of(cluster, 1), 0);
		cluster_free(cluster);
	}
}

TEST(the_search_resumes_after_a_removal_without_disks_has_failed)
{
	struct small_cluster *cluster = last_disk_is_rejected(true);
	uint64_t searches;

	searches_wait(cluster, true);
	pass_ms(cluster, 10000);
	mirror_is_open(cluster, 1, true);
	tables_wait(cluster, true);
	command_begins(cluster, 1, &DEACTIVATION);
	searches_wait(cluster, false);
	searches = work_of(cluster).effects[EFFECT_FIND];
	tables_wait(cluster, false);
	assert_int_equal(command_ends(cluster, 1, NULL), -EBUSY);
	assert_true(work_of(cluster).effects[EFFECT_FIND] > searches);
}

TEST(a_deactivation_waits_for_a_copy_in_flight)
{
	for (unsigned is_forced = 0; is_forced <= 1; is_forced++) {
		struct small_cluster *cluster = cluster_that_copies(&(region_t){5}, 1);
		const struct control_request end = command_for(is_forced ? CONTROL_DEACTIVATE_FORCED
									 : CONTROL_DEACTIVATE,
							       MIRROR);

		command_begins(cluster, 1, &end);
		for (unsigned leg = 0; leg < LEGS_MIN; leg++)
			leg_fails(cluster, leg, 1, is_forced);
		pass_ms(cluster, 2 * INTERVAL_MS);
		assert_int_equal(mirrors_of(cluster, 1), 1);
		assert_int_not_equal(role_of(cluster, 1), MEMBER_STOPPED);
		assert_int_equal(header_on_disk(cluster, 0, 1).state, SLOT_IN_USE);
		copies_wait(cluster, false);
		pass_ms(cluster, 1000);
		assert_int_equal(mirrors_of(cluster, 1), 0);
		cluster_free(cluster);
	}
}

TEST(confirm_dead_of_an_id_without_a_slot_is_refused_and_a_second_one_supersedes_the_first)
{
	struct small_cluster *cluster = cluster_new(true);
	struct control_request confirm = {.type = CONTROL_CONFIRM_DEAD, .node = NODE_NONE};

	activate(cluster, 1);
	activate(cluster, 3);
	assert_int_equal(command(cluster, 1, &confirm, NULL), -ENOENT);
	confirm.node = 0x0a000001;
	assert_int_equal(command(cluster, 1, &confirm, NULL), -ENOENT);
	node_kill_daemon(cluster, 3);
	confirm.node = 3;
	command_begins(cluster, 1, &confirm);
	assert_false(command_is_answered(cluster, 1));
	assert_int_equal(command(cluster, 1, &confirm, NULL), -ECANCELED); /* the answer to the first */
}

TEST(end_of_a_mirror_is_not_recorded_while_a_node_uses_it)
{
	struct small_cluster *cluster = cluster_new(true);
	const struct superblock label = label_on_disk(cluster, 0);
	struct control_request ended = {.type = CONTROL_ENDED};

	uuid_format(&label.mirror, ended.name);
	activate(cluster, 2);
	assert_int_equal(command(cluster, 1, &ended, NULL), 0);
	deactivate(cluster, 2);
	activate(cluster, 1);
}
