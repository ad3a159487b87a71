/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The writer's role (protocol/WRITER). */
#include <errno.h>
#include <string.h>

#include "tests/scenarios/more_legs.h"
#include "tests/unit/runner.h"

static const struct control_request PROMOTE = {.type = CONTROL_PROMOTE, .name = MIRROR};
static const struct control_request DEMOTE = {.type = CONTROL_DEMOTE, .name = MIRROR};
static const struct control_request DEACTIVATION = {.type = CONTROL_DEACTIVATE, .name = MIRROR};

static struct small_cluster *standing_by(struct cluster_shape shape)
{
	struct small_cluster *cluster;

	shape.mirrors = 1;
	shape.regions = CLUSTER_REGIONS;
	shape.clean = shape.has_one_writer = true;
	cluster = cluster_new_of(&shape);
	for (node_id_t node = 1; node <= shape.nodes; node++)
		activate(cluster, node);
	return cluster;
}

static struct small_cluster *with_writer_1(void)
{
	struct small_cluster *cluster = standing_by((struct cluster_shape){.nodes = 3});

	succeeds(cluster, 1, PROMOTE);
	return cluster;
}

static node_set_t nodes_with_device(struct small_cluster *cluster)
{
	node_set_t nodes = 0;

	for (node_id_t node = 1; node <= CLUSTER_NODES; node++)
		node_set_put(&nodes, node, has_device(cluster, node));
	return nodes;
}

static void assert_fails(struct small_cluster *cluster, node_id_t node, struct control_request request,
			 const char *cause)
{
	const char *text = "";

	assert_int_not_equal(command(cluster, node, &request, &text), 0);
	assert_contains(text, cause);
}

static struct control_request sharing(bool is_shared)
{
	struct control_request set = {.type = CONTROL_SET, .name = MIRROR};

	settings_change_set(&set.settings, SETTING_ONE_WRITER, !is_shared);
	return set;
}

/* --- taking and giving up the role --- */

TEST(an_activation_stands_by)
{
	struct small_cluster *cluster = standing_by((struct cluster_shape){.nodes = 3});

	pass_ms(cluster, 60000);
	assert_int_equal(nodes_with_device(cluster), 0);
	assert_true(status_on(cluster, 2).is_standby && header_on_disk(cluster, 1, 2).is_standby);
	assert_int_equal(status_on(cluster, 2).state, MIRROR_GOOD);
	assert_int_equal(status_on(cluster, 2).writer_count, 0);
}

TEST(a_single_host_is_the_writer)
{
	struct small_cluster *cluster = standing_by((struct cluster_shape){.nodes = 1, .alone = true});

	assert_true(has_device(cluster, 1));
	writes(cluster, 1, 5);
}

TEST(the_role_moves_after_a_demotion)
{
	struct small_cluster *cluster = with_writer_1();
	uint64_t begun_ns = cluster_now_ns(cluster);

	writes(cluster, 1, 5);
	assert_int_equal(status_on(cluster, 3).writers[0], 1);
	assert_fails(cluster, 2, PROMOTE, "Only without Pacemaker, on node 1: unmount it");
	assert_true(header_on_disk(cluster, 0, 2).is_standby);
	succeeds(cluster, 1, DEMOTE);
	succeeds(cluster, 2, PROMOTE);
	assert_in_range(cluster_now_ns(cluster) - begun_ns, 0, CORE_NS_PER_S);
	assert_int_equal(nodes_with_device(cluster), node_bit(2));
	assert_int_equal(status_on(cluster, 3).writer_count, 1);
	assert_int_equal(status_on(cluster, 3).writers[0], 2);
}

TEST(commands_whose_result_holds_succeed)
{
	struct small_cluster *cluster = with_writer_1();

	succeeds(cluster, 1, PROMOTE);
	succeeds(cluster, 2, DEMOTE);
	assert_int_equal(nodes_with_device(cluster), node_bit(1));
}

