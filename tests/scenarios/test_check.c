/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What `mirrorlogctl check NAME` says of a real core, also between the steps of a command. */
#include <errno.h>
#include <stdio.h>

#include "daemon/core/timers.h"
#include "daemon/ctl/monitor/watch.h"
#include "daemon/status/managed_json.h"
#include "tests/scenarios/more_legs.h"
#include "tests/unit/runner.h"

static char line[4096];

static enum health check_on(struct small_cluster *cluster, node_id_t node)
{
	struct core_status *status = status_of(cluster, node);
	struct json_object *object = managed_status_json(status);
	FILE *out = fmemopen(line, sizeof(line), "w");
	enum health health = check_print(out, object, MIRROR, true);

	assert_int_equal(fclose(out), 0);
	json_object_put(object);
	core_status_free(status);
	return health;
}

static void assert_check(struct small_cluster *cluster, node_id_t node, enum health health, const char *part)
{
	if (check_on(cluster, node) != health || strstr(line, part) == NULL)
		fail_msg("node %u: expected %s with \"%s\", but got %s", node, health_word(health), part,
			 line);
}

static void assert_all_ok(struct small_cluster *cluster)
{
	for (node_id_t node = 1; node <= CLUSTER_NODES; node++)
		assert_check(cluster, node, HEALTH_OK, "");
}

/* Slow disks stretch each step of the leg changes, so that the checks fall between them. */
static void assert_ok_throughout(struct small_cluster *cluster, struct control_request request,
				 const char *letters)
{
	for (unsigned leg = 0; leg < LEGS; leg++)
		leg_takes_ms(cluster, leg, NODE_NONE, 20);
	command_is_sent(cluster, 1, &request);
	while (command_takes_step(cluster, 1))
		assert_all_ok(cluster);
	for (unsigned step = 0; step < 1500; step++) {
		pass_ms(cluster, 10);
		assert_all_ok(cluster);
	}
	assert_legs(cluster, letters);
}

/* --- planned changes --- */

TEST(a_move_of_either_leg_is_never_a_warning)
{
	for (unsigned old_leg = 0; old_leg < 2; old_leg++) {
		struct small_cluster *cluster = cluster_with_legs(2);

		assert_ok_throughout(cluster, replacement_of(cluster, old_leg, 2),
				     old_leg == 0 ? "-gg" : "g-g");
		cluster_free(cluster);
	}
}

TEST(adding_and_removing_further_legs_is_never_a_warning)
{
	struct small_cluster *cluster = cluster_with_legs(2);

	assert_ok_throughout(cluster, addition_of(cluster, 2), "ggg");
	assert_ok_throughout(cluster, addition_of(cluster, 3), "gggg");
	assert_ok_throughout(cluster, removal_of(cluster, 1), "g-gg");
}

TEST(a_late_vote_on_a_planned_change_is_a_warning_only_if_it_lasts)
{
	struct small_cluster *cluster = cluster_with_legs(3);
	const struct control_request removal = removal_of(cluster, 2);

	tables_of_node_wait(cluster, 2);
	command_begins(cluster, 1, &removal);
	pass_ms(cluster, DISK_SILENT_NS / NS_PER_MS / 2);
	assert_check(cluster, 1, HEALTH_OK, "");
	pass_ms(cluster, DISK_SILENT_NS / NS_PER_MS);
	assert_check(cluster, 1, HEALTH_WARNING, "waits for node 2");
}

/* --- redundancy --- */

TEST(a_failed_leg_is_a_warning_that_says_what_is_left)
{
	struct small_cluster *cluster = cluster_with_legs(3);

	succeeds(cluster, 1, change_of(cluster, 2, LEG_OUT));
	assert_check(cluster, 2, HEALTH_WARNING, "data degraded, still redundant with 2 of 3 legs: leg 2");
	succeeds(cluster, 1, change_of(cluster, 1, LEG_OUT));
	assert_check(cluster, 2, HEALTH_WARNING, "data degraded, no redundancy: leg 1");
}

