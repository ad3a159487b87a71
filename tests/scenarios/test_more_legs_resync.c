/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Resync, verify and read repair with three legs. */
#include <errno.h>

#include "tests/scenarios/more_legs.h"

/* Leg 2 has missed a write of node 2 and one of node 3. */
static struct small_cluster *cluster_with_missed_writes(void)
{
	struct small_cluster *cluster = cluster_with_legs(3);

	succeeds(cluster, 1, change_of(cluster, 2, LEG_OUT));
	writes_byte(cluster, 2, 5, 0xab);
	writes_byte(cluster, 3, 40, 0xcd);
	return cluster;
}

static void assert_re_add_copies_only_those(struct small_cluster *cluster)
{
	pass_ms(cluster, 20000);
	assert_int_equal(regions_copied_to(cluster, 2), 0);
	succeeds(cluster, 1, change_of(cluster, 2, LEG_BUILDING));
	await_legs(cluster, "ggg");
	assert_byte_on(cluster, 0x7, 5, 0xab);
	assert_byte_on(cluster, 0x7, 40, 0xcd);
	assert_int_equal(regions_copied_to(cluster, 2), 2);
}

static void re_add_copies_only_what_was_missed(void **state)
{
	struct small_cluster *cluster = cluster_with_missed_writes();

	(void)state;
	assert_re_add_copies_only_those(cluster);
	cluster_free(cluster);
}

static void missed_writes_outlive_a_daemon(void **state)
{
	struct small_cluster *cluster = cluster_with_missed_writes();

	(void)state;
	node_kill_daemon(cluster, 2);
	node_start(cluster, 2, false);
	assert_re_add_copies_only_those(cluster);
	cluster_free(cluster);
}

static void missed_writes_outlive_a_node(void **state)
{
	struct small_cluster *cluster = cluster_with_missed_writes();

	(void)state;
	node_crashes(cluster, 3);
	assert_re_add_copies_only_those(cluster);
	cluster_free(cluster);
}

static void missed_writes_outlive_a_deactivation(void **state)
{
	struct small_cluster *cluster = cluster_with_missed_writes();

	(void)state;
	for (node_id_t node = 1; node <= CLUSTER_NODES; node++)
		deactivate(cluster, node);
	activate(cluster, 1);
	assert_re_add_copies_only_those(cluster);
	cluster_free(cluster);
}

static void remaining_legs_are_resynced_while_one_is_out(void **state)
{
	struct small_cluster *cluster = cluster_with_missed_writes();
	struct core_status *status;

	(void)state;
	writes(cluster, 3, 20);
	*data_on_disk(cluster, 0, 20) = 0xee;
	node_crashes(cluster, 3);
	pass_ms(cluster, 20000);
	assert_byte_on(cluster, 0x3, 20, 0xee);
	status = status_of(cluster, 1);
	assert_int_equal(status->mirrors[0].dirty_regions, 0);
	core_status_free(status);
	succeeds(cluster, 1, change_of(cluster, 2, LEG_BUILDING));
	await_legs(cluster, "ggg");
	assert_byte_on(cluster, 0x7, 20, 0xee);
	cluster_free(cluster);
}

static void write_of_a_dead_node_is_copied_to_all_legs(void **state)
{
	struct small_cluster *cluster = cluster_with_legs(4);

	(void)state;
	writes(cluster, 3, 20);
	*data_on_disk(cluster, 0, 20) = 0xee;
	node_crashes(cluster, 3);
	pass_ms(cluster, 5000);
	assert_byte_on(cluster, ALL_LEGS, 20, 0xee);
	cluster_free(cluster);
}

static void write_of_a_dead_node_is_copied_to_all_legs_during_a_rebuild(void **state)
{
	struct small_cluster *cluster = cluster_with_legs(2);

	(void)state;
	succeeds(cluster, 1, (struct control_request){.type = CONTROL_COPY_PAUSE});
	succeeds(cluster, 1, addition_of(cluster, 2));
	writes(cluster, 3, 20);
	*data_on_disk(cluster, 0, 20) = 0xee;
	node_crashes(cluster, 3);
	pass_ms(cluster, 5000);
	succeeds(cluster, 1, (struct control_request){.type = CONTROL_COPY_RESUME});
	await_legs(cluster, "ggg");
	assert_byte_on(cluster, 0x7, 20, 0xee);
	cluster_free(cluster);
}

