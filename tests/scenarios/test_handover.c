/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What a leg that fails soon after a daemon restart has to be resynced in (hazards C2 and K6). */
#include "tests/scenarios/disk_incidents.h"
#include "tests/unit/runner.h"

#define CLEARED 9 /* a region whose mark was displaced by later writes */
#define UNUSED	8

static void write_and_displace_mark(struct small_cluster *cluster)
{
	for (region_t region = CLEARED; region < 60; region += 10) {
		writes(cluster, 1, region);
		(void)ask(cluster, 1, ULOG_CLEAR_REGION, region);
	}
	assert_false(marked_on_disk(cluster, 0, 1, CLEARED));
}

static struct small_cluster *cluster_with_cleared_mark(void)
{
	const struct cluster_shape shape = {.nodes = 1,
					    .mirrors = 1,
					    .regions = CLUSTER_REGIONS,
					    .clean = true,
					    .linger_regions = 1};
	struct small_cluster *cluster = cluster_new_of(&shape);

	activate(cluster, 1);
	write_and_displace_mark(cluster);
	return cluster;
}

static void start_daemon(struct small_cluster *cluster)
{
	node_start(cluster, 1, false);
	pass_ms(cluster, 1000);
}

/* Returns how many regions a re-add would copy. */
static uint64_t lose_cache_of_leg_1(struct small_cluster *cluster)
{
	uint64_t count = 0;

	health_is(cluster, 1, "AF");
	pass_ms(cluster, 1000);
	assert_int_equal(label_on_disk(cluster, 0).legs[1].state, LEG_OUT);
	for (region_t region = 0; region < CLUSTER_REGIONS; region++)
		count += dirty_on_disk(cluster, 0, 1, region);
	return count;
}

TEST(idle_mirror_needs_no_resync_after_an_orderly_restart)
{
	struct small_cluster *cluster = cluster_with_cleared_mark();

	pass_ms(cluster, 200000);
	node_stop_daemon(cluster, 1);
	start_daemon(cluster);
	assert_int_equal(lose_cache_of_leg_1(cluster), 0);
}

TEST(regions_cleared_before_several_restarts_are_resynced)
{
	struct small_cluster *cluster = cluster_with_cleared_mark();

	for (unsigned restarts = 0; restarts < 2; restarts++) {
		node_stop_daemon(cluster, 1);
		start_daemon(cluster);
	}
	assert_in_range(lose_cache_of_leg_1(cluster), 1, CLUSTER_REGIONS - 1);
	assert_true(dirty_on_disk(cluster, 0, 1, CLEARED));
	assert_false(dirty_on_disk(cluster, 0, 1, UNUSED));
}

/* The flush had failed before the exit, and only the next daemon reads the status. */
TEST(note_does_not_age_while_no_daemon_runs)
{
	struct small_cluster *cluster = cluster_with_cleared_mark();

	node_stop_daemon(cluster, 1);
	health_is_unannounced(cluster, 1, "AF");
	pass_ms(cluster, 600000);
	start_daemon(cluster);
	assert_int_equal(label_on_disk(cluster, 0).legs[1].state, LEG_OUT);
	assert_true(dirty_on_disk(cluster, 0, 1, CLEARED));
	assert_false(dirty_on_disk(cluster, 0, 1, UNUSED));
}

/* Size 0 is the note of an older release. */
TEST(empty_or_truncated_note_stands_for_all_regions)
{
	for (size_t size = 0, whole = 1; size < whole; size++) {
		struct small_cluster *cluster = cluster_with_cleared_mark();

		node_stop_daemon(cluster, 1);
		whole = note_of(cluster, 1)->size;
		note_of(cluster, 1)->size = size;
		start_daemon(cluster);
		assert_int_equal(lose_cache_of_leg_1(cluster), CLUSTER_REGIONS);
		cluster_free(cluster);
	}
}

TEST(regions_of_a_note_beyond_the_mirror_are_ignored)
{
	struct small_cluster *cluster = cluster_with_cleared_mark();
	struct stored_note *note = note_of(cluster, 1);
	struct region_set regions = REGION_SET_EMPTY;
	struct bytes_writer writer;
	uint64_t count;

	node_stop_daemon(cluster, 1);
	region_set_add_range(&regions, CLUSTER_REGIONS - 1, UINT64_C(2) * CLUSTER_REGIONS);
	bytes_writer_init_borrowed(&writer, note->bytes + 8, sizeof(note->bytes) - 8);
	region_set_serialize(&regions, &writer);
	region_set_fini(&regions);
	note->size = 8 + writer.size;
	start_daemon(cluster);
	count = lose_cache_of_leg_1(cluster);
	assert_in_range(count, 1, CLUSTER_REGIONS - 1);
	assert_int_equal(status_on(cluster, 1).own_dirty_regions, count);
}

/* Release 0.2 does not remove the note. */
TEST(note_of_an_earlier_activation_stands_for_all_regions)
{
	struct small_cluster *cluster = cluster_with_cleared_mark();
	struct stored_note stale;

	node_stop_daemon(cluster, 1);
	stale = *note_of(cluster, 1);
	start_daemon(cluster);
	deactivate(cluster, 1);
	activate(cluster, 1);
	node_stop_daemon(cluster, 1);
	*note_of(cluster, 1) = stale;
	start_daemon(cluster);
	assert_int_equal(lose_cache_of_leg_1(cluster), CLUSTER_REGIONS);
}

TEST(orderly_restart_does_not_forget_a_crash_before_it)
{
	struct small_cluster *cluster = cluster_with_cleared_mark();

	node_kill_daemon(cluster, 1);
	start_daemon(cluster);
	pass_ms(cluster, 5000);
	assert_false(core_hand_over_is_pending(core_of(cluster, 1)));
	node_stop_daemon(cluster, 1);
	start_daemon(cluster);
	assert_int_equal(lose_cache_of_leg_1(cluster), CLUSTER_REGIONS);
}

TEST(exit_waits_for_a_flush)
{
	struct small_cluster *cluster = cluster_with_cleared_mark();

	flushes_wait(cluster, true);
	pass_ms(cluster, 70000);
	assert_true(core_hand_over_is_pending(core_of(cluster, 1)));
	flushes_wait(cluster, false);
	flushes_end(cluster);
	assert_false(core_hand_over_is_pending(core_of(cluster, 1)));
}

static void table_is_suspended(struct small_cluster *cluster, bool is_postsuspend_lost)
{
	assert_true(ask(cluster, 1, ULOG_PRESUSPEND, 0).given);
	if (!is_postsuspend_lost)
		assert_true(ask(cluster, 1, ULOG_POSTSUSPEND, 0).given);
}

/* One inherited table stands for those of NAME:flush and NAME:logged, which are suspended in that order. */
TEST(last_status_of_the_flush_table_does_not_cover_later_writes)
{
	for (int is_lost = 0; is_lost <= 1; is_lost++) {
		struct small_cluster *cluster = cluster_new(true);

		activate(cluster, 1);
		writes(cluster, 1, 9);
		node_stop_daemon(cluster, 1);
		helper_gets_stuck(cluster);
		start_daemon(cluster);
		assert_true(last_plan_of(cluster, 1).replace);
		table_is_suspended(cluster, false);
		data_on_disk(cluster, 0, 9)[0] = 0xcd; /* a write has reached one leg */
		table_is_suspended(cluster, is_lost);
		stuck_helper_ends(cluster, 1, 0);
		pass_ms(cluster, 3000);
		assert_int_equal(data_on_disk(cluster, 1, 9)[0] == 0xcd, is_lost);
		cluster_free(cluster);
	}
}