TEST(a_rebuild_is_a_warning_only_without_two_legs_in_sync)
{
	for (unsigned legs = 2; legs <= LEGS; legs++) {
		struct small_cluster *cluster = cluster_with_legs(legs);

		succeeds(cluster, 1, change_of(cluster, 1, LEG_OUT));
		writes_byte(cluster, 1, 5, 0xee);
		copies_wait(cluster, true);
		succeeds(cluster, 1, change_of(cluster, 1, LEG_BUILDING));
		assert_int_equal(status_on(cluster, 1).legs[1].state, LEG_BUILDING);
		if (legs == 2)
			assert_check(cluster, 1, HEALTH_WARNING, "data copying, no redundancy");
		else
			assert_all_ok(cluster);
		cluster_free(cluster);
	}
}

TEST(the_first_resync_has_no_redundancy)
{
	struct small_cluster *cluster = cluster_new(false);

	copies_wait(cluster, true);
	activate(cluster, 1);
	assert_check(cluster, 1, HEALTH_WARNING, "data copying, no redundancy");
	copies_wait(cluster, false);
	await_legs(cluster, "gg");
	assert_check(cluster, 1, HEALTH_OK, "");
}

/* --- the device --- */

static void assert_ok_only_with_device(struct small_cluster *cluster, enum control_request_type type)
{
	const struct control_request request = command_for(type, MIRROR);

	command_is_sent(cluster, 1, &request);
	while (command_takes_step(cluster, 1))
		if (!has_device(cluster, 1))
			assert_check(cluster, 1, HEALTH_CRITICAL, "");
}

TEST(an_activation_is_critical_until_the_device_exists)
{
	struct small_cluster *cluster = cluster_new(true);

	assert_ok_only_with_device(cluster, CONTROL_ACTIVATE);
	assert_check(cluster, 1, HEALTH_OK, "active mirrors: 1\n");
	assert_ok_only_with_device(cluster, CONTROL_DEACTIVATE);
	assert_check(cluster, 1, HEALTH_CRITICAL, "data is not active");
}

TEST(a_failed_leg_does_not_hide_that_the_device_is_missing)
{
	struct small_cluster *cluster = cluster_with_legs(2);
	const struct control_request activation = command_for(CONTROL_ACTIVATE, MIRROR);

	succeeds(cluster, 1, change_of(cluster, 1, LEG_OUT));
	deactivate(cluster, 1);
	helper_gets_stuck(cluster);
	command_begins(cluster, 1, &activation);
	pass_ms(cluster, 1000);
	assert_check(cluster, 1, HEALTH_CRITICAL, "deactivated on this node: creating the devices");
}

TEST(a_device_that_stays_suspended_is_critical_even_if_it_is_not_open)
{
	struct small_cluster *cluster = cluster_with_legs(2);
	const struct uuid mirror = newest_label(cluster).mirror;
	struct io_sample sample = {.mirror.suspended = true};

	for (unsigned seconds = 0; seconds <= IO_OUTAGE_S; seconds++) {
		assert_check(cluster, 1, HEALTH_OK, "");
		pass_ms(cluster, 1000);
		core_take_sample(core_of(cluster, 1), cluster_now_ns(cluster), &mirror, &sample);
	}
	assert_check(cluster, 1, HEALTH_CRITICAL, "data failed: the mirror's device is suspended");
	pass_ms(cluster, 1000);
	sample.mirror.suspended = false;
	core_take_sample(core_of(cluster, 1), cluster_now_ns(cluster), &mirror, &sample);
	assert_check(cluster, 1, HEALTH_OK, "");
}

TEST(a_standby_is_ok_while_some_node_is_the_writer)
{
	const struct cluster_shape shape = {.nodes = 2,
					    .mirrors = 1,
					    .regions = CLUSTER_REGIONS,
					    .clean = true,
					    .has_one_writer = true};
	struct small_cluster *cluster = cluster_new_of(&shape);
	const struct control_request promotion = command_for(CONTROL_PROMOTE, MIRROR);

	activate(cluster, 1);
	activate(cluster, 2);
	assert_check(cluster, 2, HEALTH_CRITICAL, "data has no writer");
	helper_gets_stuck(cluster);
	command_begins(cluster, 1, &promotion);
	pass_ms(cluster, 1000);
	assert_false(status_on(cluster, 1).is_standby);
	assert_check(cluster, 1, HEALTH_CRITICAL, "creating the devices");
	stuck_helper_ends(cluster, 1, -EIO);
	assert_int_equal(command_ends(cluster, 1, NULL), 0);
	assert_check(cluster, 1, HEALTH_OK, "active mirrors: 1\n");
	assert_check(cluster, 2, HEALTH_OK, "(1 as a standby)");
}