TEST(an_open_device_keeps_the_role_even_when_it_is_closed_later)
{
	struct small_cluster *cluster = with_writer_1();

	mirror_is_open(cluster, 1, true);
	assert_fails(cluster, 1, DEMOTE, "is open");
	mirror_is_open(cluster, 1, false);
	pass_ms(cluster, 60000);
	assert_fails(cluster, 2, PROMOTE, "node 1 is the writer");
	assert_int_equal(nodes_with_device(cluster), node_bit(1));
	succeeds(cluster, 1, DEMOTE);
}

TEST(a_deactivation_gives_the_role_up)
{
	struct small_cluster *cluster = with_writer_1();

	deactivate(cluster, 1);
	succeeds(cluster, 2, PROMOTE);
	activate(cluster, 1);
	assert_int_equal(nodes_with_device(cluster), node_bit(2));
}

TEST(of_simultaneous_promotions_one_succeeds)
{
	struct small_cluster *cluster = standing_by((struct cluster_shape){.nodes = 3});
	unsigned successes = 0;

	for (node_id_t node = 1; node <= 3; node++)
		command_is_sent(cluster, node, &PROMOTE);
	for (node_id_t node = 1; node <= 3; node++)
		successes += command_ends(cluster, node, NULL) == 0;
	assert_int_equal(successes, 1);
	assert_int_equal(node_set_count(nodes_with_device(cluster)), 1);
}

/* Each side has read the headers before the other one claims, and no report arrives. */
TEST(the_disks_alone_exclude_a_second_writer)
{
	struct small_cluster *cluster = standing_by((struct cluster_shape){.nodes = 3,
									   .is_always_quorate = true});

	members_are(cluster, 1);
	pass_ms(cluster, 1000);
	headers_wait(cluster, 2);
	command_begins(cluster, 2, &PROMOTE);
	succeeds(cluster, 1, PROMOTE);
	headers_wait(cluster, NODE_NONE);
	headers_come(cluster);
	assert_int_not_equal(command_ends(cluster, 2, NULL), 0);
	assert_int_equal(nodes_with_device(cluster), node_bit(1));
}

/* --- faults --- */

TEST(an_unreachable_writer_keeps_the_role_until_it_is_dead)
{
	struct small_cluster *cluster = with_writer_1();

	node_kill_daemon(cluster, 1);
	assert_fails(cluster, 2, PROMOTE, "node 1 is the writer of data. It is unreachable");
	assert_int_equal(status_on(cluster, 2).writers[0], 1);
	node_is_dead(cluster, 1);
	succeeds(cluster, 2, PROMOTE);
	assert_true(has_device(cluster, 2));
}

static uint64_t reads_in_10_s(struct small_cluster *cluster)
{
	uint64_t before = work_of(cluster).effects[EFFECT_READ];

	pass_ms(cluster, 10000);
	return work_of(cluster).effects[EFFECT_READ] - before;
}

TEST(a_promotion_that_has_waited_long_reads_the_headers_at_most_once_a_second)
{
	struct small_cluster *cluster = standing_by((struct cluster_shape){.nodes = 3});
	uint64_t idle_reads;

	succeeds(cluster, 2, PROMOTE);
	node_kill_daemon(cluster, 2);
	pass_ms(cluster, 60000);
	idle_reads = reads_in_10_s(cluster);
	command_begins(cluster, 1, &PROMOTE);
	pass_ms(cluster, 10000);
	assert_in_range(reads_in_10_s(cluster), 1, idle_reads + 10);
	assert_false(command_is_answered(cluster, 1));
	node_is_dead(cluster, 2);
	assert_int_equal(command_ends(cluster, 1, NULL), 0);
}

TEST(an_unreachable_standby_does_not_delay_a_promotion)
{
	struct small_cluster *cluster = standing_by((struct cluster_shape){.nodes = 3});

	node_kill_daemon(cluster, 3);
	succeeds(cluster, 2, PROMOTE);
}

TEST(a_standby_takes_over_after_the_loss_of_the_writer_and_the_source)
{
	struct small_cluster *cluster = with_writer_1();

	writes(cluster, 1, 5);
	node_kill_daemon(cluster, 1);
	leg_fails(cluster, 0, NODE_NONE, true);
	pass_ms(cluster, 3000);
	node_is_dead(cluster, 1);
	succeeds(cluster, 2, PROMOTE);
	assert_int_equal(label_on_disk(cluster, 1).legs[0].state, LEG_OUT);
	writes(cluster, 2, 5);
}

