/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Which superblock takes precedence: split brain, late writes, stale reads and wrong clocks. */
#include "protocol/disk/superblock_v1.h"
#include "tests/scenarios/old_releases.h"
#include "tests/scenarios/shared_steps.h"

/* Each disk was written without the other one: after that nobody but an administrator can choose. */
TEST(labels_that_call_each_other_out_are_refused)
{
	struct small_cluster *cluster = cluster_of_format_1(true);

	for (unsigned leg = 0; leg < LEGS_MIN; leg++) {
		struct superblock label = label_on_disk(cluster, leg);
		uint8_t *disk = data_on_disk(cluster, leg, 0) - label.data_offset_bytes;

		label.legs[1 - leg].state = LEG_OUT;
		label.source = leg;
		superblock_encode(&label, disk + (size_t)superblock_block(label.generation) * BLOCK_BYTES);
	}
	assert_string_equal(
	    refusal(cluster, 1),
	    "split brain: /dev/sda and /dev/sdb were modified independently, and each lacks the other's "
	    "writes. Next, to continue with DISK, and to accept the loss of the writes that only the other "
	    "has: mirrorlogctl keep data DISK");
}

static enum leg_state state_as_known_to(struct small_cluster *cluster, node_id_t node, unsigned leg)
{
	struct core_status *status = status_of(cluster, node);
	enum leg_state state;

	assert_int_equal(status->mirror_count, 1);
	state = status->mirrors[0].legs[leg].state;
	core_status_free(status);
	return state;
}

/* Node 3 has read that leg 1 is out, and then waits for quorum; meanwhile the leg returns. */
TEST(a_node_that_begins_with_an_old_label_is_known_on_both_disks)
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
	members_are(cluster, 7);
	pass_ms(cluster, 5000);
	writes(cluster, 3, 9);
	assert_int_equal(header_on_disk(cluster, 1, 3).state, SLOT_IN_USE);
	assert_true(marked_on_disk(cluster, 1, 3, 9));
	assert_int_equal(label_on_disk(cluster, 0).legs[1].state, LEG_GOOD);
}

/* Node 1 cannot reach leg 0, so the label that calls it out is on leg 1 alone. Nobody tells node 2, which has read both labels
 * before. */
TEST(a_node_that_begins_in_another_part_of_the_cluster_knows_which_leg_is_out)
{
	const struct control_request begin = {.type = CONTROL_ACTIVATE, .name = MIRROR};
	struct small_cluster *cluster = cluster_new(true);
	struct work before;

	activate(cluster, 1);
	members_are(cluster, 1 | 4);
	command_begins(cluster, 2, &begin); /* and waits for quorum */
	leg_fails(cluster, 0, 1, true);
	(void)ask(cluster, 1, ULOG_FLUSH, 5);
	pass_ms(cluster, 1000);
	assert_true(answer_of(cluster, 1).given);
	assert_int_equal(label_on_disk(cluster, 0).legs[0].state, LEG_GOOD);
	before = work_of(cluster);
	node_kill_daemon(cluster, 1);
	members_are(cluster, 2 | 4);
	pass_ms(cluster, 6000);
	assert_int_equal(state_as_known_to(cluster, 2, 0), LEG_OUT);
	/* No devices of an older label stood before. */
	assert_int_equal(work_of(cluster).effects[EFFECT_TABLES] - before.effects[EFFECT_TABLES], 1);
}

