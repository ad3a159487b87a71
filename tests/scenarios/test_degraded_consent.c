/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The consent of `activate --degraded` ends with its command, and covers only the loss that was known when it was given. */
#include "tests/scenarios/more_legs.h"
#include "tests/scenarios/shared_steps.h"

#define SETTLE_MS 30000
#define STEPS_MAX 1000

static const struct control_request CONFIRMATION = {.type = CONTROL_CONFIRM_DEAD, .node = 1};

static bool is_given_up(const struct small_cluster *cluster, unsigned leg)
{
	return label_on_disk(cluster, 1 - leg).legs[leg].state == LEG_OUT;
}

/* --- a command that waits --- */

/* Node 1 has failed leg 1, has written since, and has no daemon now. Node 2 sees only leg 1, and its command waits for node 1. */
static struct small_cluster *waiting_with_outdated_disk(void)
{
	struct small_cluster *cluster = cluster_active_on(1);

	leg_fails(cluster, 1, NODE_NONE, true);
	write_fails(cluster, 1, 1);
	await_legs(cluster, "go");
	writes_byte(cluster, 1, 5, 'n');
	pass_ms(cluster, INTERVAL_MS);
	for (node_id_t node = 1; node <= CLUSTER_NODES; node++)
		node_kill_daemon(cluster, node);
	only_these_disks_work(cluster, leg_bit(1));
	node_start(cluster, 2, true);
	node_start(cluster, 3, true);
	assert_activation_refused(cluster, 2, "no answer from node 1");
	command_begins(cluster, 2, &DEGRADED_ACTIVATION);
	pass_ms(cluster, SETTLE_MS);
	assert_int_equal(table_of(cluster, 2), 0);
	return cluster;
}

static void assert_outdated_disk_stays_unused(struct small_cluster *cluster)
{
	pass_ms(cluster, SETTLE_MS);
	assert_int_equal(table_of(cluster, 2), 0);
	assert_false(is_given_up(cluster, 0));
}

TEST(an_interrupted_command_does_not_serve_old_data)
{
	struct small_cluster *cluster = waiting_with_outdated_disk();

	command_is_interrupted(cluster, 2);
	node_start(cluster, 1, true);
	assert_outdated_disk_stays_unused(cluster);
	leg_fails(cluster, 0, NODE_NONE, false);
	pass_ms(cluster, SETTLE_MS);
	activate(cluster, 2);
	assert_int_equal(*data_read_by(cluster, 2, 5), 'n');
}

/* The refusal writes nothing, and the command that it names succeeds. */
static void assert_needs_force(struct small_cluster *cluster)
{
	uint64_t writes_before = work_of(cluster).effects[EFFECT_WRITE];

	assert_int_not_equal(command(cluster, 2, &DEGRADED_ACTIVATION, NULL), 0);
	assert_contains(last_answer_of(cluster, 2), "is OUTDATED");
	assert_contains(
	    last_answer_of(cluster, 2),
	    "to accept the loss of the newer writes: mirrorlogctl activate data --degraded --force");
	assert_int_equal(work_of(cluster).effects[EFFECT_WRITE], writes_before);
	assert_int_equal(table_of(cluster, 2), 0);
	assert_int_equal(command(cluster, 2, &FORCED_ACTIVATION, NULL), 0);
}

TEST(worse_evidence_needs_force)
{
	struct small_cluster *cluster = waiting_with_outdated_disk();

	node_start(cluster, 1, true);
	assert_outdated_disk_stays_unused(cluster);
	assert_int_not_equal(command_ends(cluster, 2, NULL), 0);
	assert_contains(last_answer_of(cluster, 2), "Leg 1 is OUTDATED");
	assert_needs_force(cluster);
	assert_contains(last_answer_of(cluster, 2), "without leg 0. Leg 1 is OUTDATED");
	assert_contains(warnings_of(cluster, 2), "without leg 0. Leg 1 is OUTDATED");
	writes(cluster, 2, 6);
}

/* Node 1 has replaced both disks, and is down. The others see only the former ones, restored to a time when it was active. */
static struct small_cluster *with_former_disks(void)
{
	struct small_cluster *cluster = cluster_with_legs(2);

