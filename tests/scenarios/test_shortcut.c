/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Which regions are routed around the daemon, and for how long (hazards W3 to W5, and S4). */
#include <errno.h>

#include "tests/scenarios/more_legs.h"
#include "tests/scenarios/shared_steps.h"

#define REGIONS 8192
#define EXTENT	(REGIONS / 64)
#define ZONE	(REGIONS / 16)
#define BUSY	40 /* extents that a busy writer touches */
#define LAST	((BUSY - 1) * EXTENT)

static struct small_cluster *two_nodes(void)
{
	struct small_cluster *cluster = cluster_new_of(&(struct cluster_shape){.nodes = 2,
									       .mirrors = 1,
									       .regions = REGIONS,
									       .clean = true,
									       .has_shortcut = true});

	activate(cluster, 1);
	activate(cluster, 2);
	pass_ms(cluster, 3000);
	return cluster;
}

static bool is_routed(struct small_cluster *cluster, region_t region)
{
	const struct route_runs *route = &shortcut_of(cluster, 1)->route;

	for (size_t i = 0; i < route->count; i++)
		if (window_contains(route->items[i], region))
			return true;
	return false;
}

static void write_once(struct small_cluster *cluster, region_t region)
{
	if (is_routed(cluster, region))
		return;
	writes(cluster, 1, region);
	clears(cluster, 1, region);
}

static void write_extents(struct small_cluster *cluster, uint64_t pause_ms)
{
	for (region_t i = 0; i < 10 * BUSY; i++) {
		write_once(cluster, i % BUSY * EXTENT + i / BUSY);
		pass_ms(cluster, pause_ms);
	}
}

static struct small_cluster *busy_cluster(void)
{
	struct small_cluster *cluster = two_nodes();

	write_extents(cluster, 1);
	assert_true(is_routed(cluster, 0) && is_routed(cluster, LAST + EXTENT - 1));
	return cluster;
}

static void keep_writing(struct small_cluster *cluster, region_t first, uint32_t count)
{
	shortcut_of(cluster, 1)->written = (struct route_runs){.count = 1, .items = {{first, count}}};
}

static void assert_routed_regions_are_marked(struct small_cluster *cluster)
{
	for (region_t region = 0; region < REGIONS; region++)
		assert_true(!is_routed(cluster, region) ||
			    (marked_on_disk(cluster, 0, 1, region) && marked_on_disk(cluster, 1, 1, region)));
}

/* --- adding --- */

TEST(only_marked_regions_are_routed)
{
	struct small_cluster *cluster = busy_cluster();

	assert_routed_regions_are_marked(cluster);
	assert_false(is_routed(cluster, REGIONS - 1));
}

TEST(sparse_writer_starts_no_helper)
{
	struct small_cluster *cluster = two_nodes();

	write_extents(cluster, 100);
	assert_int_equal(work_of(cluster).effects[EFFECT_ROUTE], 0);
}

TEST(longest_runs_are_routed_if_there_are_too_many)
{
	const region_t singles = ROUTE_RUNS_MAX + 8, pair = 2 * singles;
	struct small_cluster *cluster = cluster_new_of(&(struct cluster_shape){.nodes = 1,
									       .mirrors = 1,
									       .regions = REGIONS,
									       .clean = true,
									       .has_shortcut = true,
									       .widening_misses = 2 *
												  singles});

	activate(cluster, 1);
	for (unsigned round = 0; round < 4; round++) {
		for (region_t region = 0; region <= pair; region += 2)
			write_once(cluster, region);
		write_once(cluster, pair + 1);
		pass_ms(cluster, 40);
	}
	assert_int_equal(shortcut_of(cluster, 1)->route.count, ROUTE_RUNS_MAX);
	assert_true(is_routed(cluster, pair) && is_routed(cluster, pair + 1));
	assert_routed_regions_are_marked(cluster);
}

TEST(regions_of_an_abandoned_swap_lose_their_marks)
{
	struct small_cluster *cluster = two_nodes();

	shortcut_of(cluster, 1)->error = -EAGAIN;
	tables_wait(cluster, true);
	for (unsigned i = 0; i < 100 && work_of(cluster).effects[EFFECT_ROUTE] == 0; i++) {
		write_once(cluster, 70);
		pass_ms(cluster, 2);
	}
	pass_ms(cluster, 70000);
	assert_true(marked_on_disk(cluster, 0, 1, 70));
	tables_wait(cluster, false);
	pass_ms(cluster, 70000);
	assert_false(marked_on_disk(cluster, 0, 1, 70));
}

