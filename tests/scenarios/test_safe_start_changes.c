/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The safe start while nodes are removed or upgraded, disks move, clocks step, and mirrors end (protocol/RECORDS). */
#include <errno.h>

#include "tests/scenarios/safe_start.h"
#include "tests/scenarios/shared_steps.h"

#define LEFT_BEHIND "Leg 0 was being failed"
#define ENDED	    "destroyed or released"

static struct small_cluster *after_shutdown_of(node_id_t users)
{
	struct small_cluster *cluster = with_setting(cluster_active_on(users));

	for (node_id_t node = 1; node <= users; node++)
		deactivate(cluster, node);
	return cluster;
}

static void last_node_is_removed(struct small_cluster *cluster)
{
	node_kill_daemon(cluster, 3);
	last_node_is_unlisted(cluster, 1);
	last_node_is_unlisted(cluster, 2);
	pass_ms(cluster, 100);
}

/* --- removed nodes --- */

TEST(a_start_outlives_the_starter)
{
	struct small_cluster *cluster = after_shutdown_of(3);

	only_these_disks_work(cluster, leg_bit(1));
	assert_starts(cluster, 3);
	power_fails(cluster, leg_bit(0));
	last_node_is_removed(cluster);
	assert_waits_for_person(cluster, 1, LEFT_BEHIND);
}

TEST(a_removed_node_may_have_given_up_a_disk_alone)
{
	struct small_cluster *cluster = after_shutdown_of(3);

	only_these_disks_work(cluster, leg_bit(0));
	last_node_is_removed(cluster);
	assert_waits_for_person(cluster, 1, "outside this cluster, by node 3");
}

TEST(a_start_that_no_other_node_has_stored_outlives_the_starter)
{
	struct small_cluster *cluster = after_shutdown_of(3);

	only_these_disks_work(cluster, leg_bit(1));
	record_file_of(cluster, 1)->error = record_file_of(cluster, 2)->error = -EIO;
	assert_starts(cluster, 3);
	node_kill_daemon(cluster, 3);
	*record_file_of(cluster, 3) = (struct record_file){0};
	power_fails(cluster, leg_bit(0));
	assert_waits_for_person(cluster, 1, "no current record on node 3");
	last_node_is_removed(cluster);
	assert_waits_for_person(cluster, 1, "outside this cluster, by node 3");
}

/* Node 3 has never used the mirror. It gives up leg 0, and is lost before it becomes active. */
static void newcomer_is_lost_after_its_decision(struct small_cluster *cluster)
{
	only_these_disks_work(cluster, leg_bit(1));
	command_is_sent(cluster, 3, &FORCED_ACTIVATION);
	while (label_on_disk(cluster, 1).legs[0].state != LEG_OUT)
		assert_true(command_takes_step(cluster, 3));
	last_node_is_removed(cluster);
	node_is_dead(cluster, 3);
}

TEST(an_unfinished_start_outlives_the_starter)
{
	struct small_cluster *cluster = after_shutdown_of(2);

	newcomer_is_lost_after_its_decision(cluster);
	only_these_disks_work(cluster, leg_bit(0));
	assert_waits_for_person(cluster, 1, LEFT_BEHIND);
}

TEST(an_unfinished_start_on_an_older_epoch_outlives_the_starter)
{
	struct small_cluster *cluster = with_setting(cluster_active_on(1));

	snapshot_take(cluster, 1);
	epoch_ends(cluster, 1);
	deactivate(cluster, 1);
	snapshot_restore(cluster, 1);
	newcomer_is_lost_after_its_decision(cluster);
	only_these_disks_work(cluster, leg_bit(0));
	assert_waits_for_person(cluster, 1, LEFT_BEHIND);
}

TEST(a_start_that_was_given_up_is_forgotten_by_idle_nodes)
{
	struct small_cluster *cluster = after_shutdown_of(2);
	const struct superblock superblock = label_on_disk(cluster, 0);
	struct node_record record = {.mirror = superblock.mirror,
				     .horizon.generation = superblock.generation +
							   DEGRADED_EPOCHS * GENERATION_EPOCH};

	horizon_add(&record.horizon, &superblock.legs[1].disk);
	node_sends(cluster, 3, &(struct record){.type = RECORD_REMEMBERED, .remembered.record = record});
	power_fails(cluster, leg_bit(0));
	assert_waits_for_person(cluster, 1, LEFT_BEHIND);
	only_these_disks_work(cluster, ALL_LEGS);
	activate(cluster, 1);
	pass_ms(cluster, 2 * INTERVAL_MS);
	power_fails(cluster, leg_bit(0));
	assert_starts(cluster, 1);
}

