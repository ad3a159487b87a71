/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Over which legs a node spreads its reads. test_sites.c has the other causes of a return to the source. */
#include "protocol/node_set.h"
#include "tests/scenarios/more_legs.h"
#include "tests/scenarios/shared_steps.h"

#define CALM_MS 12000
#define HOUR_MS 3600000

enum { L0 = 1, L1 = 2, L2 = 4, L3 = 8 };

static void set(struct small_cluster *cluster, unsigned setting, uint32_t value)
{
	set_setting(cluster, setting, value);
	pass_ms(cluster, CALM_MS);
}

/* Both by the tables and by the status of node 2. */
static void assert_reads(struct small_cluster *cluster, leg_set_t legs, enum read_reason reason)
{
	struct core_status *status = status_of(cluster, 2);

	assert_int_equal(legs_read_by(cluster, 2), legs);
	assert_int_equal(status->mirrors[0].read_legs, legs);
	assert_int_equal(status->mirrors[0].read_reason, reason);
	core_status_free(status);
}

static void assert_failure(struct small_cluster *cluster, const char *text)
{
	struct core_status *status = status_of(cluster, 2);

	assert_string_equal(status->mirrors[0].spread_failure, text);
	core_status_free(status);
}

static struct small_cluster *spread_over(unsigned legs)
{
	struct small_cluster *cluster = cluster_with_legs(legs);

	set(cluster, SETTING_SPREAD_READS, 1);
	assert_reads(cluster, leg_bit(legs) - 1, READ_SPREAD);
	return cluster;
}

TEST(reads_are_spread_only_while_that_is_set)
{
	for (unsigned legs = LEGS_MIN; legs <= LEGS; legs++) {
		struct small_cluster *cluster = spread_over(legs);

		set(cluster, SETTING_SPREAD_READS, 0);
		assert_reads(cluster, L0, READ_SOURCE);
		cluster_free(cluster);
	}
}

TEST(reads_stay_on_the_source_while_the_timeouts_of_corosync_are_short)
{
	struct small_cluster *cluster = spread_over(2);

	timeouts_are_short(cluster, 2, true);
	pass_ms(cluster, 100);
	assert_reads(cluster, L0, READ_TIMEOUTS);
	pass_ms(cluster, 2 * CALM_MS);
	assert_reads(cluster, L0, READ_TIMEOUTS);
	timeouts_are_short(cluster, 2, false);
	pass_ms(cluster, CALM_MS);
	assert_reads(cluster, L0 | L1, READ_SPREAD);
}

TEST(reads_stay_on_the_source_until_a_dead_node_is_recovered)
{
	struct small_cluster *cluster = spread_over(2);

	writes(cluster, 1, 5);
	node_kill_daemon(cluster, 1);
	members_are(cluster, 6);
	assert_reads(cluster, L0, READ_MEMBERSHIP);
	pass_ms(cluster, 2 * CALM_MS);
	assert_reads(cluster, L0, READ_MEMBERSHIP);
	node_is_dead(cluster, 1);
	pass_ms(cluster, 3 * CALM_MS);
	assert_reads(cluster, L0 | L1, READ_SPREAD);
}

TEST(failed_legs_are_left_out)
{
	struct small_cluster *cluster = spread_over(3);

	succeeds(cluster, 1, change_of(cluster, 1, LEG_OUT));
	pass_ms(cluster, CALM_MS);
	assert_reads(cluster, L0 | L2, READ_SPREAD);
	succeeds(cluster, 1, change_of(cluster, 0, LEG_OUT));
	pass_ms(cluster, CALM_MS);
	assert_reads(cluster, L2, READ_SOURCE);
}

TEST(odd_leg_is_left_out_even_if_it_was_the_source)
{
	for (unsigned odd = 0; odd <= 1; odd++) {
		struct small_cluster *cluster = spread_over(3);

		*data_on_disk(cluster, odd, 20) = 0xdd;
		succeeds(cluster, 1, command_for(CONTROL_VERIFY, MIRROR));
		pass_ms(cluster, 2 * CALM_MS);
		assert_reads(cluster, odd == 0 ? L1 | L2 : L0 | L2, READ_SPREAD);
		cluster_free(cluster);
	}
}

