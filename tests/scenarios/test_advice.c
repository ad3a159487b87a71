/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The status and refusals name the right disk or node, and recommend a safe command. */
#include "tests/scenarios/shared_steps.h"

#include <errno.h>
#include <stdio.h>

/* A disk that neither answers nor fails, as one behind a multipath device that queues for ever. */
TEST(a_disk_that_does_not_answer_is_named)
{
	struct small_cluster *cluster = cluster_new(true);
	struct core_status *status;

	activate(cluster, 1);
	writes_wait(cluster, true);
	assert_false(ask(cluster, 1, ULOG_FLUSH, 5).given);
	pass_ms(cluster, 3000);
	status = status_of(cluster, 1);
	assert_string_equal(status->mirrors[0].trouble.text,
			    "leg 0 (/dev/sda) or leg 1 (/dev/sdb) has not answered a write for 3 s");
	core_status_free(status);
	pass_ms(cluster, 9000);
	status = status_of(cluster, 1);
	assert_int_equal(status->mirrors[0].state, MIRROR_FAILED);
	assert_int_equal(status->mirrors[0].trouble.reason, REASON_DISK);
	assert_string_equal(status->mirrors[0].trouble.text,
			    "leg 0 (/dev/sda) has not answered for 10 s, and the other leg hangs, too");
	core_status_free(status);
	writes_wait(cluster, false);
	assert_true(answer_of(cluster, 1).given);
}

static struct small_cluster *cluster_after_error_on_node_2(void)
{
	struct small_cluster *cluster = cluster_new(true);

	activate(cluster, 1);
	activate(cluster, 2);
	leg_fails(cluster, 1, 2, true);
	(void)ask(cluster, 2, ULOG_FLUSH, 5);
	pass_ms(cluster, 1000);
	return cluster;
}

TEST(each_node_says_why_a_leg_is_out)
{
	struct small_cluster *cluster = cluster_after_error_on_node_2();
	struct core_status *status;

	status = status_of(cluster, 1);
	assert_string_equal(status->mirrors[0].trouble.text,
			    "leg 1 (/dev/sdb) is out: node 2 reports: its metadata could not be written. I/O "
			    "continues on /dev/sda");
	core_status_free(status);
	status = status_of(cluster, 2);
	assert_string_equal(
	    status->mirrors[0].trouble.text,
	    "leg 1 (/dev/sdb) is out: its metadata could not be written. I/O continues on /dev/sda");
	core_status_free(status);
}

TEST(an_aborted_fail_is_not_the_cause_of_a_later_error)
{
	for (node_id_t witness = 1; witness <= 2; witness++) {
		struct small_cluster *cluster = cluster_new(true);
		struct superblock label = label_on_disk(cluster, 0);
		struct control_request take_out = leg_command(1, LEG_OUT, &label.legs[1].disk);
		struct core_status *status;
		const char *text;

		activate(cluster, 1);
		activate(cluster, 2);
		leg_fails(cluster, 0, NODE_NONE, true);
		assert_int_equal(command(cluster, 1, &take_out, &text), -EAGAIN);
		pass_ms(cluster, 20000);
		leg_fails(cluster, 0, NODE_NONE, false);
		leg_changes(cluster, 0, LEG_BUILDING, &label.legs[0].disk);
		pass_ms(cluster, 20000);
		leg_fails(cluster, 1, witness, true);
		pass_ms(cluster, 20000);
		status = status_of(cluster, 1);
		assert_non_null(strstr(status->mirrors[0].legs[1].out_text, "could not be"));
		core_status_free(status);
		cluster_free(cluster);
	}
}

