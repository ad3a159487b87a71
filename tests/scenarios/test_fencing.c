/* SPDX-License-Identifier: GPL-2.0-or-later */
/* When a node counts as dead (protocol/FENCING). */
#include <string.h>

#include "tests/scenarios/small_cluster.h"
#include "tests/unit/runner.h"

static void all_change_to(struct small_cluster *cluster, enum fencing mode)
{
	for (node_id_t node = 1; node <= 3; node++)
		node_changes_fencing(cluster, node, mode);
	members_are(cluster, 7);
}

/* Nodes 1 and 3 use the mirror. */
static struct small_cluster *begin(enum fencing mode)
{
	struct small_cluster *cluster = cluster_new(true);

	all_change_to(cluster, mode);
	activate(cluster, 1);
	activate(cluster, 3);
	pass_ms(cluster, 10000);
	writes(cluster, 3, 5);
	return cluster;
}

static void lose_writer(struct small_cluster *cluster)
{
	node_kill_daemon(cluster, 3);
	members_are(cluster, 3);
}

static bool is_recovered(const struct small_cluster *cluster)
{
	return header_on_disk(cluster, 0, 1).adopted[2] != 0;
}

static unsigned awaited_nodes(struct small_cluster *cluster)
{
	struct core_status *status = status_of(cluster, 1);
	unsigned count = status->silent_count;

	core_status_free(status);
	return count;
}

static void assert_status_says(struct small_cluster *cluster, const char *words)
{
	struct core_status *status = status_of(cluster, 1);
	const struct status_trouble *trouble = &status->mirrors[0].trouble;

	assert_true(strstr(trouble->text, words) != NULL || strstr(trouble->help, words) != NULL);
	core_status_free(status);
}

static void assert_needs_confirmation(struct small_cluster *cluster)
{
	const char *text;

	pass_ms(cluster, 30000);
	assert_false(is_recovered(cluster));
	assert_status_says(cluster, "confirm-dead 3");
	assert_int_equal(command(cluster, 1,
				 &(struct control_request){.type = CONTROL_CONFIRM_DEAD, .node = 3}, &text),
			 0);
	pass_ms(cluster, 100);
	assert_true(is_recovered(cluster));
}

/* --- modes --- */

TEST(the_status_has_the_options_that_members_have_sent)
{
	struct small_cluster *cluster = begin(FENCING_PROGRAM);
	struct core_status *status;

	node_sends(cluster, 3,
		   &(struct record){.type = RECORD_OPTIONS, .options = {.hang_timeout_s = 600, .listed = 7}});
	status = status_of(cluster, 1);
	assert_int_equal(status->options_count, 3);
	assert_int_equal(status->options[1].values.hang_timeout_s, 30);
	assert_int_equal(status->options[2].values.hang_timeout_s, 600);
	assert_int_equal(status->options[2].fencing, fencing_bit(FENCING_PROGRAM));
	core_status_free(status);
}

static void assert_is_refused(struct small_cluster *cluster, node_id_t node, const char *words)
{
	const struct control_request request = command_for(CONTROL_ACTIVATE, MIRROR);
	const char *text;

	assert_int_not_equal(command(cluster, node, &request, &text), 0);
	assert_non_null(strstr(text, words));
	assert_non_null(strstr(text, "Next: give all nodes the same --fencing"));
	assert_int_not_equal(header_on_disk(cluster, 0, node).state, SLOT_IN_USE);
}

TEST(a_daemon_with_another_mode_activates_nothing_and_does_no_harm)
{
	for (enum fencing own = 0; own < FENCING_MODES; own++)
		for (enum fencing other = 0; other < FENCING_MODES; other++) {
			struct small_cluster *cluster = begin(own);
			struct core_status *status;

			node_changes_fencing(cluster, 2, other);
			members_are(cluster, 7);
			status = status_of(cluster, 1);
			assert_int_equal(status->other_fencing[1], own == other ? 0 : fencing_bit(other));
			core_status_free(status);
			if (own != other)
				assert_is_refused(cluster, 2, "node 1 has --fencing=");
			node_changes_fencing(cluster, 1, own);
			members_are(cluster, 7);
			pass_ms(cluster, 1000);
			writes(cluster, 1, 9);
			lose_writer(cluster);
			node_is_fenced(cluster, 3);
			pass_ms(cluster, 5000);
			if (own == FENCING_NONE)
				assert_needs_confirmation(cluster);
			assert_true(is_recovered(cluster));
			cluster_free(cluster);
		}
}

