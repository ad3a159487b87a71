/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A node that cannot drain its mirror suspends all legs, so that the others can continue. */
#include <errno.h>

#include "tests/scenarios/more_legs.h"

#define HELD 5 /* a region with a write in flight */

static void disks_fail_for(struct small_cluster *cluster, node_id_t node, bool fail)
{
	for (unsigned leg = 0; leg < 3; leg++)
		leg_fails(cluster, leg, node, fail);
}

static void restart_without_disks(struct small_cluster *cluster, node_id_t node)
{
	node_kill_daemon(cluster, node);
	disks_fail_for(cluster, node, true);
	node_start(cluster, node, false);
}

static struct small_cluster *node_3_is_frozen(void)
{
	struct small_cluster *cluster = cluster_with_legs(3);

	writes(cluster, 3, HELD);
	restart_without_disks(cluster, 3);
	pass_ms(cluster, 20000);
	return cluster;
}

static void daemon_without_disks_does_not_hold_up_a_failure(void **state)
{
	struct small_cluster *cluster = node_3_is_frozen();

	(void)state;
	leg_fails(cluster, 2, 1, true);
	await_legs(cluster, "ggo");
	writes_byte(cluster, 1, 9, 0xab);
	assert_int_equal(work_of(cluster).effects[EFFECT_EXPEL], 0);
	cluster_free(cluster);
}

static void frozen_incarnation_does_not_continue_after_another_restart(void **state)
{
	struct small_cluster *cluster = node_3_is_frozen();
	uint64_t incarnation = header_on_disk(cluster, 0, 3).life;

	(void)state;
	node_kill_daemon(cluster, 3);
	disks_fail_for(cluster, 3, false);
	node_start(cluster, 3, false);
	pass_ms(cluster, 5000);
	assert_int_not_equal(header_on_disk(cluster, 0, 3).life, incarnation);
	writes_byte(cluster, 3, 9, 0xab);
	assert_byte_on(cluster, 7, 9, 0xab);
	cluster_free(cluster);
}

static void marks_stay_until_the_frozen_legs_have_drained(void **state)
{
	struct small_cluster *cluster = node_3_is_frozen();

	(void)state;
	helper_gets_stuck(cluster);
	disks_fail_for(cluster, 3, false);
	pass_ms(cluster, 120000);
	assert_true(last_plan_of(cluster, 3).replace);
	assert_true(marked_on_disk(cluster, 0, 3, HELD));
	assert_int_equal(regions_copied_to(cluster, 1), 0);
	stuck_helper_ends(cluster, 3, -EIO);
	pass_ms(cluster, 10000);
	assert_int_equal(regions_copied_to(cluster, 1), 1);
	cluster_free(cluster);
}

static void no_leg_joins_without_a_frozen_node(void **state)
{
	struct small_cluster *cluster = node_3_is_frozen();
	const struct control_request re_add = change_of(cluster, 2, LEG_BUILDING);

	(void)state;
	succeeds(cluster, 1, change_of(cluster, 2, LEG_OUT));
	command_begins(cluster, 1, &re_add);
	pass_ms(cluster, 15000);
	assert_int_not_equal(command_ends(cluster, 1, NULL), 0);
	assert_legs(cluster, "ggo");
	assert_contains(last_answer_of(cluster, 1), "node 3 has lost its disks");
	cluster_free(cluster);
}

static void node_whose_drain_keeps_failing_freezes_and_keeps_its_marks(void **state)
{
	struct small_cluster *cluster = cluster_with_legs(3);

	(void)state;
	writes(cluster, 3, HELD);
	writes(cluster, 2, HELD);
	failure_awaits_votes(cluster, leg_bit(0));
	only_stop_plans_work(cluster, 3);
	disks_fail_for(cluster, 3, true);
	pass_ms(cluster, 15000);
	votes_resume(cluster);
	await_legs(cluster, "ogg");
	pass_ms(cluster, 10000);
	assert_int_equal(role_of(cluster, 3), MEMBER_STOPPED);
	node_crashes(cluster, 2);
	pass_ms(cluster, 10000);
	assert_int_equal(regions_copied_to(cluster, 2), 0);
	node_crashes(cluster, 3);
	pass_ms(cluster, 10000);
	assert_int_not_equal(regions_copied_to(cluster, 2), 0);
	cluster_free(cluster);
}

/* It does not wait until it must halt, because all writes wait for its vote. */
static void node_whose_plans_keep_failing_votes_with_frozen_legs(void **state)
{
	struct small_cluster *cluster = cluster_with_legs(3);
	uint64_t incarnation = header_on_disk(cluster, 0, 3).life;

	(void)state;
	only_stop_plans_work(cluster, 3);
	leg_fails(cluster, 2, 1, true);
	pass_ms(cluster, 8000);
	assert_legs(cluster, "ggo");
	assert_true(leg_is_suspended(cluster, 3, 2));
	only_stop_plans_work(cluster, NODE_NONE);
	pass_ms(cluster, 3000);
	assert_false(leg_is_suspended(cluster, 3, 0));
	assert_int_equal(header_on_disk(cluster, 0, 3).life, incarnation);
	writes_byte(cluster, 3, 9, 0xab);
	cluster_free(cluster);
}

