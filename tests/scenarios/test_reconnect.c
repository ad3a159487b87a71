/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The kernel reconnects its log after it has found no daemon (hazard K2). */
#include "tests/scenarios/small_cluster.h"

#include <errno.h>

#include "tests/unit/runner.h"

/* What the old table holds leaves with it, also when the kernel has introduced it again. */
TEST(a_table_that_has_reconnected_makes_room_for_a_copy)
{
	struct small_cluster *cluster = cluster_new(false);

	copies_wait(cluster, true);
	activate(cluster, 1);
	activate(cluster, 2);
	writes(cluster, 2, 40);
	node_kill_daemon(cluster, 2);
	node_start(cluster, 2, false);
	table_reconnects(cluster, 2);
	assert_false(header_on_disk(cluster, 0, 2).reconnect_open);
	copies_wait(cluster, false);
	pass_ms(cluster, 5000);
	assert_int_equal(label_on_disk(cluster, 0).legs[1].state, LEG_GOOD);
}

/* The suspend waits for the thread that asks. */
TEST(a_table_that_is_suspended_reconnects_and_gets_its_answers)
{
	struct small_cluster *cluster = cluster_new(true);

	activate(cluster, 1);
	activate(cluster, 2);
	node_kill_daemon(cluster, 2);
	node_is_dead(cluster, 2);
	node_kill_daemon(cluster, 1);
	node_kill_daemon(cluster, 3);
	node_start(cluster, 2, false); /* without quorum no new life begins */
	table_reconnects(cluster, 2);
	assert_true(ask(cluster, 2, ULOG_IN_SYNC, 5).given);
	assert_int_equal(ask(cluster, 2, ULOG_FLUSH, 5).error, -EIO);
}

/* The kernel had no answer for 15 s. */
TEST(a_table_that_is_introduced_twice_and_resumed_once_is_replaced)
{
	struct small_cluster *cluster = cluster_new(true);

	activate(cluster, 1);
	node_kill_daemon(cluster, 1);
	node_start(cluster, 1, false);
	table_begins_to_reconnect(cluster, 1);
	table_reconnects(cluster, 1);
	assert_true(header_on_disk(cluster, 0, 1).reconnect_open);
	pass_ms(cluster, 31000);
	assert_false(header_on_disk(cluster, 0, 1).reconnect_open);
}

/* A kernel may have written to the source alone, and its mirror was deactivated before anybody has copied that. */
TEST(the_source_stays_until_a_reconnect_was_adopted)
{
	const struct control_request begin = {.type = CONTROL_ACTIVATE, .name = MIRROR};
	struct small_cluster *cluster = cluster_new(true);

	activate(cluster, 2);
	table_begins_to_reconnect(cluster, 2);
	for (node_id_t node = 1; node <= CLUSTER_NODES; node++)
		node_kill_daemon(cluster, node);
	node_start(cluster, 2, false);
	pass_ms(cluster, 3000);
	deactivate(cluster, 2);
	assert_true(header_on_disk(cluster, 0, 2).reconnect_open);
	node_start(cluster, 1, true);
	command_begins(cluster, 1, &begin);
	leg_fails(cluster, label_on_disk(cluster, 0).source, NODE_NONE, true);
	(void)ask(cluster, 1, ULOG_FLUSH, 20);
	pass_ms(cluster, 60000);
	assert_int_equal(label_on_disk(cluster, 1).source, 0);
	assert_int_not_equal(label_on_disk(cluster, 1).legs[0].state, LEG_OUT);
}

TEST(flag_is_set_again_if_a_table_ends_while_it_is_written)
{
	struct small_cluster *cluster = cluster_new(true);

	activate(cluster, 1);
	writes_wait(cluster, true);
	table_begins_to_reconnect(cluster, 1);
	assert_true(ask(cluster, 1, ULOG_DTR, 0).given);
	writes_wait(cluster, false);
	assert_true(header_on_disk(cluster, 0, 1).reconnect_open);
}