TEST(a_refusal_names_the_disk_and_the_next_command)
{
	struct small_cluster *cluster = cluster_new(true);
	struct superblock label = label_on_disk(cluster, 0);
	char id[UUID_TEXT_BYTES], expected[512];

	uuid_format(&label.legs[1].disk, id);
	leg_fails(cluster, 1, 1, true);
	(void)snprintf(
	    expected, sizeof(expected),
	    "leg 1 of data is missing (disk %s). It is unknown whether leg 0 has all writes: there is "
	    "no current record on nodes 1,2,3. Next, on each node: mirrorlogctl scan. If it is lost, to "
	    "accept "
	    "the loss of any writes that the remaining legs lack: mirrorlogctl activate data --degraded",
	    id);
	assert_string_equal(refusal(cluster, 1), expected);
	leg_fails(cluster, 1, 1, false);
	activate(cluster, 1);
	leg_changes(cluster, 1, LEG_OUT, &label.legs[1].disk);
	deactivate(cluster, 1);
	leg_fails(cluster, 0, 1, true);
	assert_string_equal(
	    refusal(cluster, 1),
	    "leg 0 of data is missing (last seen as /dev/sda), and has the only complete data. Leg 1 is "
	    "OUTDATED: it lacks "
	    "the writes since 2023-11-14 22:13:21 UTC, as recorded by node 1. Next, on each node: "
	    "mirrorlogctl scan");
}

static struct small_cluster *cluster_after_power_cut(void)
{
	struct small_cluster *cluster = cluster_new(true);
	struct control_request set = command_for(CONTROL_SET, "data");

	settings_change_set(&set.settings, SETTING_START_AFTER, 30);
	for (node_id_t node = 1; node <= CLUSTER_NODES; node++)
		activate(cluster, node);
	assert_int_equal(command(cluster, 1, &set, NULL), 0);
	pass_ms(cluster, 5000);
	for (node_id_t node = 1; node <= CLUSTER_NODES; node++)
		node_kill_daemon(cluster, node);
	node_start(cluster, 1, true);
	node_start(cluster, 2, true);
	members_are(cluster, 3);
	leg_fails(cluster, 1, NODE_NONE, true);
	return cluster;
}

TEST(waiting_for_a_node_is_advised_before_giving_up_a_disk)
{
	struct small_cluster *cluster = cluster_after_power_cut();
	const struct control_request activation = command_for(CONTROL_ACTIVATE, "data");
	struct core_status *status;
	const char *text;

	command_begins(cluster, 1, &activation);
	pass_ms(cluster, 5000);
	status = status_of(cluster, 1);
	assert_int_equal(status->mirrors[0].legs[0].fault, LEG_FAULT_NONE);
	assert_int_equal(status->mirrors[0].legs[1].fault, LEG_FAULT_MISSING);
	assert_string_equal(status->mirrors[0].legs[1].last_name, "/dev/sdb");
	assert_non_null(strstr(status->mirrors[0].trouble.text, "leg 1 (last seen as /dev/sdb)"));
	core_status_free(status);
	pass_ms(cluster, 30000);
	assert_int_equal(command_ends(cluster, 1, &text), -EINVAL);
	assert_string_equal(
	    text,
	    "leg 1 of data is missing (last seen as /dev/sdb). It is unknown whether leg 0 has all writes: "
	    "there is no answer from node 3. Next: wait for node 3, or start mirrorlogd there. Otherwise "
	    "restore the disk. As a last resort, to accept the loss of any writes that the remaining legs "
	    "lack: mirrorlogctl "
	    "activate data --degraded");
}

static size_t count_refusals(struct small_cluster *cluster)
{
	struct core_status *status = status_of(cluster, 1);
	size_t count = status->refusal_count;

	core_status_free(status);
	return count;
}

TEST(each_failed_activation_stays_in_the_status)
{
	struct small_cluster *cluster = cluster_new(true);
	const char *const typos[] = {UNKNOWN_NAME "1", UNKNOWN_UUID, UNKNOWN_NAME "1"};

	activate(cluster, 1);
	deactivate(cluster, 1);
	leg_fails(cluster, 0, 1, true);
	leg_fails(cluster, 1, 1, true);
	assert_non_null(strstr(refusal(cluster, 1), "It was last seen on /dev/sda and /dev/sdb"));
	for (size_t i = 0; i < 3; i++) {
		const struct control_request activation = command_for(CONTROL_ACTIVATE, typos[i]);

		assert_int_equal(command(cluster, 1, &activation, NULL), -EINVAL);
	}
	assert_int_equal(count_refusals(cluster), 3);
	pass_ms(cluster, 3600 * 1000);
	assert_int_equal(count_refusals(cluster), 1);
	leg_fails(cluster, 0, 1, false);
	leg_fails(cluster, 1, 1, false);
	activate(cluster, 1);
	assert_int_equal(count_refusals(cluster), 0);
}

