/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A leg hangs, and nothing makes its I/O fail (LEG-CHANGES 6.6): who is stranded, and what commands and the status say. */
#include <errno.h>
#include <string.h>

#include "daemon/core/timers.h"
#include "tests/scenarios/disk_incidents.h"
#include "tests/scenarios/more_legs.h"
#include "tests/unit/runner.h"

#define PERIOD_MS   500
#define FOR_EVER_MS 3600000

static const struct io_sample STUCK_WRITE = {.mirror.queues[IO_WRITES].in_flight = 1,
					     .legs[1].queues[IO_WRITES].in_flight = 1};

static void leg_hangs(struct small_cluster *cluster, unsigned leg, node_id_t node)
{
	leg_takes_ms(cluster, leg, node, FOR_EVER_MS);
}

static uint64_t stranded_s(struct small_cluster *cluster, node_id_t node)
{
	return status_on(cluster, node).stranded_ns / NS_PER_S;
}

/* Each node's kernel shows its statistics, if it has any, for that long. Returns the longest time that a node was stranded. */
static uint64_t run_for(struct small_cluster *cluster, unsigned seconds, const struct io_sample *first,
			const struct io_sample *second)
{
	const struct superblock label = label_on_disk(cluster, 0);
	const struct io_sample *samples[] = {first, second};
	uint64_t longest_s = 0;

	for (unsigned ms = 0; ms < seconds * 1000; ms += PERIOD_MS) {
		pass_ms(cluster, PERIOD_MS);
		for (node_id_t node = 1; node <= 2; node++) {
			if (samples[node - 1] != NULL)
				core_take_sample(core_of(cluster, node), cluster_now_ns(cluster),
						 &label.mirror, samples[node - 1]);
			if (stranded_s(cluster, node) > longest_s)
				longest_s = stranded_s(cluster, node);
		}
	}
	return longest_s;
}

/* Leg 1 has held an application's write on node 1 for 20 s, so its tables cannot change. Node 2 is idle. */
static struct small_cluster *cluster_with_stuck_writer(void)
{
	struct small_cluster *cluster = cluster_active_on(2);

	writes(cluster, 1, 0);
	leg_hangs(cluster, 1, 1);
	tables_of_node_wait(cluster, 1);
	(void)run_for(cluster, 20, &STUCK_WRITE, NULL);
	return cluster;
}

static struct control_request failure_of(struct small_cluster *cluster, unsigned leg, bool force)
{
	const struct superblock label = label_on_disk(cluster, 0);
	struct control_request request = leg_command(leg, LEG_OUT, &label.legs[leg].disk);

	request.force = force;
	return request;
}

/* --- who is stranded --- */

TEST(writer_is_stranded_from_the_start_of_its_wait)
{
	struct small_cluster *cluster = cluster_with_stuck_writer();

	assert_in_range(stranded_s(cluster, 1), 19, 20);
	(void)run_for(cluster, 100, &STUCK_WRITE, NULL);
	assert_in_range(stranded_s(cluster, 1), 119, 120);
	assert_int_equal(status_on(cluster, 1).state, MIRROR_FAILED);
	assert_int_equal(stranded_s(cluster, 2), 0);
}

TEST(standby_counts_as_well)
{
	struct small_cluster *cluster = cluster_new_of(&(struct cluster_shape){.nodes = 2,
									       .mirrors = 1,
									       .regions = CLUSTER_REGIONS,
									       .clean = true,
									       .has_one_writer = true});

	activate(cluster, 1);
	activate(cluster, 2);
	succeeds(cluster, 1, (struct control_request){.type = CONTROL_PROMOTE, .name = MIRROR});
	leg_hangs(cluster, 1, 1);
	(void)run_for(cluster, 70, &STUCK_WRITE, NULL);
	assert_in_range(stranded_s(cluster, 1), 69, 70);
	assert_false(has_device(cluster, 2));
}

TEST(node_is_stranded_if_all_its_disks_hang)
{
	struct small_cluster *cluster = cluster_active_on(2);

	leg_hangs(cluster, 0, 1);
	leg_hangs(cluster, 1, 1);
	pass_ms(cluster, 60000);
	assert_in_range(stranded_s(cluster, 1), 57, 60);
}