/* The table helper waits for the reconnect, and the failure of the source waits for both. */
TEST(repeated_ctr_is_answered_while_the_source_has_failed)
{
	struct small_cluster *cluster = cluster_new(true);

	activate(cluster, 1);
	helper_gets_stuck(cluster);
	leg_fails(cluster, 0, 1, true);
	pass_ms(cluster, 5000);
	table_begins_to_reconnect(cluster, 1); /* the kernel no longer waits for this reply */
	pass_ms(cluster, 15000);
	assert_true(header_on_disk(cluster, 1, 1).reconnect_open);
	assert_int_equal(label_on_disk(cluster, 1).legs[0].state, LEG_GOOD);
	table_begins_to_reconnect(cluster, 1);
	assert_true(answer_of(cluster, 1).given);
	assert_true(ask(cluster, 1, ULOG_RESUME, 0).given);
	stuck_helper_ends(cluster, 1, 0);
	pass_ms(cluster, 45000); /* a reload clears the flag, and the headers are read again */
	assert_int_equal(label_on_disk(cluster, 1).legs[0].state, LEG_OUT);
	writes(cluster, 1, 5);
}

/* The disks show that resync with the new header, before the node has a device. */
TEST(next_incarnation_begins_with_a_full_resync_after_an_interrupted_reconnect)
{
	const struct control_request activation = command_for(CONTROL_ACTIVATE, MIRROR);
	struct small_cluster *cluster = cluster_new(true);
	uint64_t life;

	activate(cluster, 1);
	table_begins_to_reconnect(cluster, 1);
	life = header_on_disk(cluster, 0, 1).life;
	node_kill_daemon(cluster, 1);
	node_start(cluster, 1, true);
	pass_ms(cluster, 1000);
	command_is_sent(cluster, 1, &activation);
	while (header_on_disk(cluster, 0, 1).life == life || header_on_disk(cluster, 1, 1).life == life)
		assert_true(command_takes_step(cluster, 1));
	assert_false(has_device(cluster, 1));
	for (unsigned leg = 0; leg < LEGS_MIN; leg++) {
		assert_true(header_on_disk(cluster, leg, 1).reconnect_open);
		for (region_t region = 0; region < CLUSTER_REGIONS; region++)
			assert_true(dirty_on_disk(cluster, leg, 1, region));
	}
}

TEST(unmarked_write_of_an_interrupted_reconnect_reaches_the_other_leg)
{
	for (int reboots = 0; reboots <= 1; reboots++) {
		struct small_cluster *cluster = cluster_new(true);

		activate(cluster, 1);
		table_begins_to_reconnect(cluster, 1);
		node_kill_daemon(cluster, 1);
		*data_on_disk(cluster, 0, 40) = 0xdd;
		node_start(cluster, 1, reboots);
		activate(cluster, 1);
		assert_int_equal(*data_read_by(cluster, 1, 40), 0xdd);
		pass_ms(cluster, 60000);
		assert_int_equal(label_on_disk(cluster, 0).legs[1].state, LEG_GOOD);
		assert_int_equal(*data_on_disk(cluster, 1, 40), 0xdd);
		cluster_free(cluster);
	}
}

static void source_is_lost_in_a_reconnect(struct small_cluster *cluster, bool reboots)
{
	activate(cluster, 1);
	pass_ms(cluster, 1000);
	table_begins_to_reconnect(cluster, 1);
	node_kill_daemon(cluster, 1);
	leg_fails(cluster, 0, NODE_NONE, true);
	node_start(cluster, 1, reboots);
	pass_ms(cluster, 60000);
	assert_int_equal(label_on_disk(cluster, 1).legs[0].state, LEG_GOOD);
}

static void give_up_source(struct small_cluster *cluster)
{
	const struct control_request degraded = {.type = CONTROL_ACTIVATE, .name = MIRROR, .degraded = true};

	assert_int_equal(command(cluster, 1, &degraded, NULL), 0);
	pass_ms(cluster, 1000);
	assert_int_equal(label_on_disk(cluster, 1).legs[0].state, LEG_OUT);
	writes(cluster, 1, 5);
	cluster_free(cluster);
}