/* The same with slow label reads: node 2 must wait for them, and not create its devices from the label that it read earlier. */
TEST(activation_waits_until_the_labels_are_read_again)
{
	const struct control_request begin = {.type = CONTROL_ACTIVATE, .name = MIRROR};
	struct small_cluster *cluster = cluster_new(true);

	activate(cluster, 1);
	members_are(cluster, 1 | 4);
	command_begins(cluster, 2, &begin); /* and waits for quorum */
	leg_fails(cluster, 0, 1, true);
	(void)ask(cluster, 1, ULOG_FLUSH, 5);
	pass_ms(cluster, 1000);
	assert_true(answer_of(cluster, 1).given);
	*data_on_disk(cluster, 1, 5) = 0xcd;
	labels_wait(cluster, 2);
	node_kill_daemon(cluster, 1);
	members_are(cluster, 2 | 4);
	pass_ms(cluster, 5500);
	assert_int_equal(table_of(cluster, 2), 0);
	labels_wait(cluster, NODE_NONE);
	labels_come(cluster);
	pass_ms(cluster, 1000);
	assert_int_equal(*data_read_by(cluster, 2, 5), 0xcd);
}

/* Leg 1 was out. Node 2 sees no other disk, and was told to go on with it, which was a mistake: it has old data. So node 1 goes on
 * with leg 0. When node 2 boots it activates the mirror again. */
TEST(the_disk_that_was_used_last_counts)
{
	const struct control_request begin = {.type = CONTROL_ACTIVATE, .name = MIRROR};
	const struct control_request degraded = {.type = CONTROL_ACTIVATE,
						 .name = MIRROR,
						 .degraded = true,
						 .force = true};
	struct small_cluster *cluster = cluster_new(true);
	const char *text;
	luid_t former;

	activate(cluster, 1);
	leg_fails(cluster, 1, NODE_NONE, true);
	(void)ask(cluster, 1, ULOG_FLUSH, 5);
	pass_ms(cluster, 1000);
	node_kill_daemon(cluster, 1);
	node_start(cluster, 1, true);
	leg_fails(cluster, 1, 2, false);
	leg_fails(cluster, 0, 2, true);
	assert_int_equal(command(cluster, 2, &degraded, NULL), 0);
	deactivate(cluster, 2);
	pass_ms(cluster, 10000);
	assert_int_equal(command(cluster, 1, &degraded, NULL), 0);
	writes(cluster, 1, 5);
	former = table_of(cluster, 2);
	assert_int_not_equal(command(cluster, 2, &begin, &text), 0);
	assert_non_null(strstr(text, "split brain: node 1 uses another disk"));
	assert_int_equal(table_of(cluster, 2), former);
	writes(cluster, 1, 6);
}

/* Exchanges the superblocks in the blocks of that node for those in `blocks`. */
static void exchange(struct small_cluster *cluster, node_id_t node,
		     uint8_t blocks[LEGS_MIN][HEARTBEAT_NODE_BYTES])
{
	for (unsigned leg = 0; leg < LEGS_MIN; leg++) {
		uint8_t *own = metadata_on_disk(cluster, leg) + (node - 1) * HEARTBEAT_NODE_BYTES;

		for (size_t at = 0; at < HEARTBEAT_NODE_BYTES; at += BLOCK_BYTES) {
			uint8_t written[ACCEPT_OFFSET];

			memcpy(written, own + at, ACCEPT_OFFSET);
			memcpy(own + at, blocks[leg] + at, ACCEPT_OFFSET);
			memcpy(blocks[leg] + at, written, ACCEPT_OFFSET);
		}
	}
}

