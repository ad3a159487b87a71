/* SPDX-License-Identifier: GPL-2.0-or-later */
/* `activate --degraded` never lets two nodes continue with different disks, and waits only for nodes that could. */
#include <errno.h>
#include <string.h>

#include "protocol/cluster/frame.h"
#include "tests/scenarios/disk_incidents.h"
#include "tests/unit/runner.h"

static const struct control_request degraded = {.type = CONTROL_ACTIVATE,
						.name = MIRROR,
						.degraded = true,
						.force = true};

/* Node 1 sees only leg 0, and the other nodes see only leg 1. */
static struct small_cluster *divided_cluster(void)
{
	struct small_cluster *cluster = cluster_new(true);

	leg_fails(cluster, 1, 1, true);
	leg_fails(cluster, 0, 2, true);
	leg_fails(cluster, 0, 3, true);
	return cluster;
}

static struct small_cluster *cluster_with_node_1_on_leg_0(void)
{
	struct small_cluster *cluster = divided_cluster();

	assert_int_equal(command(cluster, 1, &degraded, NULL), 0);
	writes(cluster, 1, 5);
	return cluster;
}

static void assert_leg_1_unused(struct small_cluster *cluster)
{
	assert_int_equal(table_of(cluster, 2), 0);
	assert_int_equal(label_on_disk(cluster, 1).legs[0].state, LEG_GOOD);
}

static void assert_status_contains(struct small_cluster *cluster, node_id_t node, const char *words)
{
	struct core_status *status = status_of(cluster, node);

	assert_int_equal(status->mirror_count, 1);
	if (strstr(status->mirrors[0].trouble.text, words) == NULL &&
	    strstr(status->mirrors[0].trouble.help, words) == NULL)
		fail_msg("\"%s\" lacks \"%s\"", status->mirrors[0].trouble.text, words);
	core_status_free(status);
}

static struct small_cluster *cluster_with_node_2_waiting(void)
{
	struct small_cluster *cluster = cluster_with_node_1_on_leg_0();

	node_kill_daemon(cluster, 1);
	command_begins(cluster, 2, &degraded);
	pass_ms(cluster, 60000);
	assert_leg_1_unused(cluster);
	assert_status_contains(cluster, 2, "on node 1: systemctl start mirrorlogd");
	assert_status_contains(cluster, 2, "mirrorlogctl confirm-dead 1");
	return cluster;
}

TEST(waits_for_a_dead_daemon_and_is_refused_when_it_returns)
{
	struct small_cluster *cluster = cluster_with_node_2_waiting();

	node_start(cluster, 1, false);
	pass_ms(cluster, 20000);
	assert_leg_1_unused(cluster);
	assert_int_equal(command(cluster, 2, &degraded, NULL), -EBUSY);
	writes(cluster, 1, 6);
}

TEST(proceeds_when_the_node_is_fenced)
{
	struct small_cluster *cluster = cluster_with_node_2_waiting();

	node_is_dead(cluster, 1);
	pass_ms(cluster, 2000);
	writes(cluster, 2, 6);
}

TEST(proceeds_after_confirm_dead)
{
	const struct control_request confirm = {.type = CONTROL_CONFIRM_DEAD, .node = 1};
	struct small_cluster *cluster = cluster_with_node_2_waiting();

	assert_int_equal(command(cluster, 2, &confirm, NULL), 0);
	pass_ms(cluster, 2000);
	writes(cluster, 2, 6);
}

TEST(waits_for_a_partitioned_node)
{
	struct small_cluster *cluster = cluster_with_node_1_on_leg_0();

	members_are(cluster, 6);
	command_begins(cluster, 2, &degraded);
	pass_ms(cluster, 60000);
	assert_leg_1_unused(cluster);
}

TEST(does_not_wait_for_a_stopped_daemon_without_mirrors)
{
	struct small_cluster *cluster = cluster_new(true);

	activate(cluster, 1);
	deactivate(cluster, 1);
	node_kill_daemon(cluster, 1);
	leg_fails(cluster, 0, NODE_NONE, true);
	assert_int_equal(command(cluster, 2, &degraded, NULL), 0);
	writes(cluster, 2, 6);
}