TEST(the_mode_changes_once_all_daemons_have_it)
{
	struct small_cluster *cluster = begin(FENCING_DLM);

	(void)ask(cluster, 3, ULOG_CLEAR_REGION, 5);
	deactivate(cluster, 1);
	deactivate(cluster, 3);
	node_changes_fencing(cluster, 1, FENCING_PROGRAM);
	node_changes_fencing(cluster, 2, FENCING_PROGRAM);
	members_are(cluster, 7);
	assert_is_refused(cluster, 1, "node 3 has --fencing=dlm, but this node has --fencing=program");
	assert_is_refused(cluster, 3, "node 1 has --fencing=program, but this node has --fencing=dlm");
	all_change_to(cluster, FENCING_PROGRAM);
	activate(cluster, 1);
	activate(cluster, 3);
}

/* Node 3 keeps the mirror without a daemon and without a DLM lock. The new daemons have never met it. */
static struct small_cluster *change_beside_a_writer(void)
{
	struct small_cluster *cluster = begin(FENCING_NONE);
	const struct control_request request = command_for(CONTROL_ACTIVATE, MIRROR);

	deactivate(cluster, 1);
	lose_writer(cluster);
	node_changes_fencing(cluster, 1, FENCING_DLM);
	node_changes_fencing(cluster, 2, FENCING_DLM);
	members_are(cluster, 3);
	command_begins(cluster, 1, &request);
	node_is_fenced(cluster, 3);
	pass_ms(cluster, 30000);
	assert_int_not_equal(header_on_disk(cluster, 0, 1).state, SLOT_IN_USE);
	assert_status_says(cluster, "node 3 has another fencing mode");
	return cluster;
}

TEST(heartbeats_with_another_mode_hold_up_an_activation_until_their_node_is_dead)
{
	struct small_cluster *cluster = change_beside_a_writer();
	const char *text;

	assert_status_says(cluster, "confirm-dead 3");
	assert_int_equal(command(cluster, 1,
				 &(struct control_request){.type = CONTROL_CONFIRM_DEAD, .node = 3}, &text),
			 0);
	pass_ms(cluster, 10000);
	assert_true(is_recovered(cluster));
	writes(cluster, 1, 9);
}

TEST(a_node_that_has_crashed_with_the_former_mode_returns_with_the_new_one)
{
	struct small_cluster *cluster = change_beside_a_writer();

	node_changes_fencing(cluster, 3, FENCING_DLM);
	node_kill_daemon(cluster, 3);
	node_start(cluster, 3, true);
	members_are(cluster, 7);
	pass_ms(cluster, 10000);
	assert_true(is_recovered(cluster));
	activate(cluster, 3);
}

/* Release 0.8 allowed that. */
TEST(a_mirror_that_is_active_with_two_modes_continues_without_verdicts)
{
	struct small_cluster *cluster = begin(FENCING_DLM);

	node_changes_fencing(cluster, 3, FENCING_NONE);
	members_are(cluster, 7);
	pass_ms(cluster, 5000);
	writes(cluster, 3, 9);
	lose_writer(cluster);
	node_changes_fencing(cluster, 1, FENCING_DLM);
	members_are(cluster, 3);
	node_is_fenced(cluster, 3);
	assert_needs_confirmation(cluster);
}

TEST(a_free_lock_does_not_show_that_a_node_without_dlm_is_idle)
{
	struct small_cluster *cluster = cluster_new(true);
	struct control_request request = command_for(CONTROL_ACTIVATE, MIRROR);

	node_changes_fencing(cluster, 3, FENCING_NONE);
	members_are(cluster, 7);
	lose_writer(cluster);
	leg_fails(cluster, 1, NODE_NONE, true);
	request.degraded = true;
	command_begins(cluster, 1, &request);
	pass_ms(cluster, 20000);
	assert_status_says(cluster, "node 3, which may be using the missing disk");
}