	deactivate(cluster, 2);
	deactivate(cluster, 3);
	snapshot_take(cluster, 0);
	snapshot_take(cluster, 1);
	for (unsigned leg = 0; leg < 2; leg++) {
		succeeds(cluster, 1, addition_of(cluster, leg + 2));
		pass_ms(cluster, SETTLE_MS);
	}
	succeeds(cluster, 1, removal_of(cluster, 0));
	succeeds(cluster, 1, removal_of(cluster, 1));
	await_legs(cluster, "--gg");
	for (node_id_t node = 1; node <= CLUSTER_NODES; node++)
		node_kill_daemon(cluster, node);
	snapshot_restore(cluster, 0);
	snapshot_restore(cluster, 1);
	only_these_disks_work(cluster, leg_bit(0) | leg_bit(1));
	node_start(cluster, 2, true);
	node_start(cluster, 3, true);
	return cluster;
}

static void assert_late_record_stops(const struct control_request *request)
{
	struct small_cluster *cluster = with_former_disks();

	command_begins(cluster, 2, request);
	pass_ms(cluster, INTERVAL_MS);
	node_start(cluster, 1, true);
	pass_ms(cluster, SETTLE_MS);
	assert_int_equal(table_of(cluster, 2), 0);
	assert_int_not_equal(command_ends(cluster, 2, NULL), 0);
	assert_contains(last_answer_of(cluster, 2), "is OUTDATED");
	assert_needs_force(cluster);
	assert_contains(last_answer_of(cluster, 2), "on former disks");
	cluster_free(cluster);
}

TEST(a_late_record_stops_a_start_on_former_disks)
{
	assert_late_record_stops(&DEGRADED_ACTIVATION);
	assert_late_record_stops(&ACTIVATION);
}

TEST(confirm_dead_after_an_interruption_needs_a_second_command)
{
	struct small_cluster *cluster = waiting_with_outdated_disk();

	command_is_interrupted(cluster, 2);
	pass_ms(cluster, SETTLE_MS);
	assert_int_equal(command(cluster, 2, &CONFIRMATION, NULL), 0);
	assert_outdated_disk_stays_unused(cluster);
	assert_int_equal(command(cluster, 2, &DEGRADED_ACTIVATION, NULL), 0);
	assert_contains(last_answer_of(cluster, 2), "no answer from node 1");
}

/* The resource agent may give that command at any time. */
TEST(a_plain_activation_does_not_inherit_the_consent)
{
	struct small_cluster *cluster = waiting_with_outdated_disk();

	command_begins(cluster, 2, &ACTIVATION);
	node_is_dead(cluster, 1);
	assert_outdated_disk_stays_unused(cluster);
}

/* --- an interruption at every step. Node 2 lacks leg 0, and no other node has the mirror --- */

static struct small_cluster *with_fresh_node(void)
{
	struct small_cluster *cluster = cluster_active_on(1);

	deactivate(cluster, 1);
	leg_fails(cluster, 0, 2, true);
	return cluster;
}

static struct small_cluster *with_stopped_node(void)
{
	struct small_cluster *cluster = cluster_active_on(2);

	leg_fails(cluster, 0, 2, true);
	leg_fails(cluster, 1, 2, true);
	epoch_ends(cluster, 1);
	pass_ms(cluster, SETTLE_MS);
	assert_int_equal(role_of(cluster, 2), MEMBER_STOPPED);
	deactivate(cluster, 1);
	leg_fails(cluster, 1, 2, false);
	pass_ms(cluster, SETTLE_MS);
	return cluster;
}

static struct small_cluster *with_restarted_node(void)
{
	struct small_cluster *cluster = cluster_active_on(2);

	deactivate(cluster, 1);
	node_kill_daemon(cluster, 2);
	devices_are_suspended(cluster, 2);
	leg_fails(cluster, 0, 2, true);
	node_start(cluster, 2, false);
	pass_ms(cluster, SETTLE_MS);
	return cluster;
}

/* Returns false if the command has succeeded by then. */
static bool runs_for(struct small_cluster *cluster, const struct control_request *request, unsigned steps)
{
	assert_true(steps < STEPS_MAX);
	command_is_sent(cluster, 2, request);
	for (unsigned step = 0; step < steps; step++) {
		if (!command_takes_step(cluster, 2)) {
			assert_int_equal(command_ends(cluster, 2, NULL), 0);
			return false;
		}
	}
	return true;
}