static const char *verify_and_repair(struct small_cluster *cluster)
{
	succeeds(cluster, 1,
		 (struct control_request){.type = CONTROL_VERIFY, .name = MIRROR, .repair = true});
	pass_ms(cluster, 5000);
	return last_answer_of(cluster, 1);
}

static void verify_names_and_repairs_the_odd_leg(void **state)
{
	struct small_cluster *cluster = cluster_with_legs(3);
	struct core_status *status;

	(void)state;
	*data_on_disk(cluster, 2, 20) = *data_on_disk(cluster, 2, 22) = 0xab;
	assert_string_equal(verify_and_repair(cluster),
			    "2 of 64 regions are different; the repair has kept the majority, or else the "
			    "source; leg 2 is outvoted in 2 regions");
	status = status_of(cluster, 1);
	for (unsigned number = 0; number < 3; number++)
		assert_int_equal(status->mirrors[0].legs[number].odd_regions, number == 2 ? 2 : 0);
	core_status_free(status);
	assert_byte_on(cluster, 0x7, 20, 0);
	assert_byte_on(cluster, 0x7, 22, 0);
	cluster_free(cluster);
}

static void repair_does_not_spread_an_odd_source(void **state)
{
	struct small_cluster *cluster = cluster_with_legs(3);

	(void)state;
	*data_on_disk(cluster, 0, 20) = 0xab;
	*data_on_disk(cluster, 1, 21) = 0xcd;
	assert_contains(verify_and_repair(cluster), "leg 0 is outvoted in 1 region");
	assert_byte_on(cluster, 0x7, 20, 0);
	assert_byte_on(cluster, 0x7, 21, 0);
	cluster_free(cluster);
}

static void verify_compares_the_legs_that_remain(void **state)
{
	struct small_cluster *cluster = cluster_with_legs(3);

	(void)state;
	succeeds(cluster, 1, change_of(cluster, 1, LEG_OUT));
	pass_ms(cluster, 5000);
	*data_on_disk(cluster, 1, 10) = *data_on_disk(cluster, 2, 20) = 0xab;
	assert_string_equal(
	    verify_and_repair(cluster),
	    "1 of 64 regions are different; the repair has kept leg 0 (/dev/sda), the source");
	assert_byte_on(cluster, 0x5, 20, 0);
	cluster_free(cluster);
}

static void read_repair_turns_to_the_third_leg(void **state)
{
	struct small_cluster *cluster = cluster_with_legs(3);
	uint64_t offset_bytes = newest_label(cluster).data_offset_bytes + 5 * REGION_BYTES;

	(void)state;
	*data_on_disk(cluster, 2, 5) = 0xab;
	block_is_bad(cluster, 0, offset_bytes);
	block_is_bad(cluster, 1, offset_bytes);
	bad_blocks_are_repairable(cluster);
	(void)ask(cluster, 1, ULOG_IN_SYNC, 5);
	health_is(cluster, 1, "RRA");
	pass_ms(cluster, 10000);
	assert_byte_on(cluster, 0x7, 5, 0xab);
	assert_int_equal(work_of(cluster).merged_bytes[0], BLOCK_BYTES);
	assert_legs(cluster, "ggg");
	cluster_free(cluster);
}

/* With a third leg out, the bitmaps on the disks do not show what is left to do. */
static void leg_is_not_in_sync_while_a_node_that_has_left_has_work(void **state)
{
	struct small_cluster *cluster = cluster_with_legs(3);
	const struct control_request pause = {.type = CONTROL_COPY_PAUSE},
				     resume = {.type = CONTROL_COPY_RESUME};

	(void)state;
	succeeds(cluster, 1, change_of(cluster, 2, LEG_OUT));
	succeeds(cluster, 1, pause);
	writes_byte(cluster, 1, 4, 0xab);
	succeeds(cluster, 1, change_of(cluster, 1, LEG_OUT));
	succeeds(cluster, 1, change_of(cluster, 1, LEG_BUILDING));
	writes_wait_from_superblock(cluster, 1);
	succeeds(cluster, 1, resume);
	pass_ms(cluster, 1500);
	writes(cluster, 3, 5);
	*data_on_disk(cluster, 0, 5) = 0xcd;
	health_is(cluster, 3, "AAR");
	deactivate(cluster, 3);
	assert_int_equal(header_on_disk(cluster, 0, 3).state, SLOT_LEFT);
	copies_wait(cluster, true);
	writes_wait(cluster, false);
	pass_ms(cluster, 3000);
	assert_legs(cluster, "gbo");
	copies_wait(cluster, false);
	copies_end(cluster);
	await_legs(cluster, "ggo");
	assert_byte_on(cluster, 0x3, 5, 0xcd);
	cluster_free(cluster);
}