/* Node 2 has decided that leg 1 returns, but its write of that decision is slow. Meanwhile node 1 leads, and does not see the leg. */
TEST(a_late_decision_is_the_one_that_the_next_leader_adopts)
{
	const struct control_request begin = {.type = CONTROL_ACTIVATE, .name = MIRROR};
	struct small_cluster *cluster = cluster_new(true);
	const struct superblock label = label_on_disk(cluster, 0);
	const struct control_request out = leg_command(1, LEG_OUT, &label.legs[1].disk),
				     back = leg_command(1, LEG_BUILDING, &label.legs[1].disk);
	uint8_t blocks[LEGS_MIN][HEARTBEAT_NODE_BYTES];
	uint64_t late;

	clock_is_ahead(cluster, 2, 3600);
	activate(cluster, 2);
	assert_int_equal(command(cluster, 2, &out, NULL), 0);
	pass_ms(cluster, 1000);
	tables_wait(cluster, true);
	command_begins(cluster, 2, &back);
	pass_ms(cluster, 100);
	for (unsigned leg = 0; leg < LEGS_MIN; leg++)
		memcpy(blocks[leg], metadata_on_disk(cluster, leg) + HEARTBEAT_NODE_BYTES,
		       HEARTBEAT_NODE_BYTES);
	writes_wait_from_decision(cluster, 2);
	tables_wait(cluster, false);
	pass_ms(cluster, 300);
	late = label_on_disk(cluster, 0).generation;
	assert_int_equal(label_on_disk(cluster, 0).legs[1].state, LEG_BUILDING);
	exchange(cluster, 2, blocks);
	assert_true(label_on_disk(cluster, 0).proposal.wanted);
	leg_fails(cluster, 1, 1, true);
	members_are(cluster, 5); /* node 2 cannot answer a challenge while its write hangs */
	command_begins(cluster, 1, &begin);
	pass_ms(cluster, 5000);
	members_are(cluster, 7);
	for (unsigned ms = 0; ms < 11000 && label_on_disk(cluster, 0).generation < late; ms += 10)
		pass_ms(cluster, 10);
	assert_true(label_on_disk(cluster, 0).generation >= late);
	assert_int_equal(label_on_disk(cluster, 0).legs[1].state, LEG_BUILDING);
	exchange(cluster, 2, blocks);
	writes_wait(cluster, false);
	pass_ms(cluster, 20000);
	writes(cluster, 1, 5);
	*data_on_disk(cluster, 0, 5) = 0xcd;
	(void)ask(cluster, 1, ULOG_CLEAR_REGION, 5);
	assert_int_equal(label_on_disk(cluster, 0).legs[1].state, LEG_OUT);
	leg_fails(cluster, 1, 1, false);
	leg_changes(cluster, 1, LEG_BUILDING, &label.legs[1].disk);
	pass_ms(cluster, 5000);
	assert_int_equal(label_on_disk(cluster, 0).legs[1].state, LEG_GOOD);
	assert_int_equal(*data_on_disk(cluster, 1, 5), 0xcd);
}

static void begin_new_epoch(struct small_cluster *cluster, node_id_t node)
{
	struct control_request set = {.type = CONTROL_SET, .name = MIRROR};

	settings_change_set(&set.settings, SETTING_SPARE_AFTER, 3600);
	command_begins(cluster, node, &set);
}

/* Node 2 leads, and hears that its proposal could not be written. Yet it is there. */
TEST(a_superblock_that_has_landed_in_spite_of_an_error_is_outranked)
{
	struct small_cluster *cluster = cluster_new(true);

	activate(cluster, 2);
	activate(cluster, 3);
	pass_ms(cluster, 1000);
	writes_wait_from_superblock(cluster, 2);
	begin_new_epoch(cluster, 2);
	leg_fails(cluster, 0, 2, true);
	leg_fails(cluster, 1, 3, true);
	writes_end_in_errors(cluster);
	pass_ms(cluster, 1000);
	leg_fails(cluster, 0, 2, false);
	leg_fails(cluster, 1, 3, false);
	pass_ms(cluster, 60000);
	writes(cluster, 2, 5);
	writes(cluster, 3, 6);
}

/* Node 1 leads, and its daemon is killed after leg 0 has the label that says that leg 1 is good. Later the power fails, and leg 0 is
 * lost. */