TEST(the_cause_and_the_mark_of_a_mail_outlast_their_nodes)
{
	struct small_cluster *cluster = cluster_after_error_on_node_2();
	struct control_request mailed = command_for(CONTROL_MAILED, "data");
	struct core_status *status;

	mailed.mark = 77;
	assert_int_equal(command(cluster, 2, &mailed, NULL), 0);
	pass_ms(cluster, 1000);
	for (node_id_t node = 2; node > 0; node--) {
		deactivate(cluster, node);
		activate(cluster, node);
		pass_ms(cluster, 1000);
		status = status_of(cluster, node);
		assert_non_null(strstr(status->mirrors[0].trouble.text,
				       "is out: node 2 reports: its metadata could not be written"));
		assert_ptr_equal(strstr(status->mirrors[0].trouble.help, "mirrorlogctl re-add data 1"),
				 status->mirrors[0].trouble.help);
		assert_int_equal(status->mirrors[0].mailed, 77);
		core_status_free(status);
	}
}

/* A write goes to both disks at once: a read tells which one hangs. */
TEST(the_disk_that_hangs_is_told_from_the_good_one)
{
	struct small_cluster *cluster = cluster_new(true);
	struct core_status *status;

	activate(cluster, 1);
	writes_wait(cluster, true);
	reads_wait(cluster, 1, true);
	assert_false(ask(cluster, 1, ULOG_FLUSH, 5).given);
	pass_ms(cluster, 5000);
	status = status_of(cluster, 1);
	assert_string_equal(status->mirrors[0].trouble.text,
			    "leg 1 (/dev/sdb) has not answered a read for 3 s");
	core_status_free(status);
	reads_wait(cluster, 1, false);
	writes_wait(cluster, false);
	assert_true(answer_of(cluster, 1).given);
}

/* The status has told an administrator to restore a file, or to write zeroes. The file is restored, on node 2, and he looks again. */
TEST(nobody_is_told_to_overwrite_what_was_restored)
{
	struct small_cluster *cluster = cluster_new(false);
	const struct superblock label = label_on_disk(cluster, 0);
	struct core_status *status;

	block_is_bad(cluster, 0, label.data_offset_bytes + 7 * REGION_BYTES);
	activate(cluster, 1);
	activate(cluster, 2);
	pass_ms(cluster, 60000);
	status = status_of(cluster, 1);
	assert_non_null(strstr(status->mirrors[0].trouble.help, "dd if=/dev/zero"));
	core_status_free(status);
	block_is_bad(cluster, 0, 0);
	writes(cluster, 2, 7);
	pass_ms(cluster, 1000);
	status = status_of(cluster, 1);
	assert_null(strstr(status->mirrors[0].trouble.help, "dd if=/dev/zero"));
	core_status_free(status);
}

/* All paths to leg 1 are away, and its multipath device queues for ever. Users write where they have just written, so nothing has to be
 * marked: their writes wait in the kernel. */
TEST(a_disk_that_does_not_answer_a_read_is_named)
{
	struct small_cluster *cluster = cluster_new(true);
	struct core_status *status;

	activate(cluster, 1);
	writes(cluster, 1, 5);
	reads_wait(cluster, 1, true);
	pass_ms(cluster, 60000);
	status = status_of(cluster, 1);
	assert_int_equal(status->mirrors[0].trouble.reason, REASON_DISK);
	assert_non_null(strstr(status->mirrors[0].trouble.text, "leg 1 (/dev/sdb) has not answered for"));
	core_status_free(status);
	reads_wait(cluster, 1, false);
	status = status_of(cluster, 1);
	assert_int_equal(status->mirrors[0].trouble.reason, REASON_NONE);
	core_status_free(status);
}

/* Storage between two rooms is cut, and node 1 goes on with leg 0. It is deactivated there for maintenance. What node 2 says then must
 * not cost what node 1 has written. */