static void range_lock_of_a_frozen_node_holds_up_no_write(void **state)
{
	struct small_cluster *cluster = cluster_with_legs(3);

	(void)state;
	writes(cluster, 3, HELD);
	copies_wait(cluster, true);
	node_crashes(cluster, 3);
	pass_ms(cluster, 1000);
	restart_without_disks(cluster, 1);
	assert_false(ask(cluster, 2, ULOG_FLUSH, HELD).given);
	pass_ms(cluster, 20000);
	assert_int_not_equal(header_on_disk(cluster, 0, 1).lock.count, 0);
	assert_true(answer_of(cluster, 2).given);
	cluster_free(cluster);
}

static void daemon_keeps_its_incarnation_if_no_other_node_gains(void **state)
{
	struct small_cluster *cluster = cluster_active_on(1);
	uint64_t incarnation = header_on_disk(cluster, 0, 1).life;

	(void)state;
	restart_without_disks(cluster, 1);
	pass_ms(cluster, 60000);
	leg_fails(cluster, 0, 1, false);
	await_legs(cluster, "go");
	assert_int_equal(header_on_disk(cluster, 0, 1).life, incarnation);
	cluster_free(cluster);
}

/* The drain could wait for a log reconnect, and that for the disks. */
static void inherited_table_is_not_drained_without_the_disks(void **state)
{
	struct small_cluster *cluster = cluster_with_legs(3);

	(void)state;
	failure_awaits_votes(cluster, leg_bit(2));
	node_kill_daemon(cluster, 3);
	only_stop_plans_work(cluster, 3);
	node_start(cluster, 3, false);
	pass_ms(cluster, 500);
	only_stop_plans_work(cluster, NODE_NONE);
	disks_fail_for(cluster, 3, true);
	pass_ms(cluster, 15000);
	assert_int_equal(role_of(cluster, 3), MEMBER_STOPPED);
	assert_true(last_plan_of(cluster, 3).stop);
	cluster_free(cluster);
}

/* A table with errors on all legs fails the writes that the thaw releases. */
static void errors_of_a_frozen_table_show_in_the_status(void **state)
{
	struct small_cluster *cluster = node_3_is_frozen();
	struct core_status *status;

	(void)state;
	health_is(cluster, 3, "DDD");
	pass_ms(cluster, 30000);
	disks_fail_for(cluster, 3, false);
	for (unsigned ms = 0; leg_is_suspended(cluster, 3, 0); ms += 100) {
		assert_true(ms < 30000);
		pass_ms(cluster, 100);
	}
	pass_ms(cluster, 2000);
	status = status_of(cluster, 3);
	assert_true(status->mirrors[0].io_errors);
	core_status_free(status);
	cluster_free(cluster);
}

static void open_proposal_to_join_still_needs_a_node_that_freezes(void **state)
{
	struct small_cluster *cluster = cluster_with_legs(3);
	const struct control_request re_add = change_of(cluster, 2, LEG_BUILDING);

	(void)state;
	succeeds(cluster, 1, change_of(cluster, 2, LEG_OUT));
	restart_without_disks(cluster, 3);
	pass_ms(cluster, 10000);
	command_begins(cluster, 1, &re_add);
	pass_ms(cluster, 15000);
	assert_int_equal(command_ends(cluster, 1, NULL), -EAGAIN);
	assert_legs(cluster, "ggo");
	cluster_free(cluster);
}

/* Each such proposal would hold up all writes until its abort. */
static void rebuild_is_not_proposed_while_a_node_is_frozen(void **state)
{
	struct small_cluster *cluster = node_3_is_frozen();
	uint64_t generation = newest_label(cluster).generation;

	(void)state;
	requests_fail(cluster, 2);
	pass_ms(cluster, 15000);
	assert_int_equal(newest_label(cluster).generation, generation);
	disks_fail_for(cluster, 3, false);
	pass_ms(cluster, 60000);
	assert_true(newest_label(cluster).generation > generation);
	cluster_free(cluster);
}

/* Nobody expels it, so the resource agent must have it fenced. */
static void frozen_node_is_stranded(void **state)
{
	struct small_cluster *cluster = node_3_is_frozen();
	struct core_status *status = status_of(cluster, 3);

	(void)state;
	assert_int_not_equal(status->mirrors[0].stranded_ns, 0);
	core_status_free(status);
	cluster_free(cluster);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(open_proposal_to_join_still_needs_a_node_that_freezes),
	    cmocka_unit_test(rebuild_is_not_proposed_while_a_node_is_frozen),
	    cmocka_unit_test(frozen_node_is_stranded),
	    cmocka_unit_test(errors_of_a_frozen_table_show_in_the_status),
	    cmocka_unit_test(daemon_without_disks_does_not_hold_up_a_failure),
	    cmocka_unit_test(frozen_incarnation_does_not_continue_after_another_restart),
	    cmocka_unit_test(marks_stay_until_the_frozen_legs_have_drained),
	    cmocka_unit_test(no_leg_joins_without_a_frozen_node),
	    cmocka_unit_test(node_whose_drain_keeps_failing_freezes_and_keeps_its_marks),
	    cmocka_unit_test(node_whose_plans_keep_failing_votes_with_frozen_legs),
	    cmocka_unit_test(range_lock_of_a_frozen_node_holds_up_no_write),
	    cmocka_unit_test(daemon_keeps_its_incarnation_if_no_other_node_gains),
	    cmocka_unit_test(inherited_table_is_not_drained_without_the_disks),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