/* Node 2 finds node 1 idle, but its activation is cancelled. Node 1 then returns and activates. */
TEST(probes_again_after_the_node_has_rejoined)
{
	const struct control_request end = {.type = CONTROL_DEACTIVATE, .name = MIRROR};
	struct small_cluster *cluster = divided_cluster();

	node_kill_daemon(cluster, 1);
	headers_wait(cluster, 2);
	command_begins(cluster, 2, &degraded);
	pass_ms(cluster, 1000);
	assert_int_equal(command(cluster, 2, &end, NULL), 0);
	headers_wait(cluster, NODE_NONE);
	node_start(cluster, 1, false);
	assert_int_equal(command(cluster, 1, &degraded, NULL), 0);
	node_kill_daemon(cluster, 1);
	command_begins(cluster, 2, &degraded);
	pass_ms(cluster, 60000);
	assert_leg_1_unused(cluster);
}

TEST(waits_while_a_restarted_daemon_loads_the_mirror)
{
	struct small_cluster *cluster = cluster_with_node_2_waiting();

	headers_wait(cluster, 1);
	node_start(cluster, 1, false);
	pass_ms(cluster, 1000);
	assert_non_null(strstr(last_answer_of(cluster, 2), "OUTDATED"));
	command_begins(cluster, 2, &degraded);
	pass_ms(cluster, 60000);
	assert_leg_1_unused(cluster);
	assert_status_contains(cluster, 2, "on node 1: mirrorlogctl status");
}

TEST(waits_while_a_restarted_daemon_cannot_find_its_disk)
{
	struct small_cluster *cluster = cluster_with_node_2_waiting();

	leg_fails(cluster, 0, 1, true);
	node_start(cluster, 1, false);
	pass_ms(cluster, 60000);
	assert_leg_1_unused(cluster);
	leg_fails(cluster, 0, 1, false);
	pass_ms(cluster, 60000);
	assert_leg_1_unused(cluster);
	writes(cluster, 1, 6);
}

/* Nodes 1 and 2 see one disk each and wait for node 3. Its fencing lets both accept their commands at the same time. */
static struct small_cluster *cluster_with_opposite_commands(void)
{
	const struct cluster_shape shape = {.nodes = 5,
					    .mirrors = 1,
					    .regions = CLUSTER_REGIONS,
					    .clean = true};
	struct small_cluster *cluster = cluster_new_of(&shape);

	activate(cluster, 3);
	node_kill_daemon(cluster, 3);
	leg_fails(cluster, 1, 1, true);
	leg_fails(cluster, 0, 2, true);
	command_begins(cluster, 1, &degraded);
	command_begins(cluster, 2, &degraded);
	pass_ms(cluster, 20000);
	assert_status_contains(cluster, 1, "confirm-dead 3");
	assert_status_contains(cluster, 2, "confirm-dead 3");
	return cluster;
}

TEST(one_of_two_simultaneous_commands_wins)
{
	struct small_cluster *cluster = cluster_with_opposite_commands();

	node_is_dead(cluster, 3);
	pass_ms(cluster, 60000);
	writes(cluster, 1, 5);
	assert_leg_1_unused(cluster);
	assert_status_contains(cluster, 2, "a disk that other nodes use");
}

/* Node 2 has accepted its command, and has not yet heard which disk node 1 gives up when that node is partitioned. */
TEST(an_accepted_command_waits_for_a_rival_that_leaves)
{
	struct small_cluster *cluster = cluster_with_opposite_commands();

	searches_wait(cluster, true);
	node_is_dead(cluster, 3);
	members_are(cluster, 0x1a);
	searches_wait(cluster, false);
	pass_ms(cluster, 60000);
	assert_leg_1_unused(cluster);
	assert_status_contains(cluster, 2, "confirm-dead 1");
}