TEST(restarted_daemons_keep_their_roles_and_a_reboot_ends_it)
{
	struct small_cluster *cluster = with_writer_1();

	for (node_id_t node = 1; node <= 2; node++) {
		node_kill_daemon(cluster, node);
		node_start(cluster, node, false);
		pass_ms(cluster, 10000);
		assert_int_equal(nodes_with_device(cluster), node_bit(1));
		assert_int_equal(status_on(cluster, node).is_standby, node != 1);
	}
	node_kill_daemon(cluster, 1);
	node_start(cluster, 1, true);
	activate(cluster, 1);
	assert_int_equal(nodes_with_device(cluster), 0);
	succeeds(cluster, 3, PROMOTE);
}

/* Node 2 has claimed beside the writer, and is killed before it reads the headers again. */
TEST(a_restarted_daemon_withdraws_an_unchecked_claim)
{
	struct small_cluster *cluster = standing_by((struct cluster_shape){.nodes = 3});

	command_is_sent(cluster, 2, &PROMOTE);
	while (header_on_disk(cluster, 1, 2).is_standby)
		assert_true(command_takes_step(cluster, 2));
	node_kill_daemon(cluster, 2);
	node_start(cluster, 2, false);
	pass_ms(cluster, 10000);
	assert_int_equal(nodes_with_device(cluster), 0);
	assert_true(header_on_disk(cluster, 1, 2).is_standby);
}

TEST(a_halted_writer_keeps_the_role)
{
	struct small_cluster *cluster = with_writer_1();

	leg_fails(cluster, 0, 1, true);
	leg_fails(cluster, 1, 1, true);
	leg_fails(cluster, 1, 2, true);
	pass_ms(cluster, 60000);
	assert_int_equal(role_of(cluster, 1), MEMBER_STOPPED);
	assert_fails(cluster, 3, PROMOTE, "node 1 is the writer");
	leg_fails(cluster, 0, 1, false);
	pass_ms(cluster, 60000);
	writes(cluster, 1, 5);
}

TEST(a_writer_that_was_declared_dead_does_not_resume)
{
	struct small_cluster *cluster = with_writer_1();

	node_kill_daemon(cluster, 1);
	node_is_dead(cluster, 1);
	succeeds(cluster, 2, PROMOTE);
	succeeds(cluster, 2, DEMOTE);
	node_start(cluster, 1, false);
	pass_ms(cluster, 60000);
	assert_true(last_plan_of(cluster, 1).suspended);
	assert_contains(status_on(cluster, 1).trouble.text, "another one may have been the writer since");
	assert_true(status_on(cluster, 1).stranded_ns > 0);
	deactivate(cluster, 1);
	activate(cluster, 1);
	succeeds(cluster, 1, PROMOTE);
}

/* Node 1 gets its disks back with the headers that it had read before the verdict, and begins a new incarnation. */
TEST(a_halted_writer_that_was_declared_dead_does_not_resume)
{
	struct small_cluster *cluster = with_writer_1();

	leg_fails(cluster, 0, 1, true);
	leg_fails(cluster, 1, 1, true);
	leg_fails(cluster, 1, 2, true);
	pass_ms(cluster, 60000);
	members_are(cluster, node_bit(2) | node_bit(3));
	node_is_dead(cluster, 1);
	succeeds(cluster, 3, PROMOTE);
	members_are(cluster, node_set_up_to(3));
	headers_wait(cluster, 1);
	leg_fails(cluster, 0, 1, false);
	pass_ms(cluster, 5000);
	headers_wait(cluster, NODE_NONE);
	headers_come(cluster);
	pass_ms(cluster, 60000);
	assert_false(status_on(cluster, 1).active);
	assert_contains(status_on(cluster, 1).trouble.text, "another one may have been the writer since");
	writes(cluster, 3, 5);
}

