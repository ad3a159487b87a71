/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The command `verify`, and the differences that it finds. */
#include "tests/scenarios/shared_steps.h"

#include <errno.h>

static void a_verify_counts_the_regions_that_differ(void **state)
{
	const struct control_request verify = {.type = CONTROL_VERIFY, .name = MIRROR, .repair = true};
	struct small_cluster *cluster = cluster_new(true);
	const char *text;

	(void)state;
	activate(cluster, 1);
	memset(data_on_disk(cluster, 1, 20), 0xab, 100);
	memset(data_on_disk(cluster, 1, 22), 0xab, 100);
	assert_int_equal(command(cluster, 1, &verify, &text), 0);
	assert_string_equal(
	    text, "2 of 64 regions are different; the repair has kept leg 0 (/dev/sda), the source");
	pass_ms(cluster, 1000);
	for (region_t region = 20; region <= 22; region++)
		assert_memory_equal(data_on_disk(cluster, 0, region), data_on_disk(cluster, 1, region),
				    REGION_BYTES);
	cluster_free(cluster);
}

static void a_verify_is_answered_though_the_mirror_is_deactivated(void **state)
{
	const struct control_request verify = {.type = CONTROL_VERIFY, .name = MIRROR};
	struct small_cluster *cluster = cluster_new(true);
	uint64_t answers;

	(void)state;
	activate(cluster, 1);
	activate(cluster, 2);
	writes(cluster, 2, 20); /* there it has to wait */
	answers = work_of(cluster).effects[EFFECT_ANSWER];
	command_begins(cluster, 1, &verify);
	deactivate(cluster, 1);
	assert_int_equal(work_of(cluster).effects[EFFECT_ANSWER], answers + 2);
	cluster_free(cluster);
}

/* Otherwise nobody could begin the next one. */
static void a_verify_ends_when_a_leg_goes_out(void **state)
{
	const struct control_request verify = {.type = CONTROL_VERIFY, .name = MIRROR};
	struct small_cluster *cluster = cluster_new(true);
	struct control_request fail = {.type = CONTROL_CHANGE_LEG,
				       .name = MIRROR,
				       .change = {.wanted = true, .leg = 1, .state = LEG_OUT}};
	uint64_t answers;

	(void)state;
	activate(cluster, 1);
	activate(cluster, 2);
	writes(cluster, 2, 20); /* there it has to wait */
	answers = work_of(cluster).effects[EFFECT_ANSWER];
	command_begins(cluster, 1, &verify);
	fail.change.disk = label_on_disk(cluster, 0).legs[1].disk;
	assert_int_equal(command(cluster, 2, &fail, NULL), 0);
	pass_ms(cluster, 1000);
	assert_int_equal(work_of(cluster).effects[EFFECT_ANSWER], answers + 2);
	cluster_free(cluster);
}

/* It clears nothing that a failed flush could have lost. */
static void a_verify_does_not_wait_for_flushes(void **state)
{
	const struct control_request verify = {.type = CONTROL_VERIFY, .name = MIRROR};
	const region_t region = 9;
	struct small_cluster *cluster = cluster_that_copies(&region, 1);
	struct window lock;

	(void)state;
	copies_wait(cluster, false);
	copies_end(cluster);
	pass_ms(cluster, 500);
	flushes_wait(cluster, true);
	for (region_t other = 40; other < 50; other++) {
		writes(cluster, 1, other);
		(void)ask(cluster, 1, ULOG_CLEAR_REGION, other);
	}
	command_begins(cluster, 1, &verify);
	lock = header_on_disk(cluster, 0, 1).lock;
	(void)ask(cluster, 2, ULOG_FLUSH, lock.first);
	pass_ms(cluster, 1000);
	assert_true(answer_of(cluster, 2).given);
	cluster_free(cluster);
}

/* Leg 1 has lost something, and node 2 was to copy it. `left`: it is deactivated before. */
static void source_stays_during_a_resync(bool left)
{
	const struct control_request pause = {.type = CONTROL_COPY_PAUSE};
	struct small_cluster *cluster = cluster_new(true);
	struct superblock label = label_on_disk(cluster, 0);
	const struct control_request fail = leg_command(0, LEG_OUT, &label.legs[0].disk);

	activate(cluster, 1);
	activate(cluster, 2);
	*data_on_disk(cluster, 0, CLUSTER_REGIONS - 1) = 0xcd;
	assert_int_equal(command(cluster, 1, &pause, NULL), 0);
	writes(cluster, 2, CLUSTER_REGIONS - 1);
	node_kill_daemon(cluster, 2);
	node_start(cluster, 2, true);
	activate(cluster, 2);
	if (left) {
		deactivate(cluster, 2);
		pass_ms(cluster, 10000);
	}
	assert_int_equal(command(cluster, 1, &fail, NULL), -EBUSY);
	assert_int_equal(*data_read_by(cluster, 1, CLUSTER_REGIONS - 1), 0xcd);
	cluster_free(cluster);
}

static void the_source_stays_until_what_a_node_has_left_is_copied(void **state)
{
	(void)state;
	source_stays_during_a_resync(true);
}

static void the_source_stays_though_dirt_is_new(void **state)
{
	(void)state;
	source_stays_during_a_resync(false);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(a_verify_counts_the_regions_that_differ),
	    cmocka_unit_test(a_verify_is_answered_though_the_mirror_is_deactivated),
	    cmocka_unit_test(a_verify_ends_when_a_leg_goes_out),
	    cmocka_unit_test(a_verify_does_not_wait_for_flushes),
	    cmocka_unit_test(the_source_stays_until_what_a_node_has_left_is_copied),
	    cmocka_unit_test(the_source_stays_though_dirt_is_new),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