/* The daemon joins the group while device-mapper is still listing the mirrors. */
TEST(reports_loading_until_the_devices_are_listed)
{
	const struct core_config config = {.node = 1, .machine = 1, .boot = 1, .seed = 1};
	const struct event view = {.type = EVENT_VIEW, .view = {.members = &config.node, .count = 1}};
	struct core *core = core_new(&config);
	const struct effect *last;
	struct frame_reader reader;
	struct effects effects;
	struct record record;
	bool loading = false;

	core_step(core, &view, &effects);
	last = &effects.items[effects.count - 1];
	assert_int_equal(last->type, EFFECT_SEND);
	assert_int_equal(frame_open(&reader, last->send.bytes, last->send.size), 0);
	while (frame_next(&reader, &record) == 1) {
		loading |= record.type == RECORD_STANDING && record.standing.loading;
		record_fini(&record);
	}
	assert_true(loading);
	core_free(core);
}

/* When the command was given, leg 1 had all data. */
TEST(is_refused_if_the_disk_got_newer_data_while_it_waited)
{
	struct small_cluster *cluster = cluster_new(true);
	const struct superblock label = label_on_disk(cluster, 0);

	activate(cluster, 1);
	leg_fails(cluster, 0, 2, true);
	command_begins(cluster, 2, &degraded);
	pass_ms(cluster, 1000);
	leg_changes(cluster, 1, LEG_OUT, &label.legs[1].disk);
	writes(cluster, 1, 5);
	deactivate(cluster, 1);
	pass_ms(cluster, 20000);
	assert_leg_1_unused(cluster);
	assert_non_null(strstr(last_answer_of(cluster, 2), "Leg 1 was being failed"));
}

/* Node 2 cannot know what node 1 has done during the partition. */
TEST(is_refused_if_quorum_was_lost_while_it_waited)
{
	struct small_cluster *cluster = cluster_with_node_1_on_leg_0();

	members_are(cluster, 6);
	command_begins(cluster, 2, &degraded);
	pass_ms(cluster, 1000);
	members_are(cluster, 5);
	pass_ms(cluster, 5000);
	deactivate(cluster, 1);
	members_are(cluster, 7);
	pass_ms(cluster, 20000);
	assert_leg_1_unused(cluster);
	assert_non_null(strstr(last_answer_of(cluster, 2), "quorum was lost"));
}

TEST(is_refused_if_quorum_was_lost_before_its_ballot)
{
	struct small_cluster *cluster = cluster_new(true);

	leg_fails(cluster, 0, 2, true);
	writes_of_node_wait(cluster, 2);
	command_begins(cluster, 2, &degraded);
	members_are(cluster, 5);
	pass_ms(cluster, 5000);
	writes_wait(cluster, false);
	members_are(cluster, 7);
	pass_ms(cluster, 20000);
	assert_int_equal(label_on_disk(cluster, 1).legs[0].state, LEG_GOOD);
	assert_non_null(strstr(last_answer_of(cluster, 2), "quorum was lost"));
}

TEST(nodes_whose_commands_were_interrupted_do_not_wait_for_each_other)
{
	const struct control_request activation = {.type = CONTROL_ACTIVATE, .name = MIRROR};
	struct small_cluster *cluster = cluster_new(true);

	leg_fails(cluster, 0, NODE_NONE, true);
	flushes_wait(cluster, true);
	for (node_id_t node = 1; node <= 3; node++) {
		command_begins(cluster, node, &degraded);
		pass_ms(cluster, 15000);
		assert_int_equal(generation_node(label_on_disk(cluster, 1).generation), node);
		node_kill_daemon(cluster, node);
		if (node < 3)
			node_start(cluster, node, true);
	}
	leg_fails(cluster, 0, NODE_NONE, false);
	disk_changes(cluster, 0, NODE_NONE, (struct disk_change){.refuses_writes = true});
	flushes_wait(cluster, false);
	flushes_end(cluster);
	command_begins(cluster, 1, &activation);
	command_begins(cluster, 2, &activation);
	pass_ms(cluster, 10000); /* both wait for node 3, and request to fail leg 0 */
	node_start(cluster, 3, true);
	pass_ms(cluster, 30000);
	writes(cluster, 1, 5);
	writes(cluster, 2, 6);
}

