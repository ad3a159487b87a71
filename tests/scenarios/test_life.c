/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The liveness check, for each proof of death and for activations (protocol/FENCING). */
#include <errno.h>
#include <string.h>

#include "tests/scenarios/disk_incidents.h"
#include "tests/unit/runner.h"

static const struct control_request CONFIRMATION = {.type = CONTROL_CONFIRM_DEAD, .node = 3},
				    FORCED = {.type = CONTROL_CONFIRM_DEAD_FORCED, .node = 3};

/* Nodes 1 and 3 use the mirror, and the daemon of node 3 has left the group. */
static struct small_cluster *with_lost_writer(enum fencing mode)
{
	struct small_cluster *cluster = cluster_new(true);

	for (node_id_t node = 1; node <= 3; node++)
		node_changes_fencing(cluster, node, mode);
	members_are(cluster, 7);
	activate(cluster, 1);
	activate(cluster, 3);
	pass_ms(cluster, 3 * INTERVAL_MS);
	writes(cluster, 3, 5);
	data_on_disk(cluster, 0, 5)[0] = 0xcd;
	node_kill_daemon(cluster, 3);
	return cluster;
}

static void node_3_beats(struct small_cluster *cluster, unsigned leg, bool has_rebooted)
{
	struct heartbeat next = heartbeats_on_disk(cluster, leg).nodes[2].newest;

	next.count++;
	next.boot += has_rebooted;
	next.pairs[0].shared++;
	heartbeat_encode(&next, 3, metadata_on_disk(cluster, leg) + heartbeat_block_offset(3, next.count));
}

static void lost_writer_runs(struct small_cluster *cluster, unsigned intervals)
{
	for (unsigned i = 0; i < intervals; i++) {
		for (unsigned leg = 0; leg < LEGS_MIN; leg++)
			node_3_beats(cluster, leg, false);
		pass_ms(cluster, INTERVAL_MS);
	}
}

static bool is_recovered(const struct small_cluster *cluster)
{
	return header_on_disk(cluster, 0, 1).adopted[2] != 0;
}

static void ends_only_by_confirmation(struct small_cluster *cluster)
{
	pass_ms(cluster, 5 * INTERVAL_MS);
	assert_false(is_recovered(cluster));
	assert_contains(status_on(cluster, 1).trouble.help, "confirm-dead 3");
	assert_int_equal(command(cluster, 1, &CONFIRMATION, NULL), 0);
	pass_ms(cluster, 100);
	assert_true(is_recovered(cluster));
	assert_int_equal(status_on(cluster, 1).lost_writes_s, 0);
	cluster_free(cluster);
}

/* --- proofs --- */

TEST(a_second_boot_does_not_outrank_heartbeats)
{
	struct small_cluster *cluster = with_lost_writer(FENCING_NONE);

	lost_writer_runs(cluster, 2);
	node_start(cluster, 3, true);
	command_begins(cluster, 3, &ACTIVATION);
	lost_writer_runs(cluster, 4);
	assert_contains(last_answer_of(cluster, 3), "another host writes heartbeats");
	assert_contains(last_error_of(cluster, 1), "still writes");
	ends_only_by_confirmation(cluster);
}

TEST(a_real_reboot_costs_no_further_wait)
{
	struct small_cluster *cluster = with_lost_writer(FENCING_NONE);

	pass_ms(cluster, 4 * INTERVAL_MS);
	node_start(cluster, 3, true);
	pass_ms(cluster, 100);
	assert_true(is_recovered(cluster));
	command_begins(cluster, 3, &ACTIVATION);
	pass_ms(cluster, 100);
	assert_true(status_on(cluster, 3).active);
}

TEST(a_dead_record_does_not_outrank_heartbeats)
{
	struct small_cluster *cluster = with_lost_writer(FENCING_NONE);

	node_sends(cluster, 2,
		   &(struct record){.type = RECORD_DEAD,
				    .dead = {.node = 3, .boot = header_on_disk(cluster, 0, 3).boot}});
	lost_writer_runs(cluster, 4);
	ends_only_by_confirmation(cluster);
}