TEST(node_is_not_stranded_once_the_disk_answers)
{
	struct small_cluster *cluster = cluster_active_on(2);
	uint64_t frames;

	leg_takes_ms(cluster, 1, 1, 30000);
	pass_ms(cluster, 20000);
	assert_int_not_equal(stranded_s(cluster, 1), 0);
	leg_takes_ms(cluster, 1, 1, 0);
	pass_ms(cluster, 13000);
	assert_int_equal(stranded_s(cluster, 1), 0);
	frames = work_of(cluster).effects[EFFECT_SEND];
	pass_ms(cluster, 20000);
	assert_int_equal(work_of(cluster).effects[EFFECT_SEND], frames);
}

TEST(nobody_is_stranded_if_the_disk_hangs_for_all)
{
	struct small_cluster *cluster = cluster_active_on(2);

	leg_hangs(cluster, 1, NODE_NONE);
	assert_int_equal(run_for(cluster, 120, &STUCK_WRITE, NULL), 0);
}

TEST(nobody_is_stranded_if_each_node_waits_for_another_disk)
{
	struct small_cluster *cluster = cluster_active_on(2);

	leg_hangs(cluster, 1, 1);
	leg_hangs(cluster, 0, 2);
	assert_int_equal(run_for(cluster, 60, NULL, NULL), 0);
}

TEST(node_without_quorum_is_not_well)
{
	struct small_cluster *cluster = cluster_new_of(&(struct cluster_shape){.nodes = 5,
									       .mirrors = 1,
									       .regions = CLUSTER_REGIONS,
									       .clean = true});

	activate(cluster, 1);
	activate(cluster, 2);
	members_are(cluster, node_bit(1) | node_bit(2));
	leg_hangs(cluster, 1, 1);
	assert_int_equal(run_for(cluster, 60, &STUCK_WRITE, NULL), 0);
	members_are(cluster, node_set_up_to(5));
	assert_in_range(run_for(cluster, 10, &STUCK_WRITE, NULL), 1, 11);
}

TEST(node_that_is_stuck_in_its_kernel_is_not_well)
{
	const struct io_sample stalled = {.mirror.queues[IO_WRITES].in_flight = 1};
	struct small_cluster *cluster = cluster_active_on(2);

	leg_hangs(cluster, 1, 1);
	(void)run_for(cluster, 15, &STUCK_WRITE, &stalled);
	assert_int_equal(run_for(cluster, 60, &STUCK_WRITE, &stalled), 0);
}

TEST(node_whose_daemon_was_stuck_before_the_hang_is_not_well)
{
	struct small_cluster *cluster = cluster_active_on(2);

	node_hangs(cluster, 2);
	leg_hangs(cluster, 1, 1);
	pass_ms(cluster, 30000);
	assert_int_equal(status_on(cluster, 1).state, MIRROR_FAILED);
	assert_int_equal(stranded_s(cluster, 1), 0);
}

TEST(only_user_of_the_mirror_is_not_stranded)
{
	struct small_cluster *cluster = cluster_active_on(1);

	leg_hangs(cluster, 1, 1);
	pass_ms(cluster, 60000);
	assert_int_equal(status_on(cluster, 1).state, MIRROR_FAILED);
	assert_int_equal(stranded_s(cluster, 1), 0);
}

TEST(time_in_which_the_disk_hung_for_all_does_not_count)
{
	struct small_cluster *cluster = cluster_active_on(2);

	leg_hangs(cluster, 1, 1);
	leg_takes_ms(cluster, 1, 2, 100000);
	pass_ms(cluster, 10000);
	leg_takes_ms(cluster, 1, 2, 0);
	pass_ms(cluster, 100000);
	assert_in_range(stranded_s(cluster, 1), 7, 12);
}

TEST(time_in_which_all_disks_hung_for_all_does_not_count)
{
	struct small_cluster *cluster = cluster_active_on(2);

	for (unsigned leg = 0; leg < 2; leg++) {
		leg_hangs(cluster, leg, 1);
		leg_takes_ms(cluster, leg, 2, 100000);
	}
	pass_ms(cluster, 10000);
	for (unsigned leg = 0; leg < 2; leg++)
		leg_takes_ms(cluster, leg, 2, 0);
	pass_ms(cluster, 100000);
	assert_in_range(stranded_s(cluster, 1), 1, 10); /* node 2 has had its disks for at most 10 s */
}