TEST(nobody_is_told_to_go_on_with_an_old_disk)
{
	struct small_cluster *cluster = cluster_new(true);
	struct core_status *status;

	activate(cluster, 1);
	activate(cluster, 2);
	leg_fails(cluster, 1, 1, true);
	leg_fails(cluster, 0, 2, true);
	(void)ask(cluster, 1, ULOG_FLUSH, 9);
	pass_ms(cluster, 20000);
	writes(cluster, 1, 10);
	deactivate(cluster, 1);
	pass_ms(cluster, 1000);
	status = status_of(cluster, 2);
	assert_non_null(strstr(status->mirrors[0].trouble.text, "has newer data"));
	core_status_free(status);
}

/* Leg 0 was out, and is good again in its room. Storage between the rooms fails just then: node 1 has lost the disk that the mirror
 * goes on with. */
TEST(who_adds_a_disk_again_is_told_that_the_other_one_is_gone)
{
	struct small_cluster *cluster = cluster_new(true);
	const struct superblock label = label_on_disk(cluster, 0);
	const struct control_request back = leg_command(0, LEG_BUILDING, &label.legs[0].disk);

	activate(cluster, 1);
	activate(cluster, 2);
	leg_changes(cluster, 0, LEG_OUT, &label.legs[0].disk);
	pass_ms(cluster, 1000);
	leg_fails(cluster, 1, 1, true);
	leg_fails(cluster, 0, 2, true);
	assert_int_not_equal(command(cluster, 1, &back, NULL), 0);
}

/* No disk can read a block in region 7. An administrator restores the file that is there, and much is written after that. */
TEST(what_was_restored_long_ago_is_not_to_be_overwritten)
{
	struct small_cluster *cluster = cluster_with_one_lingering_mark();
	const struct superblock label = label_on_disk(cluster, 0);
	struct core_status *status;

	activate(cluster, 1);
	for (unsigned leg = 0; leg < LEGS_MIN; leg++)
		block_is_bad(cluster, leg, label.data_offset_bytes + 7 * REGION_BYTES);
	(void)ask(cluster, 1, ULOG_IN_SYNC, 7);
	health_is(cluster, 1, "RR");
	pass_ms(cluster, 60000);
	status = status_of(cluster, 1);
	assert_non_null(strstr(status->mirrors[0].trouble.help, "dd if=/dev/zero"));
	core_status_free(status);
	for (unsigned leg = 0; leg < LEGS_MIN; leg++)
		block_is_bad(cluster, leg, 0);
	for (region_t region = 7; region < 60; region += 10) {
		writes(cluster, 1, region);
		(void)ask(cluster, 1, ULOG_CLEAR_REGION, region);
		pass_ms(cluster, 1000);
	}
	assert_false(marked_on_disk(cluster, 0, 1, 7));
	pass_ms(cluster, 60000);
	status = status_of(cluster, 1);
	assert_null(strstr(status->mirrors[0].trouble.help, "dd if=/dev/zero"));
	core_status_free(status);
}

/* Leg 1 is being built, and a block of leg 0 is bad. An administrator restores the file that is there. The copy is paused for the
 * day, so nobody looks at the block again. */
TEST(what_was_restored_while_a_disk_is_built_is_not_to_be_overwritten)
{
	const struct cluster_shape shape = {.nodes = 3,
					    .mirrors = 1,
					    .regions = CLUSTER_REGIONS,
					    .linger_regions = 1};
	const struct control_request pause = {.type = CONTROL_COPY_PAUSE};
	struct small_cluster *cluster = cluster_new_of(&shape);
	const struct superblock label = label_on_disk(cluster, 0);
	struct core_status *status;

	block_is_bad(cluster, 0, label.data_offset_bytes + 7 * REGION_BYTES);
	activate(cluster, 1);
	pass_ms(cluster, 5000);
	assert_int_equal(command(cluster, 1, &pause, NULL), 0);
	status = status_of(cluster, 1);
	assert_non_null(strstr(status->mirrors[0].trouble.help, "dd if=/dev/zero"));
	core_status_free(status);
	block_is_bad(cluster, 0, 0);
	for (region_t region = 7; region < 60; region += 10) {
		writes(cluster, 1, region);
		(void)ask(cluster, 1, ULOG_CLEAR_REGION, region);
		pass_ms(cluster, 1000);
	}
	assert_false(marked_on_disk(cluster, 0, 1, 7));
	status = status_of(cluster, 1);
	assert_null(strstr(status->mirrors[0].trouble.help, "dd if=/dev/zero"));
	core_status_free(status);
}