TEST(a_node_that_was_down_learns_from_one_that_never_used_the_mirror)
{
	struct small_cluster *cluster = after_shutdown_of(1);

	node_kill_daemon(cluster, 1);
	only_these_disks_work(cluster, leg_bit(1));
	assert_int_equal(command(cluster, 3, &DEGRADED_ACTIVATION, NULL), 0);
	deactivate(cluster, 3);
	node_kill_daemon(cluster, 3);
	node_start(cluster, 1, true);
	pass_ms(cluster, 100);
	*record_file_of(cluster, 2) = *record_file_of(cluster, 3) = (struct record_file){.error = 0};
	node_start(cluster, 3, true);
	*record_file_of(cluster, 3) = (struct record_file){.error = 0};
	power_fails(cluster, leg_bit(0));
	assert_waits_for_person(cluster, 1, LEFT_BEHIND);
}

/* --- visits --- */

static void as_release_0_5_stores_it(struct record_file *file, node_id_t node)
{
	struct node_record record;

	assert_true(node_record_decode(file->sector, node, node, &record));
	record.boot = record.cluster = 0;
	record.earlier = (struct recorded_boot){0, 0};
	record.horizon = (struct horizon){.generation = 0};
	node_record_encode(&record, node, node, file->sector);
}

/* The clock was once a day ahead. The disks move to another host with the same node ID, leg 0 fails there, and they move back. */
static void visit_and_return(bool has_old_record)
{
	struct small_cluster *cluster = cluster_new_of(&(struct cluster_shape){.nodes = 1,
									       .mirrors = 1,
									       .regions = CLUSTER_REGIONS,
									       .clean = true,
									       .alone = true});
	struct record_file first_host;

	clock_is_ahead(cluster, 1, 86400);
	activate(cluster, 1);
	clock_is_ahead(cluster, 1, 0);
	deactivate(with_setting(cluster), 1);
	first_host = *record_file_of(cluster, 1);
	if (has_old_record)
		as_release_0_5_stores_it(&first_host, 1);
	node_kill_daemon(cluster, 1);
	node_is_replaced(cluster, 1);
	activate(cluster, 1);
	pass_ms(cluster, 10000);
	first_disk_dies(cluster);
	deactivate(cluster, 1);
	node_kill_daemon(cluster, 1);
	*record_file_of(cluster, 1) = first_host;
	only_these_disks_work(cluster, leg_bit(0));
	node_is_put_back(cluster, 1);
	assert_waits_for_person(cluster, 1, "no current record on node 1");
	cluster_free(cluster);
}

TEST(a_visit_shows_whatever_the_clocks_did)
{
	visit_and_return(false);
	visit_and_return(true);
}

TEST(a_machine_does_not_repeat_the_stamp_of_another)
{
	struct small_cluster *cluster = after_shutdown_of(1);

	node_kill_daemon(cluster, 1);
	node_is_replaced(cluster, 1);
	record_file_of(cluster, 1)->hangs = true;
	activate(cluster, 1);
	assert_true(heartbeats_on_disk(cluster, 0).nodes[0].newest.stamp == STAMP_FOREIGN);
}

/* Node 3 stands for another cluster, which could start on the other disk. The records of this one know nothing of it. */
TEST(only_the_cluster_of_the_last_user_starts)
{
	struct small_cluster *cluster = cluster_new(true);

	last_node_is_removed(cluster);
	activate(cluster, 1);
	deactivate(with_setting(cluster), 1);
	node_start(cluster, 3, true);
	activate(cluster, 3);
	deactivate(cluster, 3);
	last_node_is_removed(cluster);
	only_these_disks_work(cluster, leg_bit(0));
	assert_waits_for_person(cluster, 1, "outside this cluster, by node 3");
	only_these_disks_work(cluster, ALL_LEGS);
	activate(cluster, 1);
	deactivate(cluster, 1);
	only_these_disks_work(cluster, leg_bit(0));
	assert_starts(cluster, 1);
}

TEST(a_clock_step_does_not_prevent_a_start)
{
	struct small_cluster *cluster = with_setting(cluster_active_on(1));

	clock_is_ahead(cluster, 1, 86400);
	pass_ms(cluster, 61000);
	clock_is_ahead(cluster, 1, 0);
	power_fails(cluster, leg_bit(0));
	assert_starts(cluster, 1);
}

/* --- upgrades --- */

TEST(records_of_release_0_5_allow_a_start)
{
	struct small_cluster *cluster = with_setting(cluster_active_on(3));

	deactivate(cluster, 2);
	for (node_id_t node = 1; node <= 3; node++)
		as_release_0_5_stores_it(record_file_of(cluster, node), node);
	power_fails(cluster, leg_bit(0));
	record_file_of(cluster, 3)->hangs = true;
	assert_starts(cluster, 1);
}