static void interrupt_and_return_the_disk(struct small_cluster *cluster, unsigned step)
{
	bool was_proposed = label_on_disk(cluster, 1).proposal.wanted || is_given_up(cluster, 0), is_decided;

	command_is_interrupted(cluster, 2);
	pass_ms(cluster, SETTLE_MS);
	is_decided = is_given_up(cluster, 0);
	if (is_decided && !was_proposed)
		fail_msg("step %u: the disk was given up after the interruption", step);
	if (is_decided)
		assert_contains(warnings_of(cluster, 2), "without leg 0");
	leg_fails(cluster, 0, 2, false);
	pass_ms(cluster, SETTLE_MS);
	activate(cluster, 2);
	writes(cluster, 2, 6);
	/* An ordinary ballot may complete a proposal, because it reads both disks. */
	if (!is_decided && generation_epoch(newest_label(cluster).generation) >= DEGRADED_EPOCHS)
		fail_msg("step %u: the disk was given up after it had returned", step);
}

static void interrupt_at_every_step(struct small_cluster *(*prepare)(void))
{
	struct small_cluster *cluster = prepare();

	assert_false(is_given_up(cluster, 0));
	for (unsigned step = 1; runs_for(cluster, &DEGRADED_ACTIVATION, step); step++) {
		interrupt_and_return_the_disk(cluster, step);
		cluster_free(cluster);
		cluster = prepare();
	}
	assert_contains(last_answer_of(cluster, 2), "without leg 0");
	cluster_free(cluster);
}

TEST(a_fresh_node_is_interrupted)
{
	interrupt_at_every_step(with_fresh_node);
}

TEST(a_stopped_node_is_interrupted)
{
	interrupt_at_every_step(with_stopped_node);
}

TEST(a_restarted_node_is_interrupted)
{
	interrupt_at_every_step(with_restarted_node);
}

/* The node has voted to keep leg 0, and has then lost it. The command is deferred until I/O has stopped. */
TEST(a_deferred_command_is_interrupted)
{
	struct small_cluster *cluster = cluster_active_on(1);

	failure_awaits_votes(cluster, leg_bit(1));
	only_these_disks_work(cluster, leg_bit(1));
	votes_resume(cluster);
	pass_ms(cluster, SETTLE_MS);
	command_is_sent(cluster, 1, &DEGRADED_ACTIVATION);
	assert_true(command_takes_step(cluster, 1));
	command_is_interrupted(cluster, 1);
	pass_ms(cluster, SETTLE_MS);
	assert_false(is_given_up(cluster, 0));
	assert_int_equal(command(cluster, 1, &DEGRADED_ACTIVATION, NULL), 0);
	assert_true(is_given_up(cluster, 0));
}

static struct small_cluster *with_both_disks(void)
{
	return cluster_new(true);
}

static struct small_cluster *with_safe_start(void)
{
	struct small_cluster *cluster = cluster_active_on(2);
	struct control_request set = command_for(CONTROL_SET, MIRROR);

	settings_change_set(&set.settings, SETTING_START_AFTER, 1);
	succeeds(cluster, 1, set);
	pass_ms(cluster, 2 * INTERVAL_MS);
	deactivate(cluster, 1);
	deactivate(cluster, 2);
	leg_fails(cluster, 0, 2, true);
	return cluster;
}

static void assert_activation_continues(struct small_cluster *(*prepare)(void))
{
	struct small_cluster *cluster = prepare();

	for (unsigned step = 1; runs_for(cluster, &ACTIVATION, step); step++) {
		command_is_interrupted(cluster, 2);
		assert_int_equal(command_ends(cluster, 2, NULL), 0);
		writes(cluster, 2, 6);
		cluster_free(cluster);
		cluster = prepare();
	}
	cluster_free(cluster);
}

TEST(a_plain_activation_and_a_safe_start_outlive_their_command)
{
	assert_activation_continues(with_both_disks);
	assert_activation_continues(with_safe_start);
}

/* --- several commands at once --- */

static void send_to_all(struct small_cluster *cluster, node_id_t first)
{
	for (unsigned i = 0; i < CLUSTER_NODES; i++)
		command_is_sent(cluster, (first - 1 + i) % CLUSTER_NODES + 1, &DEGRADED_ACTIVATION);
	pass_ms(cluster, SETTLE_MS);
}