/* Node 2 loses the way to leg 0 while its daemon is replaced, and an administrator takes leg 1 out. Its table helper does not end,
 * so the others wait. */
TEST(who_waits_for_a_node_without_its_disk_is_told_to_reboot_it)
{
	struct small_cluster *cluster = cluster_new(true);
	const struct superblock label = label_on_disk(cluster, 0);
	const struct control_request out = leg_command(1, LEG_OUT, &label.legs[1].disk);
	struct core_status *status;

	activate(cluster, 1);
	activate(cluster, 2);
	node_kill_daemon(cluster, 2);
	leg_fails(cluster, 0, 2, true);
	command_begins(cluster, 1, &out);
	node_start(cluster, 2, false);
	pass_ms(cluster, 1000);
	helper_gets_stuck(cluster);
	pass_ms(cluster, 60000);
	assert_true(label_on_disk(cluster, 0).proposal.wanted);
	status = status_of(cluster, 1);
	assert_string_equal(
	    status->mirrors[0].trouble.help,
	    "on node 2: mirrorlogctl status. If data is not active there: mirrorlogctl activate data. If a "
	    "disk is missing there and does not come back: reboot that node");
	core_status_free(status);
	stuck_helper_ends(cluster, 2, -EIO);
	node_kill_daemon(cluster, 2);
	node_is_dead(cluster, 2);
	writes(cluster, 1, 5);
	pass_ms(cluster, 1000);
	assert_false(label_on_disk(cluster, 0).proposal.wanted);
}

static void assert_help_is(struct small_cluster *cluster, node_id_t node, const char *help)
{
	struct core_status *status = status_of(cluster, node);

	assert_string_equal(status->mirrors[0].trouble.help, help);
	core_status_free(status);
}

static struct small_cluster *cluster_on_multipath(void)
{
	struct small_cluster *cluster = cluster_new(true);

	leg_has_path(cluster, 0, "/dev/mapper/site\\x20a");
	leg_has_path(cluster, 1, "/dev/mapper/site\\x20b");
	activate(cluster, 1);
	return cluster;
}

TEST(only_the_hanging_map_is_told_to_fail_its_io)
{
	struct small_cluster *cluster = cluster_on_multipath();

	reads_wait(cluster, 1, true);
	pass_ms(cluster, 9000);
	assert_help_is(cluster, 1,
		       "dmesg. If this is a multipath map whose disk is gone: multipathd disablequeueing map "
		       "'site\\x20b', and once the leg is out: multipathd restorequeueing map 'site\\x20b'. "
		       "If it is suspended: dmsetup resume 'site\\x20b'");
}

TEST(the_last_leg_is_not_told_to_fail_its_io)
{
	struct small_cluster *cluster = cluster_on_multipath();
	const struct superblock label = label_on_disk(cluster, 0);

	leg_changes(cluster, 0, LEG_OUT, &label.legs[0].disk);
	reads_wait(cluster, 1, true);
	pass_ms(cluster, 9000);
	assert_help_is(cluster, 1, "dmesg, and restore the paths to the disk");
}

TEST(no_rebuild_is_advised_without_quorum)
{
	struct small_cluster *cluster = cluster_new(true);
	const struct superblock label = label_on_disk(cluster, 0);

	activate(cluster, 1);
	leg_changes(cluster, 0, LEG_OUT, &label.legs[0].disk);
	members_are(cluster, 1);
	assert_help_is(cluster, 1, "a rebuild needs quorum: corosync-quorumtool -s");
}

TEST(writes_that_wait_for_quorum_are_named)
{
	struct small_cluster *cluster = cluster_new(true);
	struct core_status *status;

	activate(cluster, 1);
	activate(cluster, 2);
	members_are(cluster, 1);
	leg_fails(cluster, 1, 1, true);
	assert_false(ask(cluster, 1, ULOG_FLUSH, 5).given);
	pass_ms(cluster, 17000);
	status = status_of(cluster, 1);
	assert_string_equal(status->mirrors[0].trouble.text, "writes and a leg change wait for quorum");
	core_status_free(status);
}