/* --- SCSI reservations --- */

static void reservations_are(struct small_cluster *cluster, enum scsi_reservation first,
			     enum scsi_reservation second)
{
	disk_changes(cluster, 0, NODE_NONE, (struct disk_change){.reservation = first});
	disk_changes(cluster, 1, NODE_NONE, (struct disk_change){.reservation = second});
}

TEST(an_activation_is_refused_if_only_some_legs_are_reserved)
{
	struct small_cluster *cluster = begin(FENCING_DLM);
	const struct control_request request = command_for(CONTROL_ACTIVATE, MIRROR);
	const char *text;

	reservations_are(cluster, SCSI_RESERVED, SCSI_UNRESERVED);
	assert_int_not_equal(command(cluster, 2, &request, &text), 0);
	assert_non_null(strstr(text, "/dev/sdb has no SCSI reservation, unlike /dev/sda"));
	assert_int_not_equal(header_on_disk(cluster, 0, 2).state, SLOT_IN_USE);

	node_changes_fencing(cluster, 1, FENCING_DLM);
	members_are(cluster, 7);
	pass_ms(cluster, 1000);
	writes(cluster, 1, 9);

	reservations_are(cluster, SCSI_RESERVED, SCSI_UNKNOWN);
	activate(cluster, 2);
}

TEST(an_activation_outlasts_an_unfencing)
{
	struct small_cluster *cluster = cluster_new(true);
	const struct control_request request = command_for(CONTROL_ACTIVATE, MIRROR);

	reservations_are(cluster, SCSI_UNRESERVED, SCSI_RESERVED);
	command_begins(cluster, 1, &request);
	pass_ms(cluster, 4000);
	assert_int_not_equal(header_on_disk(cluster, 0, 1).state, SLOT_IN_USE);
	reservations_are(cluster, SCSI_RESERVED, SCSI_RESERVED);
	pass_ms(cluster, 5000);
	writes(cluster, 1, 9);
}

TEST(a_failed_leg_needs_no_reservation)
{
	struct small_cluster *cluster = begin(FENCING_DLM);

	leg_fails(cluster, 1, NODE_NONE, true);
	pass_ms(cluster, 5000);
	assert_int_equal(label_on_disk(cluster, 0).legs[1].state, LEG_OUT);
	leg_fails(cluster, 1, NODE_NONE, false);
	reservations_are(cluster, SCSI_RESERVED, SCSI_UNRESERVED);
	activate(cluster, 2);
}

/* --- evidence of life --- */

TEST(heartbeats_overrule_the_verdict_for_good)
{
	struct small_cluster *cluster = begin(FENCING_DLM);

	members_are(cluster, 3);
	node_is_fenced(cluster, 3);
	pass_ms(cluster, 8000);
	assert_status_says(cluster, "fencing has not worked");
	/* Routed writes outlive the daemon. */
	lose_writer(cluster);
	assert_needs_confirmation(cluster);
}

TEST(a_node_that_was_not_fenced_returns_unharmed)
{
	struct small_cluster *cluster = begin(FENCING_DLM);

	(void)ask(cluster, 3, ULOG_CLEAR_REGION, 5);
	leg_fails(cluster, 1, NODE_NONE, true);
	pass_ms(cluster, 5000);
	assert_int_equal(label_on_disk(cluster, 0).legs[1].state, LEG_OUT);
	members_are(cluster, 3);
	node_is_fenced(cluster, 3);
	pass_ms(cluster, 30000);
	assert_int_equal(awaited_nodes(cluster), 1);
	members_are(cluster, 7);
	writes(cluster, 3, 9);
	lose_writer(cluster);
	node_is_fenced(cluster, 3);
	pass_ms(cluster, 5000);
	assert_int_equal(awaited_nodes(cluster), 0);
}