TEST(a_verdict_awaits_the_first_heartbeat_of_a_new_incarnation)
{
	struct small_cluster *cluster = with_lost_writer(FENCING_DLM);
	struct slot_header header = header_on_disk(cluster, 0, 3);

	pass_ms(cluster, 4 * INTERVAL_MS);
	header.life++;
	for (unsigned leg = 0; leg < LEGS_MIN; leg++)
		slot_header_encode(&header, 3, metadata_on_disk(cluster, leg) + superblock_header_offset(3));
	writes(cluster, 1, 1);
	node_is_fenced(cluster, 3);
	pass_ms(cluster, INTERVAL_MS);
	lost_writer_runs(cluster, 4);
	ends_only_by_confirmation(cluster);
}

TEST(a_writer_is_not_confirmed_dead)
{
	struct small_cluster *cluster = with_lost_writer(FENCING_NONE);

	command_begins(cluster, 1, &CONFIRMATION);
	node_is_replaced(cluster, 3);
	lost_writer_runs(cluster, 4);
	assert_int_equal(command_ends(cluster, 1, NULL), -ETXTBSY);
	ends_only_by_confirmation(cluster);
}

TEST(an_interrupted_confirmation_does_nothing)
{
	struct small_cluster *cluster = with_lost_writer(FENCING_NONE);

	command_begins(cluster, 1, &CONFIRMATION);
	command_is_interrupted(cluster, 1);
	ends_only_by_confirmation(cluster);
}

TEST(unreadable_disks_do_not_clear_a_known_writer)
{
	struct small_cluster *cluster = with_lost_writer(FENCING_NONE);

	node_start(cluster, 3, true);
	lost_writer_runs(cluster, 4);
	assert_contains(last_error_of(cluster, 1), "still writes");
	for (unsigned leg = 0; leg < LEGS_MIN; leg++)
		leg_fails(cluster, leg, 1, true);
	assert_int_equal(command(cluster, 1, &CONFIRMATION, NULL), -ETXTBSY);
	assert_contains(last_answer_of(cluster, 1), "no disk of " MIRROR " can be read");
	for (unsigned leg = 0; leg < LEGS_MIN; leg++)
		leg_fails(cluster, leg, 1, false);
	pass_ms(cluster, 30000);
	ends_only_by_confirmation(cluster);
}

TEST(a_refused_confirmation_changes_nothing)
{
	struct small_cluster *cluster = with_lost_writer(FENCING_NONE);

	pass_ms(cluster, 100);
	node_start(cluster, 3, true);
	assert_int_equal(command(cluster, 1, &FORCED, NULL), -EBUSY);
	lost_writer_runs(cluster, 4);
	assert_false(is_recovered(cluster));
}

TEST(a_confirmation_without_readable_disks_warns)
{
	struct small_cluster *cluster = with_lost_writer(FENCING_NONE);

	for (unsigned leg = 0; leg < LEGS_MIN; leg++)
		leg_fails(cluster, leg, 1, true);
	assert_int_equal(command(cluster, 1, &CONFIRMATION, NULL), 0);
	assert_contains(last_answer_of(cluster, 1), "no disk could be read");
	for (unsigned leg = 0; leg < LEGS_MIN; leg++)
		leg_fails(cluster, leg, 1, false);
	pass_ms(cluster, 30000);
	assert_true(is_recovered(cluster));
}

TEST(another_machine_with_the_id_proves_nothing_and_is_not_fenced)
{
	for (enum fencing mode = 0; mode < FENCING_MODES; mode++) {
		struct small_cluster *cluster = with_lost_writer(mode);

		node_is_replaced(cluster, 3);
		pass_ms(cluster, 4 * INTERVAL_MS);
		node_kill_daemon(cluster, 3);
		pass_ms(cluster, INTERVAL_MS);
		assert_false(fencing_is_asked(cluster, 1, 3));
		ends_only_by_confirmation(cluster);
	}
}