TEST(source_that_is_lost_in_a_reconnect_can_be_given_up)
{
	struct small_cluster *cluster = cluster_new(true);
	struct core_status *status;

	source_is_lost_in_a_reconnect(cluster, false);
	status = status_of(cluster, 1);
	assert_non_null(strstr(status->mirrors[0].trouble.help, "--degraded"));
	core_status_free(status);
	give_up_source(cluster);
}

TEST(source_that_was_lost_in_a_reconnect_can_be_given_up_after_a_reboot)
{
	struct small_cluster *cluster = cluster_new(true);

	source_is_lost_in_a_reconnect(cluster, true);
	give_up_source(cluster);
}

TEST(write_that_fails_on_the_source_is_retried_after_an_interrupted_reconnect)
{
	struct small_cluster *cluster = cluster_new(true);
	luid_t table;

	activate(cluster, 1);
	activate(cluster, 2);
	table_begins_to_reconnect(cluster, 1);
	node_kill_daemon(cluster, 1);
	members_are(cluster, 2 | 4);
	node_kill_daemon(cluster, 2);
	node_kill_daemon(cluster, 3);
	node_start(cluster, 1, false); /* without quorum the other leg stays in sync */
	pass_ms(cluster, 3000);
	assert_true(header_on_disk(cluster, 0, 1).reconnect_open);
	table = table_of(cluster, 1);
	write_fails(cluster, 1, 0);
	pass_ms(cluster, 3000);
	assert_int_not_equal(table_of(cluster, 1), table);
	assert_int_equal(errors_of_writers(cluster, 1), 0);
}

TEST(command_of_an_active_node_lapses_without_quorum)
{
	const struct control_request degraded = {.type = CONTROL_ACTIVATE, .name = MIRROR, .degraded = true};
	struct small_cluster *cluster = cluster_new(true);
	struct core_status *status;

	source_is_lost_in_a_reconnect(cluster, false);
	writes_of_node_wait(cluster, 1);
	command_begins(cluster, 1, &degraded);
	members_are(cluster, 6);
	pass_ms(cluster, 5000);
	writes_wait(cluster, false);
	members_are(cluster, 7);
	pass_ms(cluster, 20000);
	assert_int_equal(label_on_disk(cluster, 1).legs[0].state, LEG_GOOD);
	status = status_of(cluster, 1);
	assert_non_null(strstr(status->mirrors[0].trouble.help, "--degraded"));
	core_status_free(status);
	give_up_source(cluster);
}

TEST(ctr_is_answered_while_the_helper_of_a_leg_failure_waits_for_it)
{
	struct small_cluster *cluster = cluster_new(true);

	activate(cluster, 1);
	helper_gets_stuck(cluster);
	leg_fails(cluster, 1, 1, true);
	pass_ms(cluster, 3000);
	assert_true(label_on_disk(cluster, 0).proposal.wanted);
	table_begins_to_reconnect(cluster, 1);
	pass_ms(cluster, 3000);
	assert_true(answer_of(cluster, 1).given);
	assert_true(header_on_disk(cluster, 0, 1).reconnect_open);
}

/* The suspend that `activate --degraded` needs waits for the reconnect. */
TEST(ctr_is_answered_while_a_degraded_activation_suspends_the_mirror)
{
	const struct control_request degraded = {.type = CONTROL_ACTIVATE, .name = MIRROR, .degraded = true};
	struct small_cluster *cluster = cluster_new(true);

	activate(cluster, 1);
	pass_ms(cluster, 1000);
	mirror_is_suspended(cluster, 1);
	node_kill_daemon(cluster, 1);
	leg_fails(cluster, 0, NODE_NONE, true);
	helper_gets_stuck(cluster);
	node_start(cluster, 1, false);
	pass_ms(cluster, 60000);
	command_begins(cluster, 1, &degraded);
	pass_ms(cluster, 3000);
	table_begins_to_reconnect(cluster, 1);
	pass_ms(cluster, 3000);
	assert_true(header_on_disk(cluster, 1, 1).reconnect_open);
	assert_true(answer_of(cluster, 1).given);
	stuck_helper_ends(cluster, 1, 0);
	assert_int_equal(command_ends(cluster, 1, NULL), 0);
}