/* --- leaving --- */

TEST(idle_regions_leave_and_written_ones_stay)
{
	struct small_cluster *cluster = busy_cluster();

	keep_writing(cluster, LAST, EXTENT);
	pass_ms(cluster, 61000);
	assert_false(is_routed(cluster, LAST - 1) || marked_on_disk(cluster, 0, 1, LAST - 1));
	pass_ms(cluster, 200000);
	assert_true(is_routed(cluster, LAST) && marked_on_disk(cluster, 0, 1, LAST));
}

TEST(interrupted_change_keeps_the_marks)
{
	struct small_cluster *cluster = busy_cluster();
	unsigned patience_ms = shortcut_of(cluster, 1)->patience_ms;

	pass_ms(cluster, 31000);
	tables_wait(cluster, true);
	pass_ms(cluster, 30000);
	shortcut_of(cluster, 1)->error = -EAGAIN;
	tables_wait(cluster, false);
	pass_ms(cluster, 120000);
	assert_true(is_routed(cluster, LAST) && marked_on_disk(cluster, 0, 1, LAST));
	assert_true(shortcut_of(cluster, 1)->patience_ms > patience_ms);
	shortcut_of(cluster, 1)->error = 0;
	pass_ms(cluster, 10000);
	assert_false(is_routed(cluster, LAST) || marked_on_disk(cluster, 0, 1, LAST));
}

TEST(failed_write_makes_the_route_dirty)
{
	struct small_cluster *cluster = busy_cluster();

	copies_wait(cluster, true);
	shortcut_of(cluster, 1)->has_failed_write = true;
	pass_ms(cluster, 31000);
	assert_false(is_routed(cluster, LAST));
	assert_true(dirty_on_disk(cluster, 0, 1, LAST + EXTENT - 1));
	copies_wait(cluster, false);
}

TEST(deactivation_leaves_nothing_to_resync)
{
	struct small_cluster *cluster = busy_cluster();

	deactivate(cluster, 1);
	assert_int_equal(work_of(cluster).effects[EFFECT_COPY], 0);
	assert_int_equal(header_on_disk(cluster, 0, 1).state, SLOT_EMPTY);
}

TEST(new_daemon_holds_all_marks_until_its_reload)
{
	struct small_cluster *cluster = busy_cluster();

	node_kill_daemon(cluster, 1);
	helper_gets_stuck(cluster);
	node_start(cluster, 1, false);
	pass_ms(cluster, 100000);
	assert_true(marked_on_disk(cluster, 0, 1, LAST));
	assert_int_equal(work_of(cluster).effects[EFFECT_COPY], 0);
}

TEST(verify_gets_routed_regions_without_a_reload)
{
	struct small_cluster *cluster = busy_cluster();
	luid_t table = table_of(cluster, 1);
	const char *text;

	keep_writing(cluster, 0, REGIONS);
	assert_int_equal(command(cluster, 2,
				 &(struct control_request){.type = CONTROL_VERIFY, .name = MIRROR}, &text),
			 0);
	assert_int_equal(table_of(cluster, 1), table);
	assert_false(is_routed(cluster, ZONE));
}

TEST(region_is_not_routed_while_its_mark_is_cleared)
{
	struct small_cluster *cluster = busy_cluster();

	flushes_wait(cluster, true);
	command_begins(cluster, 2, &(struct control_request){.type = CONTROL_VERIFY, .name = MIRROR});
	for (unsigned i = 0; i < 100 && is_routed(cluster, EXTENT); i++)
		pass_ms(cluster, 20);
	assert_false(is_routed(cluster, EXTENT));
	node_kill_daemon(cluster, 2);
	pass_ms(cluster, 3000);
	for (unsigned i = 0; i < 200; i++) {
		write_once(cluster, EXTENT + i % 2);
		pass_ms(cluster, 2);
	}
	assert_true(is_routed(cluster, EXTENT));
	flushes_wait(cluster, false);
	flushes_end(cluster);
	pass_ms(cluster, 100);
	assert_routed_regions_are_marked(cluster);
}

