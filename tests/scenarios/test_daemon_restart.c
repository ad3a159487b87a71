/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A daemon is killed or upgraded, and the next one takes over its mirrors. */
#include "tests/scenarios/shared_steps.h"

#include <errno.h>

TEST(a_new_daemon_goes_on_with_the_life_of_its_node)
{
	struct small_cluster *cluster = cluster_new(true);
	uint64_t life;

	activate(cluster, 1);
	writes(cluster, 1, 9);
	life = header_on_disk(cluster, 0, 1).life;
	node_kill_daemon(cluster, 1);
	node_start(cluster, 1, false);
	pass_ms(cluster, 100);
	assert_int_equal(header_on_disk(cluster, 0, 1).life, life);
	writes(cluster, 1, 9);
	writes(cluster, 1, 10);
}

/* Change a mark on one disk only, as a daemon does that is killed in the middle. */
static void mark_changes(struct small_cluster *cluster, unsigned leg, node_id_t node, region_t region)
{
	struct superblock label = label_on_disk(cluster, leg);
	uint8_t *disk = data_on_disk(cluster, leg, 0) - label.data_offset_bytes;

	disk[superblock_marks_offset(&label, node) + region / 8] ^= (uint8_t)(1u << region % 8);
}

/* A daemon is killed while it writes a mark, or clears it: one disk has it, the other one has not. */
TEST(what_had_reached_one_disk_reaches_both)
{
	for (unsigned leg = 0; leg < LEGS_MIN; leg++) {
		struct small_cluster *cluster = cluster_new(true);

		activate(cluster, 1);
		node_kill_daemon(cluster, 1);
		mark_changes(cluster, leg, 1, 9);
		node_start(cluster, 1, false);
		pass_ms(cluster, 100);
		assert_int_equal(marked_on_disk(cluster, 0, 1, 9), marked_on_disk(cluster, 1, 1, 9));
		writes(cluster, 1, 9);
		assert_true(marked_on_disk(cluster, 0, 1, 9));
		assert_true(marked_on_disk(cluster, 1, 1, 9));
		cluster_free(cluster);
	}
}

/* What a node was writing when it died becomes dirt when it is back. For a moment one disk does not take that, and the power
 * fails again; then only that disk can be read. */
TEST(old_marks_stay_until_their_dirt_is_on_both_disks)
{
	const struct control_request begin = {.type = CONTROL_ACTIVATE, .name = MIRROR};
	struct small_cluster *cluster = cluster_new(true);
	struct superblock label = label_on_disk(cluster, 0);

	activate(cluster, 1);
	activate(cluster, 3);
	writes(cluster, 1, 9);
	memset(data_on_disk(cluster, 0, 9), 0xcd, 50); /* the write has reached one leg */
	node_kill_daemon(cluster, 3);
	node_kill_daemon(cluster, 1);
	block_is_bad(cluster, 1, superblock_resync_offset(&label, 1));
	node_start(cluster, 1, true);
	command_begins(cluster, 1, &begin);
	pass_ms(cluster, 1000);
	node_kill_daemon(cluster, 1);
	block_is_bad(cluster, 1, 0);
	assert_true(marked_on_disk(cluster, 1, 1, 9) || dirty_on_disk(cluster, 1, 1, 9));
}

/* The next daemon does not know what the kernel still holds of it, nor whether all writes there were without an error. */
TEST(what_a_killed_daemon_had_marked_is_copied)
{
	struct small_cluster *cluster = cluster_new(true);

	activate(cluster, 1);
	writes(cluster, 1, 9);
	node_kill_daemon(cluster, 1);
	memset(data_on_disk(cluster, 0, 9), 0xcd, 50); /* the write has reached one leg */
	node_start(cluster, 1, false);
	pass_ms(cluster, 3000);
	assert_int_equal(data_on_disk(cluster, 1, 9)[0], 0xcd);
	deactivate(cluster, 1);
	assert_int_equal(header_on_disk(cluster, 0, 1).state, SLOT_EMPTY);
}

/* Else a leg change would wait for this node until somebody activates the mirror there. */
TEST(the_next_daemon_finishes_an_activation)
{
	struct small_cluster *cluster = killed_while_it_activates();

	node_start(cluster, 2, false);
	leg_fails(cluster, 1, NODE_NONE, true);
	(void)ask(cluster, 1, ULOG_FLUSH, 9);
	pass_ms(cluster, 3000);
	assert_int_equal(label_on_disk(cluster, 0).legs[1].state, LEG_OUT);
	writes(cluster, 2, 9);
}