TEST(long_queue_that_moves_is_no_hang)
{
	struct io_sample queue = {.mirror.queues[IO_WRITES].in_flight = 4000,
				  .legs[0].queues[IO_WRITES].in_flight = 4,
				  .legs[1].queues[IO_WRITES].in_flight = 4};
	struct io_counters *devices[] = {&queue.mirror, &queue.legs[0], &queue.legs[1]};
	struct small_cluster *cluster = cluster_active_on(2);
	const struct control_request fail = failure_of(cluster, 1, false);

	for (unsigned second = 0; second < 90; second++) {
		for (unsigned i = 0; i < 3; i++) {
			devices[i]->queues[IO_WRITES].requests += 20;
			devices[i]->queues[IO_WRITES].total_ms += devices[i]->queues[IO_WRITES].in_flight *
								  1000;
		}
		assert_int_equal(run_for(cluster, 1, &queue, NULL), 0);
	}
	assert_int_equal(command(cluster, 1, &fail, NULL), 0);
}

/* --- commands --- */

static void assert_refused(struct small_cluster *cluster, node_id_t node, struct control_request request,
			   const char *words)
{
	const uint64_t generation = label_on_disk(cluster, 0).generation;
	const char *text;

	assert_int_equal(command(cluster, node, &request, &text), -EBUSY);
	assert_contains(text, "leg 1 of data hangs on node 1");
	assert_contains(text, words);
	assert_contains(text, "--force");
	pass_ms(cluster, 5000);
	assert_int_equal(label_on_disk(cluster, 0).generation, generation);
}

TEST(fail_and_remove_are_refused_on_each_node)
{
	struct small_cluster *cluster = cluster_with_stuck_writer();
	struct control_request request = failure_of(cluster, 1, false);

	for (node_id_t node = 1; node <= 2; node++) {
		request.change.removes = false;
		assert_refused(cluster, node, request, "would be fenced");
		request.change.removes = true;
		assert_refused(cluster, node, request, "would be fenced");
	}
	pass_ms(cluster, 90000);
	assert_int_equal(work_of(cluster).effects[EFFECT_EXPEL], 0);
}

TEST(fail_is_refused_if_the_kept_leg_hangs)
{
	struct small_cluster *cluster = cluster_with_stuck_writer();

	assert_refused(cluster, 2, failure_of(cluster, 0, false), "would be fenced");
}

TEST(refusal_does_not_threaten_a_lone_node_with_fencing)
{
	struct small_cluster *cluster = cluster_active_on(1);

	leg_hangs(cluster, 1, 1);
	(void)ask(cluster, 1, ULOG_MARK_REGION, 0);
	(void)ask(cluster, 1, ULOG_FLUSH, 0);
	pass_ms(cluster, 10000);
	assert_refused(cluster, 1, failure_of(cluster, 1, false), "until the disk answers");
}

TEST(very_slow_leg_can_be_failed)
{
	struct small_cluster *cluster = cluster_active_on(2);
	const struct control_request fail = failure_of(cluster, 1, false);

	leg_takes_ms(cluster, 1, 1, 8000);
	pass_ms(cluster, 20000);
	assert_int_equal(run_for(cluster, 21, NULL, NULL), 0);
	assert_int_equal(command(cluster, 2, &fail, NULL), 0);
}

TEST(fail_is_refused_if_the_kept_leg_hangs_on_an_idle_node)
{
	struct small_cluster *cluster = cluster_active_on(2);

	leg_hangs(cluster, 1, 1);
	pass_ms(cluster, 10000);
	assert_refused(cluster, 2, failure_of(cluster, 0, false), "cannot vote");
}

TEST(fail_is_refused_if_a_mark_hangs)
{
	struct small_cluster *cluster = cluster_active_on(2);

	leg_hangs(cluster, 1, 1);
	(void)ask(cluster, 1, ULOG_MARK_REGION, 0);
	(void)ask(cluster, 1, ULOG_FLUSH, 0);
	pass_ms(cluster, 10000);
	assert_refused(cluster, 2, failure_of(cluster, 1, false), "cannot vote");
}

TEST(fail_is_refused_if_a_copy_hangs)
{
	struct small_cluster *cluster = cluster_active_on(2);
	const struct superblock label = label_on_disk(cluster, 0);

	leg_changes(cluster, 1, LEG_OUT, &label.legs[1].disk);
	writes(cluster, 1, 0);
	(void)ask(cluster, 1, ULOG_CLEAR_REGION, 0);
	(void)ask(cluster, 1, ULOG_FLUSH, 0);
	copies_wait(cluster, true);
	leg_changes(cluster, 1, LEG_BUILDING, &label.legs[1].disk);
	pass_ms(cluster, 2000);
	leg_hangs(cluster, 1, 1);
	pass_ms(cluster, 10000);
	assert_refused(cluster, 2, failure_of(cluster, 1, false), "cannot vote");
}