/* The last logged write to the region has ended while no daemon ran. Routed ones go on. */
TEST(new_daemon_holds_a_mark_that_the_kernel_clears)
{
	struct small_cluster *cluster = busy_cluster();

	node_kill_daemon(cluster, 1);
	helper_gets_stuck(cluster);
	node_start(cluster, 1, false);
	assert_true(ask(cluster, 1, ULOG_CLEAR_REGION, 0).given);
	stuck_helper_ends(cluster, 1, -EIO);
	helper_gets_stuck(cluster);
	pass_ms(cluster, 100000);
	assert_true(marked_on_disk(cluster, 0, 1, 0));
}

/* --- while a leg is out --- */

static struct small_cluster *degraded_cluster(void)
{
	struct small_cluster *cluster = two_nodes();
	const struct superblock superblock = label_on_disk(cluster, 0);

	leg_changes(cluster, 1, LEG_OUT, &superblock.legs[1].disk);
	write_extents(cluster, 1);
	assert_true(is_routed(cluster, 0) && is_routed(cluster, LAST + EXTENT - 1));
	return cluster;
}

TEST(returning_leg_lacks_the_whole_route)
{
	struct small_cluster *cluster = degraded_cluster();
	const struct superblock superblock = label_on_disk(cluster, 0);

	copies_wait(cluster, true);
	leg_changes(cluster, 1, LEG_BUILDING, &superblock.legs[1].disk);
	assert_int_equal(shortcut_of(cluster, 1)->route.count, 0);
	for (region_t region = 0; region < REGIONS; region++)
		assert_int_equal(dirty_on_disk(cluster, 0, 1, region), region < LAST + EXTENT);
	copies_wait(cluster, false);
}

TEST(degraded_mirror_is_routed_again_after_idleness)
{
	struct small_cluster *cluster = degraded_cluster();

	pass_ms(cluster, 130000);
	assert_false(is_routed(cluster, LAST));
	assert_true(marked_on_disk(cluster, 0, 1, LAST + EXTENT - 1));
	write_extents(cluster, 1);
	assert_true(is_routed(cluster, LAST + EXTENT - 1));
}

/* Each write needs a new extent, so no route would carry the next one. */
TEST(route_without_gain_waits_for_a_steady_writer)
{
	struct small_cluster *cluster = cluster_new_of(&(struct cluster_shape){.nodes = 1,
									       .mirrors = 1,
									       .regions = 1 << 20,
									       .clean = true,
									       .has_shortcut = true});
	const region_t extent = (64 << 20) / REGION_BYTES;

	activate(cluster, 1);
	for (region_t i = 0; i < 600; i++) {
		if (i == 450)
			assert_int_equal(work_of(cluster).effects[EFFECT_ROUTE], 0);
		write_once(cluster, i * extent);
		pass_ms(cluster, 20);
	}
	assert_int_equal(work_of(cluster).effects[EFFECT_ROUTE], 1);
	assert_true(is_routed(cluster, 450 * extent));
}

/* --- a log and a bulk write --- */

#define LOG   (50 * EXTENT + 5)
#define BULK  (10 * EXTENT)
#define GROUP 32 /* regions in one request */

static void commit(struct small_cluster *cluster, unsigned count, uint64_t pause_ms)
{
	for (unsigned i = 0; i < count; i++) {
		write_once(cluster, LOG);
		pass_ms(cluster, pause_ms);
	}
}

/* FLUSH begins a write of four extents, and CLEAR_REGION ends it. */
static void send_bulk(struct small_cluster *cluster, enum ulog_type type)
{
	for (region_t first = BULK; first < BULK + 4 * EXTENT; first += GROUP) {
		struct answer answer = ask_for_run(cluster, 1, type, (struct window){first, GROUP});

		assert_true(answer.given && answer.error == 0);
	}
}