TEST(commands_without_the_same_disk_share_one_decision)
{
	for (node_id_t first = 1; first <= CLUSTER_NODES; first++) {
		struct small_cluster *cluster = cluster_new(true);

		leg_fails(cluster, 0, NODE_NONE, true);
		send_to_all(cluster, first);
		for (node_id_t node = 1; node <= CLUSTER_NODES; node++) {
			assert_int_equal(command_ends(cluster, node, NULL), 0);
			writes(cluster, node, node);
		}
		assert_int_equal(generation_epoch(label_on_disk(cluster, 1).generation) / DEGRADED_EPOCHS, 1);
		cluster_free(cluster);
	}
}

TEST(the_first_of_opposite_commands_wins)
{
	for (node_id_t first = 1; first <= CLUSTER_NODES; first++) {
		struct small_cluster *cluster = cluster_new(true);

		for (node_id_t node = 1; node <= CLUSTER_NODES; node++)
			leg_fails(cluster, node == first ? 0 : 1, node, true);
		send_to_all(cluster, first);
		for (node_id_t node = 1; node <= CLUSTER_NODES; node++) {
			assert_int_equal(command_ends(cluster, node, NULL) == 0, node == first);
			assert_int_equal(table_of(cluster, node) != 0, node == first);
		}
		assert_true(is_given_up(cluster, 0));
		assert_false(is_given_up(cluster, 1));
		cluster_free(cluster);
	}
}

/* A node sends its request only when its own wait is over. */
TEST(one_of_two_opposite_commands_wins_after_both_have_waited)
{
	for (node_id_t first = 2; first <= 3; first++) {
		struct small_cluster *cluster = cluster_active_on(1);
		node_id_t second = first == 2 ? 3 : 2;

		node_kill_daemon(cluster, 1);
		leg_fails(cluster, 0, first, true);
		leg_fails(cluster, 1, second, true);
		command_begins(cluster, first, &DEGRADED_ACTIVATION);
		pass_ms(cluster, SETTLE_MS);
		command_begins(cluster, second, &DEGRADED_ACTIVATION);
		pass_ms(cluster, SETTLE_MS);
		node_is_dead(cluster, 1);
		pass_ms(cluster, SETTLE_MS);
		assert_int_not_equal(is_given_up(cluster, 0), is_given_up(cluster, 1));
		assert_int_equal(command_ends(cluster, first, NULL) == 0, is_given_up(cluster, 0));
		assert_int_equal(command_ends(cluster, second, NULL) == 0, is_given_up(cluster, 1));
		cluster_free(cluster);
	}
}

static void repeat_at_every_step(struct small_cluster *(*prepare)(void))
{
	struct small_cluster *cluster = prepare();

	for (unsigned step = 1; runs_for(cluster, &DEGRADED_ACTIVATION, step); step++) {
		command_is_sent(cluster, 2, &DEGRADED_ACTIVATION);
		while (command_takes_step(cluster, 2))
			continue;
		/* Either command may get that answer. */
		if (strstr(last_answer_of(cluster, 2), "without leg") == NULL)
			pass_ms(cluster, SETTLE_MS);
		if (strstr(last_answer_of(cluster, 2), "is active without leg 0") == NULL)
			fail_msg("step %u: the answer is '%s'", step, last_answer_of(cluster, 2));
		assert_int_equal(generation_epoch(label_on_disk(cluster, 1).generation) / DEGRADED_EPOCHS, 1);
		writes(cluster, 2, 6);
		cluster_free(cluster);
		cluster = prepare();
	}
	cluster_free(cluster);
}

TEST(a_repeated_command_reports_the_loss)
{
	repeat_at_every_step(with_fresh_node);
	repeat_at_every_step(with_stopped_node);
	repeat_at_every_step(with_restarted_node);
}

TEST(a_node_without_its_lock_does_not_hold_up_others)
{
	struct small_cluster *cluster = with_restarted_node();

	node_kill_daemon(cluster, 2);
	lock_is_withheld(cluster, 2);
	node_start(cluster, 2, false);
	command_begins(cluster, 2, &DEGRADED_ACTIVATION);
	pass_ms(cluster, SETTLE_MS);
	leg_fails(cluster, 0, NODE_NONE, true);
	command_begins(cluster, 1, &DEGRADED_ACTIVATION);
	pass_ms(cluster, SETTLE_MS);
	assert_true(is_given_up(cluster, 0));
	writes(cluster, 1, 6);
}