TEST(fail_works_if_the_node_is_idle)
{
	struct small_cluster *cluster = cluster_active_on(2);
	const struct control_request fail = failure_of(cluster, 1, false);

	leg_hangs(cluster, 1, 2);
	pass_ms(cluster, 20000);
	assert_int_equal(command(cluster, 1, &fail, NULL), 0);
	pass_ms(cluster, 3000);
	assert_int_equal(status_on(cluster, 2).state, MIRROR_DEGRADED);
	assert_int_equal(stranded_s(cluster, 2), 0);
}

TEST(forced_fail_is_undecided_when_its_node_halts)
{
	struct small_cluster *cluster = cluster_with_stuck_writer();
	const struct control_request fail = failure_of(cluster, 1, true);

	assert_int_equal(command(cluster, 1, &fail, NULL), -EAGAIN);
	assert_int_equal(last_result_of(cluster, 1), RESULT_UNDECIDED);
	assert_true(label_on_disk(cluster, 0).proposal.wanted);
	(void)run_for(cluster, 70, &STUCK_WRITE, NULL);
	assert_int_equal(work_of(cluster).effects[EFFECT_EXPEL], 1);
}

TEST(command_that_a_disk_error_overtakes_is_undecided)
{
	struct small_cluster *cluster = cluster_with_legs(3);
	const struct control_request fail = failure_of(cluster, 1, false);

	tables_of_node_wait(cluster, 2);
	command_begins(cluster, 1, &fail);
	pass_ms(cluster, 1000);
	leg_fails(cluster, 2, 1, true);
	assert_int_equal(command_ends(cluster, 1, NULL), -EAGAIN);
	assert_int_equal(last_result_of(cluster, 1), RESULT_UNDECIDED);
}

TEST(aborted_change_is_a_plain_failure)
{
	struct small_cluster *cluster = cluster_with_legs(2);
	const struct control_request add = addition_of(cluster, 2);

	tables_of_node_wait(cluster, 2);
	assert_int_equal(command(cluster, 1, &add, NULL), -EAGAIN);
	assert_int_equal(last_result_of(cluster, 1), RESULT_NONE);
	assert_false(label_on_disk(cluster, 0).proposal.wanted);
}

/* --- the status --- */

TEST(status_names_the_hang_while_the_node_halts)
{
	struct small_cluster *cluster = cluster_with_stuck_writer();
	const struct control_request fail = failure_of(cluster, 1, true);
	struct status_mirror status;

	command_begins(cluster, 2, &fail);
	(void)run_for(cluster, 30, &STUCK_WRITE, NULL);
	status = status_on(cluster, 1);
	assert_false(status.active);
	assert_int_equal(status.state, MIRROR_FAILED);
	assert_int_equal(status.trouble.reason, REASON_DISK);
	assert_contains(status.trouble.text, "leg 1 (/dev/sdb) has not answered for 49 s");
	assert_in_range(stranded_s(cluster, 1), 49, 50);
	status = status_on(cluster, 2);
	assert_contains(status.trouble.text, "waits for node 1, on which a disk hangs");
}

TEST(status_names_the_hang_of_a_slot_write_after_the_leg_is_out)
{
	struct small_cluster *cluster = cluster_active_on(2);
	const struct control_request fail = failure_of(cluster, 1, true);
	struct status_mirror status;

	leg_hangs(cluster, 1, 1);
	(void)ask(cluster, 1, ULOG_MARK_REGION, 0);
	(void)ask(cluster, 1, ULOG_FLUSH, 0);
	pass_ms(cluster, 20000);
	assert_int_equal(command(cluster, 2, &fail, NULL), 0);
	pass_ms(cluster, 20000);
	status = status_on(cluster, 1);
	assert_false(status.active);
	assert_contains(status.trouble.text, "leg 1 (/dev/sdb) has not answered a write");
	assert_true(stranded_s(cluster, 1) >= 40);
}

TEST(advice_covers_a_disk_without_multipath)
{
	struct small_cluster *cluster = cluster_with_stuck_writer();
	const struct status_mirror status = status_on(cluster, 1);

	assert_contains(status.trouble.help, "echo offline >/sys/block/DISK/device/state");
	assert_contains(status.trouble.help, "have this node fenced");
}