TEST(a_good_leg_says_so_though_the_leader_was_killed)
{
	const struct control_request degraded = {.type = CONTROL_ACTIVATE, .name = MIRROR, .degraded = true};
	struct small_cluster *cluster = cluster_new(true);
	struct superblock label = label_on_disk(cluster, 0);
	const struct control_request back = leg_command(1, LEG_BUILDING, &label.legs[1].disk);

	activate(cluster, 1);
	activate(cluster, 2);
	leg_changes(cluster, 1, LEG_OUT, &label.legs[1].disk);
	writes(cluster, 1, 3);
	command_begins(cluster, 1, &back);
	while (!label_on_disk(cluster, 0).proposal.wanted ||
	       label_on_disk(cluster, 0).proposal.state != LEG_GOOD)
		pass_ms(cluster, 1);
	writes_wait_from_decision(cluster, 1);
	pass_ms(cluster, 1000);
	assert_int_equal(label_on_disk(cluster, 0).legs[1].state, LEG_GOOD);
	node_kill_daemon(cluster, 1);
	node_is_dead(cluster, 1);
	writes_wait(cluster, false);
	pass_ms(cluster, 60000);
	writes(cluster, 2, 5);
	node_kill_daemon(cluster, 2);
	node_kill_daemon(cluster, 3);
	leg_fails(cluster, 0, NODE_NONE, true);
	for (node_id_t node = 1; node <= CLUSTER_NODES; node++)
		node_start(cluster, node, true);
	assert_int_equal(command(cluster, 2, &degraded, NULL), 0);
}

/* Nodes 1 and 2 each lose the other one's disk, node 1 goes on, and then its room is lost. Its clock was an hour ahead. */
TEST(a_mirror_goes_on_though_the_clock_of_a_lost_node_was_wrong)
{
	const struct control_request degraded = {.type = CONTROL_ACTIVATE, .name = MIRROR, .degraded = true};
	struct small_cluster *cluster = cluster_new(true);

	clock_is_ahead(cluster, 1, 3600);
	activate(cluster, 1);
	activate(cluster, 2);
	activate(cluster, 3);
	leg_fails(cluster, 1, 1, true);
	tables_wait(cluster, true);
	(void)ask(cluster, 1, ULOG_FLUSH, 5);
	pass_ms(cluster, 100);
	leg_fails(cluster, 0, 2, true);
	leg_fails(cluster, 0, 3, true);
	tables_wait(cluster, false);
	pass_ms(cluster, 20000);
	assert_true(answer_of(cluster, 1).given);
	node_kill_daemon(cluster, 1);
	leg_fails(cluster, 0, NODE_NONE, true);
	node_is_dead(cluster, 1);
	pass_ms(cluster, 60000);
	assert_int_equal(command(cluster, 2, &degraded, NULL), 0);
	command_begins(cluster, 3, &degraded);
	pass_ms(cluster, 60000);
	for (node_id_t node = 2; node <= 3; node++) {
		(void)ask(cluster, node, ULOG_FLUSH, node);
		pass_ms(cluster, 60000);
		assert_true(answer_of(cluster, node).given);
		assert_int_equal(answer_of(cluster, node).error, 0);
	}
}

/* Node 1 wanted to go on without leg 1 when its room was lost; its clock was an hour ahead. Node 2 goes on with leg 1. Then leg 0 is
 * back. */
TEST(what_was_written_without_a_disk_stays_though_a_clock_was_wrong)
{
	const struct control_request degraded = {.type = CONTROL_ACTIVATE, .name = MIRROR, .degraded = true};
	struct small_cluster *cluster = cluster_new(true);

	activate(cluster, 1);
	activate(cluster, 2);
	clock_is_ahead(cluster, 1, 3600);
	leg_fails(cluster, 1, 1, true);
	leg_fails(cluster, 0, 2, true);
	(void)ask(cluster, 1, ULOG_FLUSH, 5);
	pass_ms(cluster, 1000);
	assert_true(label_on_disk(cluster, 0).proposal.wanted);
	node_kill_daemon(cluster, 1);
	leg_fails(cluster, 0, NODE_NONE, true);
	node_is_dead(cluster, 1);
	pass_ms(cluster, 60000);
	assert_int_equal(command(cluster, 2, &degraded, NULL), 0);
	pass_ms(cluster, 1000);
	writes(cluster, 2, 9);
	*data_on_disk(cluster, 1, 9) = 0xcd;
	(void)ask(cluster, 2, ULOG_CLEAR_REGION, 9);
	deactivate(cluster, 2);
	node_kill_daemon(cluster, 2);
	node_start(cluster, 2, true);
	leg_fails(cluster, 0, NODE_NONE, false);
	leg_fails(cluster, 1, NODE_NONE, false);
	pass_ms(cluster, 60000);
	activate(cluster, 3);
	pass_ms(cluster, 60000);
	assert_int_equal(*data_read_by(cluster, 3, 9), 0xcd);
}