TEST(a_standby_that_was_declared_dead_resumes_and_can_be_promoted)
{
	struct small_cluster *cluster = with_writer_1();

	node_kill_daemon(cluster, 2);
	node_is_dead(cluster, 2);
	pass_ms(cluster, 10000);
	node_start(cluster, 2, false);
	pass_ms(cluster, 60000);
	assert_true(status_on(cluster, 2).active);
	succeeds(cluster, 1, DEMOTE);
	succeeds(cluster, 2, PROMOTE);
}

/* Node 2 cannot load the tables for its vote, so it suspends all its legs instead. */
TEST(a_standby_that_has_suspended_its_legs_resumes_as_a_standby)
{
	struct small_cluster *cluster = with_writer_1();

	only_stop_plans_work(cluster, 2);
	leg_fails(cluster, 1, NODE_NONE, true);
	pass_ms(cluster, 30000);
	assert_int_equal(label_on_disk(cluster, 0).legs[1].state, LEG_OUT);
	only_stop_plans_work(cluster, NODE_NONE);
	pass_ms(cluster, 30000);
	assert_int_equal(nodes_with_device(cluster), node_bit(1));
	succeeds(cluster, 1, DEMOTE);
	succeeds(cluster, 2, PROMOTE);
	writes(cluster, 2, 5);
}

TEST(a_lost_role_outlasts_the_change_to_the_shared_mode)
{
	struct small_cluster *cluster = with_writer_1();

	node_kill_daemon(cluster, 1);
	node_is_dead(cluster, 1);
	succeeds(cluster, 2, PROMOTE);
	node_start(cluster, 1, false);
	pass_ms(cluster, 10000);
	succeeds(cluster, 2, sharing(true));
	pass_ms(cluster, 60000);
	assert_true(last_plan_of(cluster, 1).suspended);
}

TEST(a_writer_without_disks_gives_the_role_up_by_deactivating)
{
	struct small_cluster *cluster = with_writer_1();

	leg_fails(cluster, 0, 1, true);
	leg_fails(cluster, 1, 1, true);
	pass_ms(cluster, 10000);
	deactivate(cluster, 1);
	assert_false(header_on_disk(cluster, 0, 1).is_standby);
	succeeds(cluster, 2, PROMOTE);
	leg_fails(cluster, 0, 1, false);
	leg_fails(cluster, 1, 1, false);
	pass_ms(cluster, 60000);
	assert_int_equal(nodes_with_device(cluster), node_bit(2));
}

TEST(an_interrupted_promotion_does_not_complete_later)
{
	struct small_cluster *cluster = with_writer_1();

	node_kill_daemon(cluster, 1);
	command_begins(cluster, 2, &PROMOTE);
	command_is_interrupted(cluster, 2);
	node_is_dead(cluster, 1);
	pass_ms(cluster, 60000);
	assert_false(has_device(cluster, 2));
	succeeds(cluster, 3, PROMOTE);
}

TEST(a_promotion_continues_when_another_command_ends)
{
	struct small_cluster *cluster = with_writer_1();
	struct event other = {.type = EVENT_COMMAND_ENDED, .token = 1000};
	struct effects effects;

	node_kill_daemon(cluster, 1);
	command_begins(cluster, 2, &PROMOTE);
	other.now_ns = cluster_now_ns(cluster);
	core_step(core_of(cluster, 2), &other, &effects);
	assert_int_equal(effects.count, 0);
	node_is_dead(cluster, 1);
	assert_int_equal(command_ends(cluster, 2, NULL), 0);
	assert_true(has_device(cluster, 2));
}

/* The restarted daemon cannot confirm that the device exists until its first table change has ended. */
TEST(a_repeated_promotion_that_times_out_leaves_the_writer_its_device)
{
	struct small_cluster *cluster = with_writer_1();

	node_kill_daemon(cluster, 1);
	tables_wait(cluster, true);
	node_start(cluster, 1, false);
	pass_ms(cluster, 1000);
	assert_fails(cluster, 1, PROMOTE, "in time");
	tables_wait(cluster, false);
	pass_ms(cluster, 10000);
	assert_int_equal(nodes_with_device(cluster), node_bit(1));
	writes(cluster, 1, 5);
}

