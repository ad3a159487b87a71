/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Discards, which the kernel does not mark (hazard B15). */
#include "tests/scenarios/disk_incidents.h"
#include "tests/scenarios/more_legs.h"
#include "tests/unit/runner.h"

constexpr region_t DISCARDED = 40;

static uint32_t counter;

static uint32_t read_counter(const struct uuid *mirror)
{
	(void)mirror;
	return counter;
}

static void counter_is(struct small_cluster *cluster, uint32_t value)
{
	counter = value;
	core_count_discards(core_of(cluster, 1), NULL, read_counter);
	pass_ms(cluster, 2 * INTERVAL_MS);
}

static struct small_cluster *cluster_without_discards(void)
{
	struct small_cluster *cluster = cluster_active_on(1);

	counter_is(cluster, 0);
	return cluster;
}

static void disk_dies(struct small_cluster *cluster)
{
	leg_fails(cluster, 1, NODE_NONE, true);
	pass_ms(cluster, 5 * INTERVAL_MS);
	assert_int_equal(label_on_disk(cluster, 0).legs[1].state, LEG_OUT);
}

/* The legs differ in a region that no write has marked. */
static bool re_add_repairs_discard(struct small_cluster *cluster)
{
	*data_on_disk(cluster, 1, DISCARDED) = *data_on_disk(cluster, 0, DISCARDED) ^ 0xff;
	leg_fails(cluster, 1, NODE_NONE, false);
	re_add_leg(cluster, 1);
	pass_ms(cluster, 60000);
	assert_both_legs_in_sync(cluster);
	return *data_on_disk(cluster, 1, DISCARDED) == *data_on_disk(cluster, 0, DISCARDED);
}

TEST(a_discard_shortly_before_a_disk_error_is_repeated_on_that_leg)
{
	struct small_cluster *cluster = cluster_without_discards();

	counter_is(cluster, 1);
	disk_dies(cluster);
	assert_true(re_add_repairs_discard(cluster));
}

TEST(a_discard_that_is_seen_only_after_the_failure_is_repeated_too)
{
	struct small_cluster *cluster = cluster_without_discards();

	fail_leg(cluster, 1);
	counter = 1;
	core_count_discards(core_of(cluster, 1), &(struct event){.type = EVENT_HEALTH, .health.name = MIRROR},
			    read_counter);
	assert_true(re_add_repairs_discard(cluster));
}

TEST(a_discard_before_a_planned_failure_causes_no_full_resync)
{
	struct small_cluster *cluster = cluster_without_discards();

	counter_is(cluster, 1);
	fail_leg(cluster, 1);
	counter_is(cluster, 1);
	assert_false(re_add_repairs_discard(cluster));
}

TEST(an_error_on_another_node_counts_too)
{
	struct small_cluster *cluster = cluster_without_discards();

	activate(cluster, 2);
	counter_is(cluster, 1);
	leg_fails(cluster, 1, 2, true);
	await_legs(cluster, "go");
	leg_fails(cluster, 1, 2, false);
	assert_true(re_add_repairs_discard(cluster));
}

TEST(an_old_discard_causes_no_full_resync)
{
	struct small_cluster *cluster = cluster_without_discards();

	counter_is(cluster, 1);
	pass_ms(cluster, 180000);
	disk_dies(cluster);
	counter_is(cluster, 1);
	assert_false(re_add_repairs_discard(cluster));
}

TEST(nor_does_it_after_a_restart_with_a_failed_leg)
{
	struct small_cluster *cluster = cluster_without_discards();

	counter_is(cluster, 1);
	pass_ms(cluster, 180000);
	fail_leg(cluster, 1);
	node_stop_daemon(cluster, 1);
	node_start(cluster, 1, false);
	counter_is(cluster, 1);
	assert_false(re_add_repairs_discard(cluster));
}

TEST(a_discard_that_is_seen_while_a_leg_joins_overwrites_no_leg_in_sync)
{
	struct small_cluster *cluster = cluster_with_legs(2);

	counter_is(cluster, 0);
	*data_on_disk(cluster, 1, DISCARDED) = *data_on_disk(cluster, 0, DISCARDED) ^ 0xff;
	copies_wait(cluster, true);
	succeeds(cluster, 1, addition_of(cluster, 2));
	counter_is(cluster, 1);
	copies_wait(cluster, false);
	await_legs(cluster, "ggg");
	pass_ms(cluster, 60000);
	assert_int_not_equal(*data_on_disk(cluster, 1, DISCARDED), *data_on_disk(cluster, 0, DISCARDED));
}

static bool is_reloading(struct small_cluster *cluster)
{
	struct core_status *status = status_of(cluster, 1);
	bool reloading = status->mirrors[0].reloading;

	core_status_free(status);
	return reloading;
}

TEST(the_status_shows_that_the_devices_lag_behind_a_leg_change)
{
	struct small_cluster *cluster = cluster_active_on(1);

	restack_is_stuck(cluster, true);
	fail_leg(cluster, 1);
	assert_true(is_reloading(cluster));
	restack_is_stuck(cluster, false);
	stuck_helper_ends(cluster, 1, 0);
	assert_false(is_reloading(cluster));
}