TEST(a_real_death_is_handled_within_five_seconds_of_the_verdict)
{
	for (uint64_t cut_off_ms = 0; cut_off_ms < 4000; cut_off_ms += 300) {
		struct small_cluster *cluster = begin(FENCING_DLM);

		members_are(cluster, 3);
		pass_ms(cluster, cut_off_ms);
		lose_writer(cluster);
		node_is_fenced(cluster, 3);
		pass_ms(cluster, 2000);
		assert_false(is_recovered(cluster));
		pass_ms(cluster, 2900);
		assert_true(is_recovered(cluster));
		cluster_free(cluster);
	}
}

TEST(silence_during_the_wait_for_fencing_counts)
{
	struct small_cluster *cluster = begin(FENCING_DLM);

	lose_writer(cluster);
	pass_ms(cluster, 7000);
	node_is_fenced(cluster, 3);
	pass_ms(cluster, 200);
	assert_true(is_recovered(cluster));
}

/* --- the program --- */

TEST(the_program_is_not_asked_after_a_deactivation)
{
	struct small_cluster *cluster = begin(FENCING_PROGRAM);

	headers_wait(cluster, 1);
	(void)ask(cluster, 3, ULOG_CLEAR_REGION, 5);
	deactivate(cluster, 3);
	lose_writer(cluster);
	assert_false(fencing_is_asked(cluster, 1, 3));
}

TEST(the_request_ends_when_a_lost_node_releases_its_slot)
{
	struct small_cluster *cluster = begin(FENCING_PROGRAM);

	members_are(cluster, 3);
	assert_true(fencing_is_asked(cluster, 1, 3));
	(void)ask(cluster, 3, ULOG_CLEAR_REGION, 5);
	deactivate(cluster, 3);
	pass_ms(cluster, 2500);
	assert_false(fencing_is_asked(cluster, 1, 3));
}

TEST(a_damaged_header_does_not_keep_the_program_from_a_crashed_node)
{
	struct small_cluster *cluster = begin(FENCING_PROGRAM);

	node_hangs(cluster, 3);
	for (node_id_t node = 2; node <= 3; node++)
		for (unsigned leg = 0; leg < 2; leg++)
			memset(metadata_on_disk(cluster, leg) + superblock_header_offset(node), 0x55,
			       SECTOR_BYTES);
	node_changes_fencing(cluster, 2, FENCING_PROGRAM);
	lose_writer(cluster);
	members_are(cluster, 1);
	pass_ms(cluster, 3000);
	assert_true(fencing_is_asked(cluster, 1, 3));
	assert_false(fencing_is_asked(cluster, 1, 2));
}

TEST(a_failed_disk_does_not_get_a_node_fenced)
{
	struct small_cluster *cluster = begin(FENCING_PROGRAM);

	activate(cluster, 2);
	(void)ask(cluster, 3, ULOG_CLEAR_REGION, 5);
	leg_fails(cluster, 1, 1, true);
	leg_fails(cluster, 0, 2, true);
	leg_fails(cluster, 0, 3, true);
	pass_ms(cluster, 30000);
	assert_int_equal(label_on_disk(cluster, 1).legs[0].state, LEG_OUT);
	deactivate(cluster, 3);
	lose_writer(cluster);
	pass_ms(cluster, 3000);
	assert_false(fencing_is_asked(cluster, 1, 3));
}

TEST(a_request_stands_until_the_node_reads_the_release)
{
	struct small_cluster *cluster = begin(FENCING_PROGRAM);

	activate(cluster, 2);
	(void)ask(cluster, 3, ULOG_CLEAR_REGION, 5);
	members_are(cluster, 3);
	leg_fails(cluster, 1, 1, true);
	leg_fails(cluster, 0, NODE_NONE, true);
	pass_ms(cluster, 30000);
	assert_int_equal(label_on_disk(cluster, 1).legs[0].state, LEG_OUT);
	leg_fails(cluster, 0, 1, false);
	deactivate(cluster, 3);
	pass_ms(cluster, 3000);
	assert_true(fencing_is_asked(cluster, 1, 3));
	leg_fails(cluster, 1, 1, false);
	pass_ms(cluster, 30000);
	assert_false(fencing_is_asked(cluster, 1, 3));
}