TEST(a_restarted_standby_never_reports_itself_as_the_writer)
{
	struct small_cluster *cluster = with_writer_1();

	node_kill_daemon(cluster, 2);
	searches_wait(cluster, true);
	node_start(cluster, 2, false);
	pass_ms(cluster, 100);
	assert_true(status_on(cluster, 2).is_standby);
}

TEST(a_refused_deactivation_leaves_the_device_alone)
{
	struct small_cluster *cluster = with_writer_1();
	uint64_t helpers = work_of(cluster).effects[EFFECT_TABLES];

	mirror_is_open(cluster, 1, true);
	assert_int_equal(command(cluster, 1, &DEACTIVATION, NULL), -EBUSY);
	pass_ms(cluster, 60000);
	assert_int_equal(work_of(cluster).effects[EFFECT_TABLES], helpers + 1);
}

static struct device_damage name_is_taken(const struct table_plan *plan)
{
	return (struct device_damage){.kind = plan->standby ? DAMAGE_NONE : DAMAGE_DISPLACED,
				      .device = MIRROR};
}

TEST(a_promotion_fails_if_another_device_has_the_name)
{
	struct small_cluster *cluster = standing_by((struct cluster_shape){.nodes = 3});
	const struct event result = {.type = EVENT_TABLES, .token = UINT64_C(1) << 32};

	helper_gets_stuck(cluster);
	command_begins(cluster, 1, &PROMOTE);
	core_inspect_devices(core_of(cluster, 1), &result, name_is_taken);
	stuck_helper_ends(cluster, 1, 0);
	assert_int_equal(command_ends(cluster, 1, NULL), -EEXIST);
	succeeds(cluster, 2, PROMOTE);
}

TEST(a_promotion_with_a_late_helper_fails_only_once_the_device_is_gone)
{
	for (unsigned is_open = 0; is_open < 2; is_open++) {
		struct small_cluster *cluster = standing_by((struct cluster_shape){.nodes = 3});

		tables_wait(cluster, true);
		command_begins(cluster, 2, &PROMOTE);
		pass_ms(cluster, 40000);
		assert_false(command_is_answered(cluster, 2));
		mirror_is_open(cluster, 2, is_open);
		tables_wait(cluster, false);
		assert_int_equal(command_ends(cluster, 2, NULL), is_open ? 0 : -EBUSY);
		assert_int_equal(has_device(cluster, 2), is_open);
		cluster_free(cluster);
	}
}

TEST(a_promotion_succeeds_on_a_very_slow_disk)
{
	struct small_cluster *cluster = standing_by((struct cluster_shape){.nodes = 3});

	leg_takes_ms(cluster, 0, NODE_NONE, 8000);
	pass_ms(cluster, 60000);
	command_begins(cluster, 2, &PROMOTE);
	pass_ms(cluster, 120000);
	assert_int_equal(command_ends(cluster, 2, NULL), 0);
}

TEST(a_rollback_does_not_hide_a_writer_without_a_daemon)
{
	struct small_cluster *cluster = standing_by((struct cluster_shape){.nodes = 3});
	size_t size = superblock_header_offset(CLUSTER_NODES + 1);
	uint8_t *snapshot = memcpy(test_malloc(size), metadata_on_disk(cluster, 0), size);

	succeeds(cluster, 1, PROMOTE);
	pass_ms(cluster, 10000);
	node_kill_daemon(cluster, 1);
	memcpy(metadata_on_disk(cluster, 0), snapshot, size);
	test_free(snapshot);
	assert_int_not_equal(command(cluster, 2, &PROMOTE, NULL), 0);
	assert_false(has_device(cluster, 2));
}

TEST(an_unreadable_header_counts_as_a_writer)
{
	struct small_cluster *cluster = standing_by((struct cluster_shape){.nodes = 3});

	node_kill_daemon(cluster, 3);
	for (unsigned leg = 0; leg < LEGS_MIN; leg++)
		memset(metadata_on_disk(cluster, leg) + superblock_header_offset(3), 0xff, SECTOR_BYTES);
	assert_fails(cluster, 2, PROMOTE, "node 3");
}

/* --- changing the mode --- */