TEST(a_restarted_daemon_does_not_fence_the_new_owner)
{
	for (enum fencing mode = 0; mode < FENCING_MODES; mode++) {
		struct small_cluster *cluster = with_lost_writer(mode);

		node_is_replaced(cluster, 3);
		pass_ms(cluster, 4 * INTERVAL_MS);
		node_kill_daemon(cluster, 3);
		node_kill_daemon(cluster, 1);
		node_start(cluster, 1, false);
		pass_ms(cluster, INTERVAL_MS);
		assert_false(fencing_is_asked(cluster, 1, 3));
		ends_only_by_confirmation(cluster);
	}
}

TEST(the_new_owner_is_not_expelled_for_the_old_one)
{
	struct small_cluster *cluster = with_lost_writer(FENCING_DLM);

	node_is_replaced(cluster, 3);
	leg_fails(cluster, 1, NODE_NONE, true);
	pass_ms(cluster, 150000);
	assert_true(label_on_disk(cluster, 0).proposal.wanted);
	assert_int_equal(work_of(cluster).effects[EFFECT_EXPEL], 0);
}

static struct small_cluster *with_revived_writer(void)
{
	struct small_cluster *cluster = with_lost_writer(FENCING_NONE);

	assert_int_equal(command(cluster, 1, &(struct control_request){.type = CONTROL_COPY_PAUSE}, NULL), 0);
	assert_int_equal(command(cluster, 1, &FORCED, NULL), 0);
	lost_writer_runs(cluster, 4);
	assert_true(is_recovered(cluster));
	assert_int_equal(command(cluster, 1, &(struct control_request){.type = CONTROL_COPY_RESUME}, NULL),
			 0);
	return cluster;
}

TEST(a_heartbeat_after_the_death_raises_the_alarm_and_stops_the_resync)
{
	struct small_cluster *cluster = with_revived_writer();

	pass_ms(cluster, 5 * INTERVAL_MS);
	assert_contains(status_on(cluster, 1).trouble.text, "Resync is stopped");
	assert_int_not_equal(data_on_disk(cluster, 1, 5)[0], 0xcd);

	assert_int_equal(command(cluster, 1, &CONFIRMATION, NULL), 0);
	pass_ms(cluster, INTERVAL_MS);
	assert_int_equal(data_on_disk(cluster, 1, 5)[0], 0xcd);
	node_crashes(cluster, 1);
	activate(cluster, 1);
	assert_int_not_equal(status_on(cluster, 1).lost_writes_s, 0);
}

TEST(a_node_that_rejoins_unseen_raises_the_alarm_itself)
{
	for (unsigned has_daemon = 0; has_daemon <= 1; has_daemon++) {
		struct small_cluster *cluster = with_lost_writer(FENCING_NONE);

		if (has_daemon) {
			node_start(cluster, 3, false);
			pass_ms(cluster, INTERVAL_MS);
			members_are(cluster, 3);
		}
		assert_int_equal(command(cluster, 1, has_daemon ? &FORCED : &CONFIRMATION, NULL), 0);
		pass_ms(cluster, 100);
		assert_true(is_recovered(cluster));
		if (!has_daemon)
			node_start(cluster, 3, false);
		members_are(cluster, 7);
		pass_ms(cluster, 70000);
		assert_int_not_equal(status_on(cluster, 1).lost_writes_s, 0);
		cluster_free(cluster);
	}
}

TEST(a_restarted_daemon_copies_nothing_beside_a_revived_writer)
{
	struct small_cluster *cluster = with_revived_writer();

	node_kill_daemon(cluster, 1);
	node_start(cluster, 1, false);
	lost_writer_runs(cluster, 6);
	assert_contains(status_on(cluster, 1).trouble.text, "Resync is stopped");
	assert_int_not_equal(data_on_disk(cluster, 1, 5)[0], 0xcd);
}

TEST(old_heartbeats_of_a_dead_node_raise_no_alarm)
{
	enum { ROLLBACK, LATE_READ, CASES };

	for (unsigned i = 0; i < CASES; i++) {
		struct small_cluster *cluster = with_lost_writer(FENCING_NONE);

		snapshot_take(cluster, 1);
		reads_wait(cluster, 1, i == LATE_READ);
		lost_writer_runs(cluster, 3);
		assert_int_equal(command(cluster, 1, &CONFIRMATION, NULL), 0);
		pass_ms(cluster, 3 * INTERVAL_MS);
		reads_wait(cluster, 1, false);
		if (i == ROLLBACK)
			snapshot_restore(cluster, 1);
		pass_ms(cluster, 5 * INTERVAL_MS);
		assert_true(is_recovered(cluster));
		assert_int_equal(status_on(cluster, 1).lost_writes_s, 0);
		cluster_free(cluster);
	}
}

