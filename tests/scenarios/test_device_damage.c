/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Another program has removed a device of the mirror. */
#include <errno.h>
#include <string.h>

#include "daemon/core/managed/status.h"
#include "tests/scenarios/disk_incidents.h"
#include "tests/unit/runner.h"

static struct device_damage removed(const struct table_plan *plan)
{
	(void)plan;
	return (struct device_damage){.kind = DAMAGE_REMOVED, .device = MIRROR};
}

static struct device_damage intact(const struct table_plan *plan)
{
	(void)plan;
	return (struct device_damage){.kind = DAMAGE_NONE};
}

TEST(removal_is_reported_until_it_ends_and_not_undone)
{
	struct small_cluster *cluster = cluster_active_on(1);
	luid_t table = table_of(cluster, 1);
	struct core_status *status;

	core_inspect_devices(core_of(cluster, 1), NULL, removed);
	pass_ms(cluster, 60000);
	assert_int_equal(table_of(cluster, 1), table);
	status = status_of(cluster, 1);
	assert_int_equal(status->mirrors[0].state, MIRROR_FAILED);
	assert_int_equal(status->mirrors[0].trouble.reason, REASON_DEVICES);
	assert_string_equal(status->mirrors[0].trouble.help, "mirrorlogctl activate data");
	core_status_free(status);
	core_inspect_devices(core_of(cluster, 1), NULL, intact);
	status = status_of(cluster, 1);
	assert_int_equal(status->mirrors[0].state, MIRROR_GOOD);
	core_status_free(status);
}

TEST(activate_reloads_all_tables_and_fails_if_the_damage_stays)
{
	struct small_cluster *cluster = cluster_active_on(1);
	luid_t table = table_of(cluster, 1);

	core_inspect_devices(core_of(cluster, 1), NULL, removed);
	assert_int_equal(command(cluster, 1, &ACTIVATION, NULL), -EEXIST);
	assert_int_not_equal(table_of(cluster, 1), table);
	assert_int_not_equal(last_plan_of(cluster, 1).restack_s, 0);
	deactivate(cluster, 1);
}

TEST(activate_fails_with_the_table_helper)
{
	struct small_cluster *cluster = cluster_active_on(1);

	core_inspect_devices(core_of(cluster, 1), NULL, removed);
	helper_gets_stuck(cluster);
	command_begins(cluster, 1, &ACTIVATION);
	stuck_helper_ends(cluster, 1, -ENOMEM);
	assert_int_equal(command_ends(cluster, 1, NULL), -ENOMEM);
}

static bool is_failed_after_inspection(struct small_cluster *cluster, struct event next)
{
	struct core_status *status;
	bool is_failed;

	core_inspect_devices(core_of(cluster, 1), NULL, intact);
	next.token = UINT64_C(1) << 32; /* of the first mirror */
	core_inspect_devices(core_of(cluster, 1), &next, removed);
	status = status_of(cluster, 1);
	is_failed = status->mirrors[0].state == MIRROR_FAILED;
	core_status_free(status);
	return is_failed;
}

TEST(only_an_activation_and_the_end_of_a_helper_cause_an_inspection)
{
	struct small_cluster *cluster = cluster_active_on(1);

	assert_true(is_failed_after_inspection(cluster, (struct event){.type = EVENT_TABLES}));
	assert_true(is_failed_after_inspection(cluster,
					       (struct event){.type = EVENT_COMMAND, .command = ACTIVATION}));
	assert_false(is_failed_after_inspection(cluster, (struct event){.type = EVENT_COMMAND,
									.command.type = CONTROL_VERIFY}));
	assert_false(is_failed_after_inspection(cluster,
						(struct event){.type = EVENT_TIMER, .command = ACTIVATION}));
}

static enum damage_kind obstacle_kind;

static struct device_damage obstructed(const struct table_plan *plan)
{
	if (plan->remove != (obstacle_kind == OBSTACLE_OPEN))
		return intact(plan);
	return (struct device_damage){.kind = obstacle_kind, .device = MIRROR, .text = "is mounted on /mnt"};
}