TEST(the_shared_mode_ends_once_only_one_node_has_the_device)
{
	struct small_cluster *cluster = cluster_active_on(3);

	mirror_is_open(cluster, 2, true);
	succeeds(cluster, 1, DEMOTE);
	assert_fails(cluster, 2, sharing(false), "such as nodes 2 and 3");
	succeeds(cluster, 3, DEMOTE);
	pass_ms(cluster, 10000);
	succeeds(cluster, 1, sharing(false));
	assert_int_equal(nodes_with_device(cluster), node_bit(2));
	assert_fails(cluster, 1, PROMOTE, "node 2 is the writer");
	writes(cluster, 2, 5);
}

TEST(the_shared_mode_stays_beside_an_unreachable_node)
{
	struct small_cluster *cluster = cluster_active_on(2);

	succeeds(cluster, 2, DEMOTE);
	node_kill_daemon(cluster, 2);
	assert_fails(cluster, 1, sharing(false), "unreachable");
	assert_int_equal(label_on_disk(cluster, 0).upkeep.settings.values[SETTING_ONE_WRITER], 0);
}

TEST(an_activation_during_the_change_of_the_mode_stands_by)
{
	const struct control_request set = sharing(false), activation = command_for(CONTROL_ACTIVATE, MIRROR);

	for (unsigned steps = 0; steps < 60; steps++) {
		struct small_cluster *cluster = cluster_active_on(1);
		bool is_changed;

		command_is_sent(cluster, 2, &activation);
		for (unsigned step = 0; step < steps; step++)
			(void)command_takes_step(cluster, 2);
		is_changed = command(cluster, 1, &set, NULL) == 0;
		pass_ms(cluster, 10000);
		assert_int_equal(label_on_disk(cluster, 0).upkeep.settings.values[SETTING_ONE_WRITER],
				 is_changed);
		assert_int_equal(has_device(cluster, 2), !is_changed);
		cluster_free(cluster);
	}
}

TEST(no_second_writer_arises_if_the_leader_dies_while_it_ends_the_shared_mode)
{
	const struct control_request set = sharing(false);
	unsigned completions = 0;
	bool is_running = true;

	for (unsigned steps = 0; is_running; steps++) {
		struct small_cluster *cluster = cluster_active_on(3);

		succeeds(cluster, 2, DEMOTE);
		succeeds(cluster, 3, DEMOTE);
		command_is_sent(cluster, 1, &set);
		for (unsigned step = 0; step < steps && is_running; step++)
			is_running = command_takes_step(cluster, 1);
		writes_of_node_wait(cluster, 2); /* the next leader */
		node_kill_daemon(cluster, 1);
		command_begins(cluster, 3, &PROMOTE);
		writes_wait(cluster, false);
		node_start(cluster, 1, false);
		pass_ms(cluster, 20000);
		if (label_on_disk(cluster, 0).upkeep.settings.values[SETTING_ONE_WRITER] != 0) {
			assert_int_equal(nodes_with_device(cluster), node_bit(1));
			completions++;
		}
		cluster_free(cluster);
	}
	assert_true(completions > 1);
}

TEST(claims_are_checked_while_a_ballot_outlasts_the_command_that_ends_the_shared_mode)
{
	const struct control_request set = sharing(false);
	struct small_cluster *cluster = cluster_active_on(3);

	succeeds(cluster, 2, DEMOTE);
	succeeds(cluster, 3, DEMOTE);
	pass_ms(cluster, 10000);
	labels_wait(cluster, 1);
	command_begins(cluster, 3, &set);
	node_hangs(cluster, 1);
	assert_int_equal(command_ends(cluster, 3, NULL), -EAGAIN);
	assert_fails(cluster, 2, PROMOTE, "node 1 is the writer");
}

TEST(all_nodes_get_the_device_when_the_mirror_becomes_shared)
{
	struct small_cluster *cluster = with_writer_1();

	succeeds(cluster, 2, sharing(true));
	pass_ms(cluster, 1000);
	assert_int_equal(nodes_with_device(cluster), node_set_up_to(3));
	writes(cluster, 3, 5);
}