TEST(local_reads_limit_the_legs_to_the_site)
{
	struct small_cluster *cluster = spread_over(4);

	set(cluster, SETTING_LEG0_NODES, node_bit(1));
	set(cluster, SETTING_LEG2_NODES, node_bit(2));
	assert_reads(cluster, ALL_LEGS, READ_SPREAD);
	set(cluster, SETTING_LOCAL_READS, 1);
	assert_reads(cluster, L2, READ_LOCAL);
	set(cluster, SETTING_LEG3_NODES, node_bit(2));
	assert_reads(cluster, L2 | L3, READ_SPREAD);
	assert_int_equal(legs_read_by(cluster, 1), L0);
	assert_int_equal(legs_read_by(cluster, 3), ALL_LEGS);
}

/* The kernel does not say which leg has failed the read. */
TEST(bad_block_is_repaired_on_any_leg)
{
	for (unsigned bad = 0; bad < 3; bad++) {
		struct small_cluster *cluster = spread_over(3);
		uint8_t byte = (*data_on_disk(cluster, bad, 50))++;

		block_is_bad(cluster, bad, label_on_disk(cluster, bad).data_offset_bytes + 50 * REGION_BYTES);
		bad_blocks_are_repairable(cluster);
		(void)ask(cluster, 2, ULOG_IN_SYNC, 50);
		reader_health_is(cluster, 2, "RA");
		pass_ms(cluster, 1000);
		assert_int_equal(legs_read_by(cluster, 2), L0);
		assert_byte_on(cluster, L0 | L1 | L2, 50, byte);
		pass_ms(cluster, CALM_MS);
		assert_reads(cluster, L0 | L1 | L2, READ_SPREAD);
		cluster_free(cluster);
	}
}

/* No reload is possible beside a suspended leg, and node 1 may have left a write on the third one. */
TEST(table_with_a_rejected_leg_is_kept_only_without_a_third)
{
	for (unsigned legs = 2; legs <= 3; legs++) {
		struct small_cluster *cluster = spread_over(legs);

		snapshot_take(cluster, 1);
		pass_ms(cluster, 2 * INTERVAL_MS);
		node_hangs(cluster, 1);
		snapshot_restore(cluster, 1);
		pass_ms(cluster, 2 * INTERVAL_MS);
		assert_true(leg_is_suspended(cluster, 2, 1));
		assert_int_equal(legs_read_by(cluster, 2), legs == 2 ? L0 | L1 : L0);
		cluster_free(cluster);
	}
}

TEST(node_without_the_module_says_so_and_seldom_retries)
{
	struct small_cluster *cluster = cluster_active_on(2);

	node_lacks_dm_switch(cluster, 2);
	set(cluster, SETTING_SPREAD_READS, 1);
	assert_int_equal(legs_read_by(cluster, 1), L0 | L1);
	deactivate(cluster, 1);
	node_lacks_dm_switch(cluster, NODE_NONE);
	pass_ms(cluster, HOUR_MS - CALM_MS);
	assert_reads(cluster, L0, READ_SOURCE);
	assert_failure(cluster, "no module");
	pass_ms(cluster, 2 * CALM_MS);
	assert_reads(cluster, L0 | L1, READ_SPREAD);
	assert_failure(cluster, "");
}

TEST(node_without_the_module_still_reads_locally)
{
	struct small_cluster *cluster = cluster_with_legs(3);

	node_lacks_dm_switch(cluster, 2);
	set(cluster, SETTING_LEG1_NODES, node_bit(2));
	set(cluster, SETTING_LEG2_NODES, node_bit(2));
	set(cluster, SETTING_LOCAL_READS, 1);
	set(cluster, SETTING_SPREAD_READS, 1);
	assert_reads(cluster, L1, READ_LOCAL);
	assert_failure(cluster, "no module");
	node_lacks_dm_switch(cluster, NODE_NONE);
	set(cluster, SETTING_SPREAD_READS, 0);
	assert_failure(cluster, "");
	set(cluster, SETTING_SPREAD_READS, 1);
	assert_reads(cluster, L1 | L2, READ_SPREAD);
}