/* mirrorlogctl and Pacemaker repeat what the daemon has not answered, before the next one has got far. */
TEST(a_command_is_repeated_after_the_daemon_was_killed)
{
	struct small_cluster *cluster = killed_while_it_activates();

	node_start(cluster, 2, false);
	activate(cluster, 2);
	writes(cluster, 2, 9);
	cluster_free(cluster);

	cluster = killed_while_it_activates();
	members_are(cluster, 0);
	node_start(cluster, 2, false); /* and has no quorum */
	deactivate(cluster, 2);
	assert_int_equal(header_on_disk(cluster, 0, 2).state, SLOT_EMPTY);
}

/* The next daemon does not see the disks at first. It looks again: the others wait for this node when a leg fails. */
TEST(disks_of_a_killed_daemon_are_waited_for)
{
	struct small_cluster *cluster = killed_while_it_activates();

	for (unsigned leg = 0; leg < LEGS_MIN; leg++)
		leg_fails(cluster, leg, 2, true);
	node_start(cluster, 2, false);
	pass_ms(cluster, 1000);
	for (unsigned leg = 0; leg < LEGS_MIN; leg++)
		leg_fails(cluster, leg, 2, false);
	leg_fails(cluster, 1, NODE_NONE, true);
	(void)ask(cluster, 1, ULOG_FLUSH, 9);
	pass_ms(cluster, 60000);
	assert_int_equal(label_on_disk(cluster, 0).legs[1].state, LEG_OUT);
	assert_true(answer_of(cluster, 1).given);
}

TEST(only_the_helper_of_this_daemon_makes_tables)
{
	struct small_cluster *cluster = cluster_new(true);
	struct answer answer;

	activate(cluster, 1);
	node_kill_daemon(cluster, 1);
	node_start(cluster, 1, false);
	pass_ms(cluster, 1000);
	answer = table_comes_late(cluster, 1);
	assert_true(answer.given);
	assert_int_equal(answer.error, -ESTALE);
}

/* The daemon was killed after the label said that a leg has changed, and before the mirror had its new table. */
TEST(a_new_daemon_replaces_the_table_that_it_finds)
{
	struct small_cluster *cluster = cluster_new(true);
	luid_t found;

	activate(cluster, 1);
	found = table_of(cluster, 1);
	node_kill_daemon(cluster, 1);
	node_start(cluster, 1, false);
	pass_ms(cluster, 1000);
	assert_int_not_equal(table_of(cluster, 1), found);
}

/* Node 3 is silent, so the change is not over when the daemon of node 2 is back. What stands may go by an older label. */
TEST(a_new_daemon_puts_its_devices_right_before_it_agrees)
{
	const struct cluster_shape shape = {.nodes = 5,
					    .mirrors = 1,
					    .regions = CLUSTER_REGIONS,
					    .clean = true};
	struct small_cluster *cluster = cluster_new_of(&shape);
	struct work before;

	activate(cluster, 1);
	activate(cluster, 2);
	activate(cluster, 3);
	node_kill_daemon(cluster, 2);
	node_kill_daemon(cluster, 3);
	leg_fails(cluster, 1, 1, true);
	(void)ask(cluster, 1, ULOG_FLUSH, 5);
	pass_ms(cluster, 1000);
	assert_true(label_on_disk(cluster, 0).proposal.wanted);
	before = work_of(cluster);
	node_start(cluster, 2, false);
	pass_ms(cluster, 1000);
	assert_int_equal(work_of(cluster).effects[EFFECT_TABLES] - before.effects[EFFECT_TABLES], 2);
	assert_int_equal(header_on_disk(cluster, 0, 2).vote, label_on_disk(cluster, 0).generation);
}

/* The mirror is used by one node, whose daemon is replaced by a newer one a minute after leg 1 has died. */
TEST(writes_go_on_after_an_upgrade_though_a_disk_has_died_unnoticed)
{
	struct small_cluster *cluster = cluster_new(true);

	activate(cluster, 1);
	writes(cluster, 1, 5);
	leg_fails(cluster, 1, NODE_NONE, true);
	pass_ms(cluster, 60000);
	assert_int_equal(label_on_disk(cluster, 0).legs[1].state, LEG_OUT);
	node_kill_daemon(cluster, 1);
	node_start(cluster, 1, false);
	pass_ms(cluster, 60000);
	writes(cluster, 1, 6);
}