static void verify_ends_when_a_further_leg_comes_into_sync(void **state)
{
	struct small_cluster *cluster = cluster_with_legs(3);
	const struct control_request verify = {.type = CONTROL_VERIFY, .name = MIRROR};
	const char *text = "";

	(void)state;
	succeeds(cluster, 1, change_of(cluster, 2, LEG_OUT));
	succeeds(cluster, 1, (struct control_request){.type = CONTROL_COPY_RATE, .rate_bytes = 4096});
	command_begins(cluster, 2, &verify);
	succeeds(cluster, 1, change_of(cluster, 2, LEG_BUILDING));
	await_legs(cluster, "ggg");
	assert_int_equal(command_ends(cluster, 2, &text), -ECANCELED);
	cluster_free(cluster);
}

/* The ballot that ends the rebuild of another leg begins at about the same time. */
static void re_add_outlasts_the_end_of_another_rebuild(void **state)
{
	unsigned overlaps = 0;

	(void)state;
	for (unsigned ms = 0; ms < 3000; ms += 50) {
		struct small_cluster *cluster = cluster_with_legs(3);
		const char *text;

		succeeds(cluster, 1, change_of(cluster, 1, LEG_OUT));
		writes(cluster, 1, 5);
		succeeds(cluster, 1, change_of(cluster, 2, LEG_OUT));
		copies_wait(cluster, true);
		succeeds(cluster, 1, change_of(cluster, 2, LEG_BUILDING));
		(void)ask(cluster, 1, ULOG_CLEAR_REGION, 5);
		leg_takes_ms(cluster, 0, NODE_NONE, 100);
		pass_ms(cluster, 5000);
		copies_wait(cluster, false);
		pass_ms(cluster, ms);
		if (!newest_label(cluster).proposal.wanted) {
			const struct control_request re_addition = change_of(cluster, 1, LEG_BUILDING);

			command_begins(cluster, 2, &re_addition);
			pass_ms(cluster, 400);
			overlaps += newest_label(cluster).proposal.wanted &&
				    newest_label(cluster).proposal.leg == 2;
			if (command_ends(cluster, 2, &text) != 0)
				fail_msg("after %u ms: %s", ms, text);
		}
		cluster_free(cluster);
	}
	assert_int_not_equal(overlaps, 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(re_add_copies_only_what_was_missed),
	    cmocka_unit_test(missed_writes_outlive_a_daemon),
	    cmocka_unit_test(missed_writes_outlive_a_node),
	    cmocka_unit_test(missed_writes_outlive_a_deactivation),
	    cmocka_unit_test(remaining_legs_are_resynced_while_one_is_out),
	    cmocka_unit_test(write_of_a_dead_node_is_copied_to_all_legs),
	    cmocka_unit_test(write_of_a_dead_node_is_copied_to_all_legs_during_a_rebuild),
	    cmocka_unit_test(verify_names_and_repairs_the_odd_leg),
	    cmocka_unit_test(repair_does_not_spread_an_odd_source),
	    cmocka_unit_test(verify_compares_the_legs_that_remain),
	    cmocka_unit_test(read_repair_turns_to_the_third_leg),
	    cmocka_unit_test(leg_is_not_in_sync_while_a_node_that_has_left_has_work),
	    cmocka_unit_test(verify_ends_when_a_further_leg_comes_into_sync),
	    cmocka_unit_test(re_add_outlasts_the_end_of_another_rebuild),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