TEST(every_lost_leg_is_named)
{
	struct small_cluster *cluster = cluster_with_legs(3);

	for (node_id_t node = 1; node <= CLUSTER_NODES; node++)
		deactivate(cluster, node);
	only_these_disks_work(cluster, leg_bit(1));
	assert_int_equal(command(cluster, 2, &DEGRADED_ACTIVATION, NULL), 0);
	assert_contains(last_answer_of(cluster, 2), "without leg 0 and leg 2.");
	assert_contains(warnings_of(cluster, 2), "without leg 0 and leg 2.");
}

static void assert_warns_of_newer_data(struct small_cluster *cluster)
{
	struct core_status *status = status_of(cluster, 2);

	assert_contains(status->mirrors[0].trouble.help, "to accept the loss of");
	core_status_free(status);
}

/* A deactivation ends the command, and then fails. */
TEST(a_cancelled_command_discards_no_epoch)
{
	struct small_cluster *cluster = cluster_active_on(2);
	const struct control_request deactivation = command_for(CONTROL_DEACTIVATE, MIRROR);

	leg_fails(cluster, 0, 2, true);
	leg_fails(cluster, 1, 2, true);
	leg_fails(cluster, 1, 1, true);
	await_legs(cluster, "go");
	deactivate(cluster, 1);
	leg_fails(cluster, 1, 2, false);
	node_kill_daemon(cluster, 3);
	pass_ms(cluster, SETTLE_MS);
	assert_warns_of_newer_data(cluster);
	command_is_sent(cluster, 2, &FORCED_ACTIVATION);
	assert_true(command_takes_step(cluster, 2));
	mirror_is_open(cluster, 2, true);
	assert_int_not_equal(command(cluster, 2, &deactivation, NULL), 0);
	pass_ms(cluster, SETTLE_MS);
	assert_warns_of_newer_data(cluster);
}

/* The stored record ends with a proposal to fail leg 1, which has been rebuilt since. */
TEST(an_old_proposal_is_no_new_evidence)
{
	struct small_cluster *cluster = cluster_active_on(2);
	struct record_file stale;

	failure_awaits_votes(cluster, leg_bit(1));
	stale = *record_file_of(cluster, 1);
	votes_resume(cluster);
	await_legs(cluster, "go");
	leg_fails(cluster, 1, 1, false);
	succeeds(cluster, 1, change_of(cluster, 1, LEG_BUILDING));
	await_legs(cluster, "gg");
	deactivate(cluster, 2);
	deactivate(cluster, 1);
	node_kill_daemon(cluster, 1);
	*record_file_of(cluster, 1) = stale;
	only_these_disks_work(cluster, leg_bit(1));
	node_start(cluster, 1, true);
	assert_int_equal(command(cluster, 1, &DEGRADED_ACTIVATION, NULL), 0);
	assert_true(is_given_up(cluster, 0));
}

TEST(a_disk_that_returns_while_the_decision_is_written_stays_given_up)
{
	struct small_cluster *cluster = cluster_active_on(1);

	leg_fails(cluster, 1, NODE_NONE, true);
	await_legs(cluster, "go");
	deactivate(cluster, 1);
	only_these_disks_work(cluster, leg_bit(1));
	writes_wait_from_decision(cluster, 1);
	command_begins(cluster, 1, &FORCED_ACTIVATION);
	for (unsigned ms = 0; ms < SETTLE_MS && label_on_disk(cluster, 1).legs[0].state != LEG_OUT; ms++)
		pass_ms(cluster, 1);
	assert_false(command_is_answered(cluster, 1));
	leg_fails(cluster, 0, NODE_NONE, false);
	pass_ms(cluster, 2500);
	writes_wait(cluster, false);
	assert_int_equal(command_ends(cluster, 1, NULL), 0);
	assert_int_equal(label_on_disk(cluster, 1).legs[0].state, LEG_OUT);
	assert_int_equal(legs_read_by(cluster, 1), leg_bit(1));
}