static void assert_obstacle(struct small_cluster *cluster, enum damage_kind kind, enum mirror_state state,
			    const char *text)
{
	struct core_status *status;

	obstacle_kind = kind;
	core_inspect_devices(core_of(cluster, 1), NULL, obstructed);
	status = status_of(cluster, 1);
	assert_int_equal(status->mirrors[0].state, state);
	assert_int_equal(status->mirrors[0].trouble.reason, REASON_DEVICES);
	assert_non_null(strstr(status->mirrors[0].trouble.text, text));
	assert_string_not_equal(status->mirrors[0].trouble.help, "");
	core_status_free(status);
}

TEST(each_kind_of_damage_has_its_text)
{
	static const char *const TEXTS[] =
	    {[DAMAGE_REMOVED] = "data was removed by another program",
	     [DAMAGE_RENAMED] = "data was renamed by another program",
	     [DAMAGE_DISPLACED] = "data is now the name of a device that does not belong to this mirror",
	     [DAMAGE_TABLE] = "data has a table that another program has loaded",
	     [DAMAGE_NODE] = "data is mounted on /mnt",
	     [DAMAGE_FILE] =
		 "data has a regular file or a directory in the place of its device in /dev/mapper"};
	struct small_cluster *cluster = cluster_active_on(1);

	for (enum damage_kind kind = DAMAGE_REMOVED; kind < OBSTACLE_FILE; kind++)
		assert_obstacle(cluster, kind, MIRROR_FAILED, TEXTS[kind]);
}

/* Pacemaker would stop a mirror that has failed, and fence the node because a device is in use. */
TEST(obstacles_of_a_standby_are_named_but_fail_nothing)
{
	struct small_cluster *cluster = cluster_active_on(1);
	luid_t table = table_of(cluster, 1);

	assert_obstacle(cluster, OBSTACLE_HELD, MIRROR_GOOD, "is mounted on /mnt");
	assert_obstacle(cluster, OBSTACLE_FILE, MIRROR_GOOD, "regular file");
	assert_int_equal(command(cluster, 1, &ACTIVATION, NULL), 0);
	assert_int_equal(table_of(cluster, 1), table);
	assert_obstacle(cluster, OBSTACLE_UNPROTECTED, MIRROR_GOOD, "not protected");
	assert_int_equal(command(cluster, 1, &ACTIVATION, NULL), 0);
	assert_int_not_equal(table_of(cluster, 1), table);
}

TEST(a_blocked_demotion_or_deactivation_names_the_user_of_the_device)
{
	static const enum control_request_type TYPES[] = {CONTROL_DEMOTE, CONTROL_DEACTIVATE};

	for (size_t i = 0; i < sizeof(TYPES) / sizeof(TYPES[0]); i++) {
		struct small_cluster *cluster = cluster_active_on(1);
		struct core_status *status;

		helper_gets_stuck(cluster);
		command_begins(cluster, 1, &(struct control_request){.type = TYPES[i], .name = MIRROR});
		assert_obstacle(cluster, OBSTACLE_OPEN,
				TYPES[i] == CONTROL_DEMOTE ? MIRROR_GOOD : MIRROR_JOINING,
				"/dev/mapper/data is mounted on /mnt");
		stuck_helper_ends(cluster, 1, -EBUSY);
		assert_int_equal(command_ends(cluster, 1, NULL), -EBUSY);
		core_inspect_devices(core_of(cluster, 1), NULL, obstructed);
		status = status_of(cluster, 1);
		assert_int_equal(status->mirrors[0].trouble.reason, REASON_NONE);
		core_status_free(status);
		cluster_free(cluster);
	}
}

TEST(a_failed_table_change_fails_the_mirror_and_names_an_obstacle)
{
	struct small_cluster *cluster = cluster_active_on(1);

	only_stop_plans_work(cluster, 1);
	requests_fail(cluster, 1);
	pass_ms(cluster, 100);
	obstacle_kind = OBSTACLE_HELD;
	core_inspect_devices(core_of(cluster, 1), NULL, obstructed);
	assert_int_equal(status_on(cluster, 1).state, MIRROR_FAILED);
	assert_contains(status_on(cluster, 1).trouble.text, "or address. data is mounted on /mnt");
}

TEST(a_failed_leg_comes_before_an_obstacle_that_blocks_nothing_yet)
{
	struct small_cluster *cluster = cluster_active_on(1);

	fail_leg(cluster, 1);
	obstacle_kind = OBSTACLE_FILE;
	core_inspect_devices(core_of(cluster, 1), NULL, obstructed);
	assert_int_equal(status_on(cluster, 1).trouble.reason, REASON_LEG_OUT);
}