/* What has left its marks long ago is on the disks. */
TEST(a_daemon_that_was_replaced_long_ago_copies_only_what_was_written)
{
	struct small_cluster *cluster = cluster_new(true);

	activate(cluster, 1);
	node_kill_daemon(cluster, 1);
	node_start(cluster, 1, false);
	pass_ms(cluster, 600000);
	leg_fails(cluster, 1, NODE_NONE, true);
	(void)ask(cluster, 1, ULOG_FLUSH, 5);
	pass_ms(cluster, 1000);
	assert_true(dirty_on_disk(cluster, 0, 1, 5));
	assert_false(dirty_on_disk(cluster, 0, 1, 50));
}

/* Leg 1 is lost while node 1 leaves the mirror, which waits until that leg is out. */
TEST(a_daemon_that_returns_goes_on_though_the_others_are_leaving)
{
	const struct control_request leave = {.type = CONTROL_DEACTIVATE, .name = MIRROR};
	struct small_cluster *cluster = cluster_new(true);

	activate(cluster, 1);
	activate(cluster, 2);
	writes(cluster, 1, 5);
	(void)ask(cluster, 1, ULOG_CLEAR_REGION, 5);
	node_kill_daemon(cluster, 2);
	leg_fails(cluster, 1, NODE_NONE, true);
	command_begins(cluster, 1, &leave);
	node_start(cluster, 2, false);
	pass_ms(cluster, 60000);
	assert_int_equal(label_on_disk(cluster, 0).legs[1].state, LEG_OUT);
	writes(cluster, 2, 6);
}

/* Daemon 1 has looked for leg 0 for a minute, more and more rarely, when the daemon of node 2 is back, too. */
TEST(a_daemon_that_has_waited_for_the_others_looks_for_its_disk_at_once)
{
	struct small_cluster *cluster = cluster_new(true);

	activate(cluster, 1);
	activate(cluster, 2);
	node_kill_daemon(cluster, 1);
	node_kill_daemon(cluster, 2);
	leg_fails(cluster, 0, 1, true);
	node_start(cluster, 1, false);
	pass_ms(cluster, 62000);
	node_start(cluster, 2, false);
	pass_ms(cluster, 35000);
	writes(cluster, 1, 5);
}

/* The source is away when the daemon starts. It returns after the other disk has failed, too. */
TEST(a_daemon_that_cannot_read_its_slot_looks_for_the_other_disk)
{
	struct small_cluster *cluster = cluster_new(true);

	activate(cluster, 1);
	activate(cluster, 2);
	node_kill_daemon(cluster, 1);
	leg_fails(cluster, 0, 1, true);
	block_is_bad(cluster, 1, superblock_header_offset(1));
	node_start(cluster, 1, false);
	pass_ms(cluster, 1000);
	leg_fails(cluster, 1, 1, true);
	leg_fails(cluster, 0, 1, false);
	pass_ms(cluster, 30000);
	assert_int_equal(label_on_disk(cluster, 0).legs[1].state, LEG_OUT);
	writes(cluster, 1, 5);
}

/* Other nodes may still go by the stop, and ignore its marks. */
TEST(an_incarnation_that_has_stopped_does_not_continue)
{
	struct small_cluster *cluster = cluster_new(true);
	const struct uuid disk = label_on_disk(cluster, 0).legs[1].disk;
	const struct control_request join = leg_command(1, LEG_BUILDING, &disk);
	uint64_t incarnation;

	activate(cluster, 1);
	activate(cluster, 2);
	incarnation = header_on_disk(cluster, 0, 2).life;
	leg_changes(cluster, 1, LEG_OUT, &disk);
	leg_fails(cluster, 0, 2, true);
	command_begins(cluster, 1, &join);
	pass_ms(cluster, 30000);
	assert_int_equal(role_of(cluster, 2), MEMBER_STOPPED);
	node_kill_daemon(cluster, 2);
	leg_fails(cluster, 0, 2, false);
	node_start(cluster, 2, false);
	pass_ms(cluster, 10000);
	writes(cluster, 2, 5);
	assert_int_not_equal(header_on_disk(cluster, 0, 2).life, incarnation);
}