/* --- the end of a mirror --- */

TEST(an_end_reaches_a_node_that_was_down)
{
	struct small_cluster *cluster = after_shutdown_of(1);
	const struct uuid mirror = label_on_disk(cluster, 0).mirror;
	struct control_request ended = command_for(CONTROL_ENDED, MIRROR);

	node_kill_daemon(cluster, 1);
	assert_int_equal(command(cluster, 3, &ended, NULL), -EINVAL);
	uuid_format(&mirror, ended.name);
	assert_int_equal(command(cluster, 3, &ended, NULL), -EAGAIN);
	pass_ms(cluster, 100);
	assert_int_equal(command(cluster, 3, &ended, NULL), 0);
	*record_file_of(cluster, 3) = (struct record_file){.error = 0};
	node_kill_daemon(cluster, 3);
	node_start(cluster, 3, true);
	node_start(cluster, 1, true);
	only_these_disks_work(cluster, leg_bit(0));
	assert_waits_for_person(cluster, 1, ENDED);
}

TEST(an_end_without_a_daemon_lasts_until_the_mirror_is_used)
{
	struct small_cluster *cluster = after_shutdown_of(1);
	const struct uuid mirror = label_on_disk(cluster, 0).mirror;

	*record_file_of(cluster, 3) = (struct record_file){.error = 0};
	node_record_end(record_file_of(cluster, 3)->sector, &mirror);
	power_fails(cluster, leg_bit(0));
	assert_waits_for_person(cluster, 1, ENDED);
	assert_int_equal(command(cluster, 1, &DEGRADED_ACTIVATION, NULL), 0);
	only_these_disks_work(cluster, ALL_LEGS);
	re_add_leg(cluster, 1);
	pass_ms(cluster, 10000);
	power_fails(cluster, leg_bit(1));
	assert_starts(cluster, 1);
}

TEST(a_leftover_that_lacks_no_member_needs_a_command)
{
	struct small_cluster *cluster = cluster_active_on(1);
	const struct uuid mirror = label_on_disk(cluster, 0).mirror;

	first_disk_dies(cluster);
	deactivate(cluster, 1);
	pass_ms(cluster, 100);
	node_record_end(record_file_of(cluster, 3)->sector, &mirror);
	power_fails(cluster, leg_bit(1));
	assert_activation_refused(cluster, 1, ENDED);
	assert_int_equal(command(cluster, 1, &DEGRADED_ACTIVATION, NULL), 0);
	pass_ms(cluster, 100);
	power_fails(cluster, leg_bit(1));
	activate(cluster, 2);
}

/* --- the delay --- */

TEST(an_old_refusal_does_not_use_up_the_delay)
{
	enum { MUCH_LATER, AFTER_USE, OTHER_DISK, CASES };

	for (unsigned i = 0; i < CASES; i++) {
		struct small_cluster *cluster = after_shutdown_of(2);

		node_kill_daemon(cluster, 3);
		only_these_disks_work(cluster, leg_bit(0));
		assert_waits_for_person(cluster, 2, "no answer from node 3");
		node_start(cluster, 3, true);
		only_these_disks_work(cluster, ALL_LEGS);
		pass_ms(cluster, i == MUCH_LATER ? 60000 : 100);
		if (i == AFTER_USE) {
			activate(cluster, 1);
			deactivate(cluster, 1);
		}
		only_these_disks_work(cluster, leg_bit(i == OTHER_DISK));
		assert_starts(cluster, 2);
		cluster_free(cluster);
	}
}

/* The visitor has had an error from leg 0 during its activation, so that disk got only its slot header. */
TEST(a_visit_shows_without_a_heartbeat)
{
	static uint8_t superblocks[SUPERBLOCK_AREA_BYTES];
	struct small_cluster *cluster = after_shutdown_of(1);
	struct record_file first_host = *record_file_of(cluster, 1);

	memcpy(superblocks, metadata_on_disk(cluster, 0), sizeof(superblocks));
	node_kill_daemon(cluster, 1);
	node_is_replaced(cluster, 1);
	activate(cluster, 1);
	first_disk_dies(cluster);
	for (node_id_t node = 1; node <= CLUSTER_NODES; node++) {
		node_kill_daemon(cluster, node);
		*record_file_of(cluster, node) = (struct record_file){0};
	}
	memcpy(metadata_on_disk(cluster, 0), superblocks, sizeof(superblocks));
	*record_file_of(cluster, 1) = first_host;
	only_these_disks_work(cluster, leg_bit(0));
	node_is_put_back(cluster, 1);
	node_start(cluster, 2, true);
	node_start(cluster, 3, true);
	assert_waits_for_person(cluster, 1, "the record may be behind on node 1");
}