TEST(slow_log_is_routed_with_its_extent_and_the_next)
{
	struct small_cluster *cluster = two_nodes();

	commit(cluster, 20, 1000);
	assert_true(is_routed(cluster, 50 * EXTENT) && is_routed(cluster, 52 * EXTENT - 1));
	assert_false(marked_on_disk(cluster, 0, 1, 50 * EXTENT - 1) ||
		     marked_on_disk(cluster, 0, 1, 52 * EXTENT));
	assert_routed_regions_are_marked(cluster);
}

TEST(rare_writes_to_one_region_are_no_log)
{
	struct small_cluster *cluster = two_nodes();

	commit(cluster, 40, 2000);
	assert_int_equal(work_of(cluster).effects[EFFECT_ROUTE], 0);
	assert_false(marked_on_disk(cluster, 0, 1, LOG + 1));
}

TEST(route_stays_ahead_of_a_log_and_ends_with_it)
{
	struct small_cluster *cluster = two_nodes();

	commit(cluster, 100, 2);
	keep_writing(cluster, LOG, 1);
	pass_ms(cluster, 200000);
	assert_true(is_routed(cluster, LOG) && is_routed(cluster, 52 * EXTENT - 1));
	assert_false(is_routed(cluster, LOG - 1));
	shortcut_of(cluster, 1)->written.count = 0;
	pass_ms(cluster, 130000);
	assert_false(marked_on_disk(cluster, 0, 1, LOG) || marked_on_disk(cluster, 0, 1, 52 * EXTENT - 1));
}

TEST(log_marks_only_its_own_extent_while_a_disk_is_out)
{
	struct small_cluster *cluster = two_nodes();
	const struct superblock label = label_on_disk(cluster, 0);

	leg_changes(cluster, 1, LEG_OUT, &label.legs[1].disk);
	pass_ms(cluster, 3000);
	commit(cluster, 100, 20);
	assert_true(is_routed(cluster, 51 * EXTENT - 1));
	assert_false(marked_on_disk(cluster, 0, 1, 51 * EXTENT));
}

TEST(bulk_write_is_not_routed_with_a_later_log)
{
	struct small_cluster *cluster = two_nodes();

	send_bulk(cluster, ULOG_FLUSH);
	pass_ms(cluster, 500);
	send_bulk(cluster, ULOG_CLEAR_REGION);
	commit(cluster, 100, 2);
	assert_true(is_routed(cluster, LOG));
	for (region_t region = 0; region < 50 * EXTENT; region++)
		assert_false(is_routed(cluster, region));
}

TEST(route_is_not_swapped_while_a_bulk_write_is_queued)
{
	struct small_cluster *cluster = busy_cluster();

	keep_writing(cluster, 0, EXTENT);
	(void)ask_for_run(cluster, 1, ULOG_FLUSH, (struct window){60 * EXTENT, GROUP});
	commit(cluster, 100, 2);
	pass_ms(cluster, 200000);
	assert_true(is_routed(cluster, LAST) && !is_routed(cluster, LOG));
	(void)ask_for_run(cluster, 1, ULOG_CLEAR_REGION, (struct window){60 * EXTENT, GROUP});
	commit(cluster, 100, 20);
	assert_true(!is_routed(cluster, LAST) && is_routed(cluster, LOG));
}

TEST(range_of_a_bulk_write_is_routed_for_a_later_random_writer)
{
	struct small_cluster *cluster = two_nodes();

	send_bulk(cluster, ULOG_FLUSH);
	send_bulk(cluster, ULOG_CLEAR_REGION);
	write_extents(cluster, 1);
	assert_true(is_routed(cluster, BULK + EXTENT - 1));
}

/* A routed write could be the commit record of a flush that has failed (hazard K31). */
TEST(nothing_is_routed_after_a_failed_flush_until_the_legs_are_flushed)
{
	struct small_cluster *cluster = two_nodes();

	fail_leg(cluster, 1);
	write_extents(cluster, 1);
	assert_true(is_routed(cluster, 0));
	health_is(cluster, 1, "DA");
	pass_ms(cluster, 3000);
	assert_true(last_plan_of(cluster, 1).fail_held);
	assert_int_equal(shortcut_of(cluster, 1)->route.count, 0);
	assert_int_equal(ask(cluster, 1, ULOG_FLUSH, 0).error, 0);
	clears(cluster, 1, 0);
	write_extents(cluster, 1);
	assert_true(is_routed(cluster, 0));
}