TEST(a_mirror_whose_inherited_devices_were_stopped_has_failed)
{
	struct small_cluster *cluster = cluster_new(true);
	struct core_status *status;

	activate(cluster, 1);
	node_kill_daemon(cluster, 1);
	for (unsigned leg = 0; leg < LEGS_MIN; leg++)
		leg_fails(cluster, leg, 1, true);
	node_start(cluster, 1, false);
	assert_true(last_plan_of(cluster, 1).stop);
	headers_wait(cluster, 1);
	for (unsigned leg = 0; leg < LEGS_MIN; leg++)
		leg_fails(cluster, leg, 1, false);
	pass_ms(cluster, 2000);
	status = status_of(cluster, 1);
	assert_non_null(strstr(status->mirrors[0].trouble.help, "journalctl -u mirrorlogd"));
	assert_int_equal(status->mirrors[0].trouble.reason, REASON_JOINING);
	assert_int_equal(status->mirrors[0].state, MIRROR_FAILED);
	core_status_free(status);
}

/* That error is over, but only a reload clears it, and a reload needs both disks. */
TEST(a_missing_disk_is_failed_although_the_inherited_table_blames_the_other)
{
	struct small_cluster *cluster = cluster_new(true);

	activate(cluster, 1);
	node_kill_daemon(cluster, 1);
	leg_fails(cluster, 1, 1, true);
	health_is_unannounced(cluster, 1, "DA");
	node_start(cluster, 1, false);
	pass_ms(cluster, 30000);
	assert_int_equal(label_on_disk(cluster, 0).legs[1].state, LEG_OUT);
	writes(cluster, 1, 5);
}

/* The round of the vote may have an accept record, which even an abort adopts. The leg would then join without the writes since. */
TEST(a_vote_keeps_its_leg_suspended_in_later_rounds_after_a_restart)
{
	struct small_cluster *cluster = cluster_new(true);
	struct superblock label = label_on_disk(cluster, 0);
	struct control_request re_add = leg_command(1, LEG_BUILDING, &label.legs[1].disk);
	uint64_t vote;

	for (node_id_t node = 1; node <= 3; node++)
		activate(cluster, node);
	leg_changes(cluster, 1, LEG_OUT, &label.legs[1].disk);
	pass_ms(cluster, 1000);
	leg_fails(cluster, 1, 3, true);
	command_begins(cluster, 1, &re_add);
	pass_ms(cluster, 1000);
	vote = header_on_disk(cluster, 0, 2).vote;
	assert_int_equal(vote, label_on_disk(cluster, 0).generation);
	node_kill_daemon(cluster, 2);
	members_are(cluster, 1);
	pass_ms(cluster, 500);
	members_are(cluster, 5);
	pass_ms(cluster, 500);
	assert_true(label_on_disk(cluster, 0).generation > vote);
	tables_wait(cluster, true);
	members_are(cluster, 7);
	node_start(cluster, 2, false);
	pass_ms(cluster, 1000);
	assert_true(label_on_disk(cluster, 0).proposal.wanted);
	assert_true(last_plan_of(cluster, 2).legs[1].suspended);
	tables_wait(cluster, false);
	leg_fails(cluster, 1, 3, false);
	pass_ms(cluster, 20000);
	writes(cluster, 2, 5);
}

/* Node 2 lacks a disk and has no devices to vouch for the other. The slot header of node 1 is slow to come. */
TEST(a_refused_restart_searches_again_as_soon_as_another_node_confirms_the_legs)
{
	struct small_cluster *cluster = cluster_new(true);
	uint64_t searches;

	activate(cluster, 1);
	activate(cluster, 2);
	devices_are_suspended(cluster, 2);
	node_kill_daemon(cluster, 1);
	node_kill_daemon(cluster, 2);
	leg_fails(cluster, 1, 2, true);
	node_start(cluster, 2, false);
	headers_wait(cluster, 1);
	node_start(cluster, 1, false);
	pass_ms(cluster, 18000);
	searches = work_of(cluster).effects[EFFECT_FIND];
	headers_wait(cluster, NODE_NONE);
	headers_come(cluster);
	pass_ms(cluster, 500);
	assert_int_equal(role_of(cluster, 1), MEMBER_CAN_LEAD);
	assert_true(work_of(cluster).effects[EFFECT_FIND] > searches);
}

/* It has no devices, but the leg changes of the others wait for its slot. */
TEST(interrupted_activation_soon_finds_disks_that_return)
{
	struct small_cluster *cluster = killed_while_it_activates();

	leg_fails(cluster, 0, 2, true);
	leg_fails(cluster, 1, 2, true);
	node_start(cluster, 2, false);
	pass_ms(cluster, 65000);
	leg_fails(cluster, 0, 2, false);
	leg_fails(cluster, 1, 2, false);
	pass_ms(cluster, 10000);
	writes(cluster, 2, 5);
}
