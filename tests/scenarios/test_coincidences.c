/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Several faults meet within one activation or leg change. */
#include <errno.h>

#include "tests/scenarios/more_legs.h"

/* The devices are open, so they stay. The node then finds disk 1 again, and loses it before the heartbeat check. */
static void a_failed_activation_votes_to_fail_an_unchecked_disk(void **state)
{
	struct small_cluster *cluster = cluster_active_on(1);

	(void)state;
	deactivate(cluster, 1);
	helper_gets_stuck(cluster);
	command_begins(cluster, 1, &ACTIVATION);
	pass_ms(cluster, 3000);
	mirror_is_open(cluster, 1, true);
	leg_fails(cluster, 1, 1, true);
	pass_ms(cluster, 2 * INTERVAL_MS);
	assert_failure_proposed(cluster, leg_bit(1));

	leg_fails(cluster, 1, 1, false);
	reads_wait(cluster, 1, true);
	stuck_helper_ends(cluster, 1, -EIO);
	assert_int_equal(command_ends(cluster, 1, NULL), -EIO);
	leg_fails(cluster, 1, 1, true);
	reads_end_in_errors(cluster);
	reads_wait(cluster, 1, false);
	assert_failure_proposed(cluster, leg_bit(1));

	pass_ms(cluster, 2 * INTERVAL_MS);
	assert_legs(cluster, "go");
	writes_byte(cluster, 1, 5, 0xab);
	cluster_free(cluster);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(a_failed_activation_votes_to_fail_an_unchecked_disk),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