/* --- a failed disk that is back --- */

#define SEARCH_MS (POLL_IDLE_NS / NS_PER_MS + 1000)

static bool is_reported_back(struct small_cluster *cluster, node_id_t node)
{
	pass_ms(cluster, SEARCH_MS);
	assert_check(cluster, node, HEALTH_WARNING, "leg 1");
	assert_int_equal(strstr(line, "is readable") != NULL,
			 *status_on(cluster, node).legs[1].returned_path != '\0');
	return strstr(line, "is readable") != NULL;
}

static struct small_cluster *cluster_without_leg_1(void)
{
	struct small_cluster *cluster = cluster_with_legs(2);

	only_these_disks_work(cluster, leg_bit(0));
	await_legs(cluster, "go");
	return cluster;
}

TEST(each_node_says_whether_it_can_read_the_failed_disk)
{
	struct small_cluster *cluster = cluster_without_leg_1();

	assert_false(is_reported_back(cluster, 1));
	leg_fails(cluster, 1, NODE_NONE, false);
	leg_fails(cluster, 1, 2, true);
	assert_false(is_reported_back(cluster, 2));
	assert_check(
	    cluster, 1, HEALTH_WARNING,
	    "The disk of leg 1 is readable again on this node, as /dev/sdb. Next: mirrorlogctl re-add");
	leg_fails(cluster, 1, NODE_NONE, true);
	assert_false(is_reported_back(cluster, 1));
}

TEST(a_disk_that_an_administrator_has_failed_is_reported_by_the_first_search)
{
	struct small_cluster *cluster = cluster_with_legs(2);

	succeeds(cluster, 1, change_of(cluster, 1, LEG_OUT));
	assert_true(is_reported_back(cluster, 1));
	assert_check(cluster, 1, HEALTH_WARNING, "is readable on this node");
}

TEST(a_disk_that_fails_again_after_its_re_add_is_not_reported_back)
{
	struct small_cluster *cluster = cluster_without_leg_1();

	leg_fails(cluster, 1, NODE_NONE, false);
	assert_true(is_reported_back(cluster, 1));
	succeeds(cluster, 1, change_of(cluster, 1, LEG_BUILDING));
	await_legs(cluster, "gg");
	only_these_disks_work(cluster, leg_bit(0));
	await_legs(cluster, "go");
	assert_string_equal(status_on(cluster, 1).legs[1].returned_path, "");
}

TEST(a_former_disk_of_the_failed_leg_is_not_reported_back)
{
	struct small_cluster *cluster = cluster_without_leg_1();
	struct superblock former = label_on_disk(cluster, 1);

	former.legs[1].disk.bytes[0] ^= 1;
	memset(metadata_on_disk(cluster, 1), 0, SUPERBLOCK_AREA_BYTES);
	label_write(&former, metadata_on_disk(cluster, 1));
	leg_fails(cluster, 1, NODE_NONE, false);
	assert_false(is_reported_back(cluster, 1));
}

TEST(a_disk_that_re_add_would_refuse_is_not_reported_back)
{
	struct small_cluster *cluster = cluster_without_leg_1();

	leg_fails(cluster, 1, NODE_NONE, false);
	disk_changes(cluster, 1, NODE_NONE, (struct disk_change){.read_only = true});
	assert_false(is_reported_back(cluster, 1));
	disk_changes(cluster, 1, NODE_NONE, (struct disk_change){});
	assert_true(is_reported_back(cluster, 1));
	snapshot_take(cluster, 1);
	snapshot_appears(cluster, 1);
	assert_false(is_reported_back(cluster, 1));
}

TEST(a_disk_that_was_rolled_back_is_not_reported_back)
{
	struct small_cluster *cluster = cluster_with_legs(2);

	snapshot_take(cluster, 1);
	pass_ms(cluster, 5000);
	snapshot_restore(cluster, 1);
	await_legs(cluster, "go");
	for (node_id_t node = 1; node <= CLUSTER_NODES; node++)
		assert_false(is_reported_back(cluster, node));
}