/* Node 2 learns over CPG that a newer superblock exists, but cannot read it. Even a write to a marked region must wait. */
TEST(no_write_is_granted_under_an_outdated_superblock)
{
	struct small_cluster *cluster = cluster_new(true);

	activate(cluster, 1);
	activate(cluster, 2);
	writes(cluster, 2, 10);
	labels_wait(cluster, 2);
	begin_new_epoch(cluster, 1);
	pass_ms(cluster, 100);
	assert_false(ask(cluster, 2, ULOG_FLUSH, 10).given);
}

/* Node 1 has gone on without leg 0, which is all that node 2 sees. The network fails, too: node 2 is alone when an administrator tells
 * it that leg 1 is lost. Then all is back. */
TEST(a_node_that_was_told_too_much_goes_by_the_label_of_the_others)
{
	const struct control_request degraded = {.type = CONTROL_ACTIVATE, .name = MIRROR, .degraded = true};
	struct small_cluster *cluster = cluster_new(true);

	activate(cluster, 1);
	activate(cluster, 2);
	leg_fails(cluster, 0, 1, true);
	leg_fails(cluster, 1, 2, true);
	(void)ask(cluster, 1, ULOG_FLUSH, 9);
	pass_ms(cluster, 20000);
	assert_int_equal(label_on_disk(cluster, 1).legs[0].state, LEG_OUT);
	writes(cluster, 1, 9);
	*data_on_disk(cluster, 1, 9) = 0xcd;
	members_are(cluster, 1 | 4);
	command_begins(cluster, 2, &degraded);
	pass_ms(cluster, 1000);
	leg_fails(cluster, 0, NODE_NONE, false);
	leg_fails(cluster, 1, NODE_NONE, false);
	members_are(cluster, 7);
	pass_ms(cluster, 60000);
	writes(cluster, 2, 10);
	assert_int_equal(*data_read_by(cluster, 2, 9), 0xcd);
	assert_int_equal(label_on_disk(cluster, 1).legs[0].state, LEG_OUT);
}

/* An epoch begins after node 3 has read the previous one, and before that read completes. */
TEST(no_table_is_made_under_an_outdated_superblock)
{
	const struct control_request begin = {.type = CONTROL_ACTIVATE, .name = MIRROR};
	struct small_cluster *cluster = cluster_new(true);
	uint64_t tables, generation;

	activate(cluster, 1);
	activate(cluster, 2);
	labels_wait(cluster, 3);
	command_begins(cluster, 3, &begin);
	pass_ms(cluster, 200);
	assert_int_equal(header_on_disk(cluster, 0, 3).state, SLOT_IN_USE);
	generation = label_on_disk(cluster, 0).generation;
	begin_new_epoch(cluster, 1);
	pass_ms(cluster, 200);
	assert_true(label_on_disk(cluster, 0).generation > generation);
	tables = work_of(cluster).effects[EFFECT_TABLES];
	labels_come(cluster);
	assert_int_equal(work_of(cluster).effects[EFFECT_TABLES], tables);
	labels_wait(cluster, NODE_NONE);
	labels_come(cluster);
	pass_ms(cluster, 1000);
	writes(cluster, 3, 9);
}