/* Node 3 has left without releasing its slot. It begins to activate again outside the group. */
TEST(a_heartbeat_after_a_departure_raises_no_alarm)
{
	struct small_cluster *cluster = cluster_new(true);
	struct slot_header in_use;

	activate(cluster, 3);
	in_use = header_on_disk(cluster, 0, 3);
	deactivate(cluster, 3);
	for (unsigned leg = 0; leg < LEGS_MIN; leg++)
		slot_header_encode(&in_use, 3, metadata_on_disk(cluster, leg) + superblock_header_offset(3));
	activate(cluster, 1);
	pass_ms(cluster, 5 * INTERVAL_MS);
	assert_true(is_recovered(cluster));
	node_kill_daemon(cluster, 3);
	lost_writer_runs(cluster, 4);
	assert_int_equal(status_on(cluster, 1).lost_writes_s, 0);
	assert_null(strstr(warnings_of(cluster, 1), "still writes"));
}

/* --- activations --- */

/* Node 3 is a cluster of its own. */
static struct small_cluster *two_clusters(void)
{
	struct small_cluster *cluster = cluster_new_of(&(struct cluster_shape){.nodes = 3,
									       .mirrors = 1,
									       .regions = CLUSTER_REGIONS,
									       .clean = true,
									       .is_always_quorate = true});

	members_are(cluster, 3);
	return cluster;
}

TEST(an_activation_names_a_writer_and_waits_for_it)
{
	struct small_cluster *cluster = two_clusters();

	activate(cluster, 3);
	command_begins(cluster, 1, &ACTIVATION);
	pass_ms(cluster, 10 * INTERVAL_MS);
	assert_contains(status_on(cluster, 1).trouble.text, "writes to the disks as node 3");
	assert_contains(status_on(cluster, 1).trouble.help, "there: mirrorlogctl deactivate data");
	assert_int_equal(heartbeats_on_disk(cluster, 0).nodes[0].stored, 0);
	deactivate(cluster, 3);
	assert_int_equal(command_ends(cluster, 1, NULL), 0);
}

TEST(a_writer_that_cannot_join_gets_the_activation_refused)
{
	struct small_cluster *cluster = two_clusters();

	activate(cluster, 3);
	last_node_is_unlisted(cluster, 1);
	assert_activation_refused(cluster, 1, "writes to the disks as node 3");
}

TEST(nobody_activates_beside_a_revived_writer)
{
	struct small_cluster *cluster = with_revived_writer();

	command_begins(cluster, 2, &ACTIVATION);
	lost_writer_runs(cluster, 6);
	assert_int_equal(table_of(cluster, 2), 0);
	assert_contains(status_on(cluster, 2).trouble.text, "writes to the disks as node 3");
	assert_int_equal(command_ends(cluster, 2, NULL), 0);
}

TEST(sixteen_nodes_start_after_a_power_cut)
{
	const struct cluster_shape shape = {.nodes = 16,
					    .mirrors = 1,
					    .regions = CLUSTER_REGIONS,
					    .clean = true};
	struct small_cluster *cluster = cluster_new_of(&shape);

	for (node_id_t node = 1; node <= shape.nodes; node++)
		activate(cluster, node);
	for (node_id_t node = 1; node <= shape.nodes; node++)
		node_kill_daemon(cluster, node);
	for (node_id_t node = 1; node < shape.nodes; node++)
		node_start(cluster, node, true);
	for (node_id_t node = 1; node < shape.nodes; node++)
		command_begins(cluster, node, &ACTIVATION);
	pass_ms(cluster, 5 * INTERVAL_MS);
	for (node_id_t node = 1; node < shape.nodes; node++) {
		assert_true(status_on(cluster, node).active);
		assert_int_equal(status_on(cluster, node).lost_writes_s, 0);
	}
}