/* With two nodes, both sides of a partition keep quorum until one is fenced. Node 1 may give up leg 1 meanwhile. */
static void absent_node_activates(bool reboots)
{
	struct small_cluster *cluster = cluster_new(true);
	struct slot_header header;

	activate(cluster, 1);
	header = header_on_disk(cluster, 1, 1);
	leg_fails(cluster, 0, 2, true);
	node_kill_daemon(cluster, 1);
	command_begins(cluster, 2, &degraded);
	pass_ms(cluster, 5000);
	header.life++;
	slot_header_encode(&header, 1, metadata_on_disk(cluster, 1) + superblock_header_offset(1));
	if (reboots)
		node_start(cluster, 1, true);
	else
		node_is_dead(cluster, 1);
	pass_ms(cluster, 20000);
	assert_leg_1_unused(cluster);
	assert_non_null(strstr(last_answer_of(cluster, 2), "a node outside the group"));
	assert_int_equal(command(cluster, 2, &degraded, NULL), 0);
	cluster_free(cluster);
}

TEST(is_refused_if_an_absent_node_has_activated_while_it_waited)
{
	absent_node_activates(false);
	absent_node_activates(true);
}

/* Node 1 has lost both disks, and keeps trying them while it is alone. */
TEST(is_not_refused_for_a_node_without_disks)
{
	struct small_cluster *cluster = cluster_new(true);

	activate(cluster, 1);
	activate(cluster, 3);
	node_kill_daemon(cluster, 3);
	leg_fails(cluster, 0, NODE_NONE, true);
	leg_fails(cluster, 1, 1, true);
	pass_ms(cluster, 20000);
	command_begins(cluster, 2, &degraded);
	pass_ms(cluster, 60000);
	assert_false(command_is_answered(cluster, 2));
	node_is_dead(cluster, 3);
	assert_int_equal(command_ends(cluster, 2, NULL), 0);
}

enum header_case { HEADER_DIFFERS, HEADER_IS_UNREADABLE, NODE_HAS_ACTIVATED };

/* Leg 2 is missing. Node 1 reads the header of the unreachable node 3 from leg 0, and then from leg 1. */
static void slots_are_read_from_another_disk(enum header_case which)
{
	struct small_cluster *cluster = cluster_new_of(&(struct cluster_shape){.nodes = 3,
									       .mirrors = 1,
									       .legs = 3,
									       .regions = CLUSTER_REGIONS,
									       .clean = true});
	struct slot_header header;
	const char *text;

	activate(cluster, 3);
	node_kill_daemon(cluster, 3);
	header = header_on_disk(cluster, 1, 3);
	header.life++;
	if (which == HEADER_IS_UNREADABLE)
		block_becomes_unreadable(cluster, 1, superblock_header_offset(3));
	else
		slot_header_encode(&header, 3, metadata_on_disk(cluster, 1) + superblock_header_offset(3));
	leg_fails(cluster, 2, NODE_NONE, true);
	command_begins(cluster, 1, &degraded);
	pass_ms(cluster, 5000);
	assert_false(command_is_answered(cluster, 1));
	leg_fails(cluster, 0, NODE_NONE, true);
	if (which == NODE_HAS_ACTIVATED)
		twin_writes_heartbeat(cluster, 1, 3);
	pass_ms(cluster, 15000);
	node_start(cluster, 3, true);
	if (command_ends(cluster, 1, &text) != 0)
		assert_contains(text, "a node outside the group");
	assert_int_equal(superblock_in_sync((struct superblock[]){label_on_disk(cluster, 1)}),
			 which == NODE_HAS_ACTIVATED ? 7 : 2);
	cluster_free(cluster);
}

TEST(is_not_refused_for_a_header_that_differs_between_the_disks)
{
	slots_are_read_from_another_disk(HEADER_DIFFERS);
}

TEST(is_not_refused_for_a_header_that_is_unreadable_on_one_disk)
{
	slots_are_read_from_another_disk(HEADER_IS_UNREADABLE);
}

TEST(is_refused_if_another_disk_shows_an_activation_and_new_heartbeats)
{
	slots_are_read_from_another_disk(NODE_HAS_ACTIVATED);
}