TEST(survivors_take_turns_before_their_reports_arrive)
{
	struct small_cluster *cluster = begin(FENCING_PROGRAM);

	node_changes_fencing(cluster, 2, FENCING_PROGRAM);
	members_are(cluster, 7);
	activate(cluster, 2);
	group_stalls(cluster);
	lose_writer(cluster);
	assert_true(fencing_is_asked(cluster, 1, 3) && fencing_is_asked(cluster, 2, 3));
	assert_int_equal(fencing_rank_of(cluster, 1), 0);
	assert_int_equal(fencing_rank_of(cluster, 2), 1);
}

/* The outage counts as silence ("Limits" in FENCING), so only rule 7 is left. */
TEST(a_false_verdict_during_a_disk_outage_raises_the_alarm)
{
	struct small_cluster *cluster = begin(FENCING_DLM);

	members_are(cluster, 3);
	for (unsigned leg = 0; leg < 2; leg++)
		leg_fails(cluster, leg, NODE_NONE, true);
	node_is_fenced(cluster, 3);
	pass_ms(cluster, 9600);
	for (unsigned leg = 0; leg < 2; leg++)
		leg_fails(cluster, leg, NODE_NONE, false);
	pass_ms(cluster, 30000);
	assert_int_not_equal(header_on_disk(cluster, 0, 1).alarm.raised_s, 0);
}

static void refute_a_false_verdict(node_id_t slow_node)
{
	for (unsigned offset_ms = 0; offset_ms < 18000; offset_ms += 1500) {
		struct small_cluster *cluster = begin(FENCING_DLM);

		for (unsigned leg = 0; leg < 2; leg++)
			leg_takes_ms(cluster, leg, slow_node, 4000);
		reads_after_writes_take_time(cluster);
		pass_ms(cluster, 30000 + offset_ms);
		members_are(cluster, 3);
		node_is_fenced(cluster, 3);
		pass_ms(cluster, 90000);
		assert_non_null(strstr(warnings_of(cluster, 1), "fencing has not worked"));
		assert_int_equal(header_on_disk(cluster, 0, 1).alarm.raised_s, 0);
		cluster_free(cluster);
	}
}

/* The heartbeats are more than 4.5 s apart. The judge's reads are too, or the disks are slow only for the other node. */
TEST(a_false_verdict_is_refuted_on_very_slow_disks)
{
	refute_a_false_verdict(NODE_NONE);
	refute_a_false_verdict(3);
}

/* The release of node 2 has missed a disk. It begins to activate again, is cut off, and is fenced after its last heartbeat. */
TEST(heartbeats_after_a_departure_do_not_refute_a_later_death)
{
	const struct control_request activation = command_for(CONTROL_ACTIVATE, MIRROR);
	struct small_cluster *cluster = begin(FENCING_DLM);
	uint8_t *header = metadata_on_disk(cluster, 0) + superblock_header_offset(2), in_use[BLOCK_BYTES];
	struct record dead = {.type = RECORD_DEAD, .dead.node = 2};

	activate(cluster, 2);
	dead.dead.boot = header_on_disk(cluster, 0, 2).boot;
	memcpy(in_use, header, sizeof(in_use));
	deactivate(cluster, 3);
	deactivate(cluster, 2);
	memcpy(header, in_use, sizeof(in_use));
	members_are(cluster, 3);
	members_are(cluster, 7);
	pass_ms(cluster, 15000);
	command_is_sent(cluster, 2, &activation);
	for (uint64_t writes = work_of(cluster).effects[EFFECT_WRITE];
	     work_of(cluster).effects[EFFECT_WRITE] < writes + 1;)
		assert_true(command_takes_step(cluster, 2));
	members_are(cluster, 5);
	pass_ms(cluster, 10000);
	assert_memory_equal(header, in_use, sizeof(in_use));
	node_kill_daemon(cluster, 2);
	pass_ms(cluster, 5000);
	node_sends(cluster, 3, &dead);
	pass_ms(cluster, 5000);
	assert_null(strstr(warnings_of(cluster, 1), "fencing has not worked"));
}