TEST(a_peer_without_a_daemon_does_not_prevent_an_activation)
{
	struct small_cluster *cluster = with_lost_writer(FENCING_NONE);

	activate(cluster, 2);
	ends_only_by_confirmation(cluster);
}

TEST(one_of_two_clusters_that_start_together_serves)
{
	struct small_cluster *cluster = two_clusters();

	command_is_sent(cluster, 1, &ACTIVATION);
	command_begins(cluster, 3, &ACTIVATION);
	pass_ms(cluster, 20000);
	assert_int_equal(command_ends(cluster, 3, NULL), -EBUSY);
	assert_contains(warnings_of(cluster, 3), "not activated: ");
	assert_int_equal(table_of(cluster, 3), 0);
	assert_int_equal(command_ends(cluster, 1, NULL), 0);
}

/* Nobody has read it before the leg failed, and the next boot has written since. */
TEST(an_old_heartbeat_on_a_returning_disk_raises_no_alarm)
{
	struct small_cluster *cluster = with_lost_writer(FENCING_NONE);

	assert_int_equal(command(cluster, 1, &CONFIRMATION, NULL), 0);
	pass_ms(cluster, 500);
	fail_leg(cluster, 1);
	node_3_beats(cluster, 1, false);
	pass_ms(cluster, 5 * INTERVAL_MS);
	node_3_beats(cluster, 0, true);
	pass_ms(cluster, 2 * INTERVAL_MS);
	re_add_leg(cluster, 1);
	pass_ms(cluster, 2 * INTERVAL_MS);
	assert_int_equal(status_on(cluster, 1).lost_writes_s, 0);
}

TEST(a_confirmation_is_checked_when_the_disks_return)
{
	struct small_cluster *cluster = with_lost_writer(FENCING_NONE);

	for (unsigned leg = 0; leg < LEGS_MIN; leg++)
		leg_fails(cluster, leg, 1, true);
	assert_int_equal(command(cluster, 1, &CONFIRMATION, NULL), 0);
	lost_writer_runs(cluster, 2);
	for (unsigned leg = 0; leg < LEGS_MIN; leg++)
		leg_fails(cluster, leg, 1, false);
	lost_writer_runs(cluster, 15);
	ends_only_by_confirmation(cluster);
}

/* Node 1 keeps its only leg, although blocks of node 3 are unreadable there in turn. */
TEST(a_block_that_is_readable_again_raises_no_alarm)
{
	static const char MARKER[SECTOR_BYTES] = "mirrorlogd lost ";
	enum { HIDES_OLDER, HIDES_UNSEEN, HIDES_ONLY, CASES };

	for (unsigned i = 0; i < CASES; i++) {
		struct small_cluster *cluster = with_lost_writer(FENCING_NONE);
		uint64_t count = heartbeats_on_disk(cluster, 0).nodes[2].newest.count;
		uint8_t *last = metadata_on_disk(cluster, 0) + heartbeat_block_offset(3, count);

		assert_int_equal(command(cluster, 1, &CONFIRMATION, NULL), 0);
		pass_ms(cluster, 500);
		fail_leg(cluster, 1);
		block_becomes_unreadable(cluster, 0, heartbeat_block_offset(3, count + 1));
		if (i == HIDES_ONLY) {
			/* The superblock keeps these blocks in the periodic read. */
			memcpy(last, metadata_on_disk(cluster, 0), SECTOR_BYTES);
			memcpy(last + HEARTBEAT_OFFSET, MARKER, SECTOR_BYTES);
		}
		if (i == HIDES_UNSEEN) {
			node_3_beats(cluster, 0, false);
		} else {
			node_kill_daemon(cluster, 1);
			node_start(cluster, 1, false);
		}
		pass_ms(cluster, 5 * INTERVAL_MS);
		block_becomes_unreadable(cluster, 0, heartbeat_block_offset(3, count));
		pass_ms(cluster, 5 * INTERVAL_MS);
		assert_true(status_on(cluster, 1).active);
		assert_null(strstr(warnings_of(cluster, 1), "still writes"));
		assert_int_equal(status_on(cluster, 1).lost_writes_s, 0);
		cluster_free(cluster);
	}
}
