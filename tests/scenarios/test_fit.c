/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Disks and spares that do not fit the mirror. */
#include "tests/scenarios/small_cluster.h"

#include <errno.h>

#include "tests/unit/runner.h"

#define MIRROR_BYTES (CLUSTER_REGIONS * REGION_BYTES)

static const struct control_request ACTIVATE = {.type = CONTROL_ACTIVATE, .name = MIRROR};
static const struct control_request DEGRADED = {.type = CONTROL_ACTIVATE, .name = MIRROR, .degraded = true};
static const struct control_request GROW = {.type = CONTROL_GROW, .name = MIRROR};

static const struct disk_change WHOLE = {.lost_bytes = 0};
static const struct disk_change SHRUNK = {.lost_bytes = FIT_TAIL_BYTES + 2 * REGION_BYTES};
static const struct disk_change PROTECTED = {.read_only = true};

static const struct {
	struct disk_change change;
	const char *cause;
} MISFITS[] = {
    {{.lost_bytes = FIT_TAIL_BYTES + SECTOR_BYTES}, "too small"},
    {{.read_only = true}, "write-protected"},
    {{.large_sectors = true}, "sectors"},
};

#define MISFIT_COUNT (sizeof(MISFITS) / sizeof(MISFITS[0]))

static void assert_says(const char *text, const char *part)
{
	if (strstr(text, part) == NULL)
		fail_msg("\"%s\" lacks \"%s\"", text, part);
}

static const char *refused(struct small_cluster *cluster, node_id_t node, const struct control_request *what)
{
	const char *text;

	if (command(cluster, node, what, &text) == 0)
		fail_msg("command %d was accepted on node %u", what->type, node);
	return text;
}

/* --- activation --- */

TEST(a_misfit_is_named_and_the_advice_serves_the_whole_mirror)
{
	for (unsigned i = 0; i < LEGS_MIN * MISFIT_COUNT; i++) {
		struct small_cluster *cluster = cluster_new(true);
		unsigned leg = i % LEGS_MIN;
		const char *text;

		disk_changes(cluster, leg, NODE_NONE, MISFITS[i / LEGS_MIN].change);
		text = refused(cluster, 1, &ACTIVATE);
		assert_says(text, leg == 0 ? "/dev/sda" : "/dev/sdb");
		assert_says(text, MISFITS[i / LEGS_MIN].cause);
		assert_says(text, "mirrorlogctl activate data --degraded");
		assert_int_equal(command(cluster, 1, &DEGRADED, NULL), 0);
		assert_int_equal(label_on_disk(cluster, 1 - leg).legs[leg].state, LEG_OUT);
		assert_int_equal(last_plan_of(cluster, 1).size_bytes, MIRROR_BYTES);
		assert_says(status_on(cluster, 1).trouble.text, MISFITS[i / LEGS_MIN].cause);
		writes(cluster, 1, CLUSTER_REGIONS - 1);
		cluster_free(cluster);
	}
}

TEST(a_disk_that_has_lost_only_its_unused_end_fits)
{
	struct small_cluster *cluster = cluster_new(true);

	disk_changes(cluster, 1, NODE_NONE, (struct disk_change){.lost_bytes = FIT_TAIL_BYTES});
	activate(cluster, 1);
	assert_int_equal(last_plan_of(cluster, 1).size_bytes, MIRROR_BYTES);
	assert_int_equal(status_on(cluster, 1).trouble.reason, REASON_NONE);
}

TEST(two_protected_disks_are_refused_until_they_are_writable)
{
	struct small_cluster *cluster = cluster_new(true);

	for (unsigned leg = 0; leg < LEGS_MIN; leg++)
		disk_changes(cluster, leg, NODE_NONE, PROTECTED);
	assert_says(refused(cluster, 1, &ACTIVATE), "/dev/sda, is write-protected");
	assert_says(refused(cluster, 1, &DEGRADED), "/dev/sdb, is write-protected");
	assert_null(strstr(refused(cluster, 1, &ACTIVATE), "--degraded"));
	for (unsigned leg = 0; leg < LEGS_MIN; leg++)
		disk_changes(cluster, leg, NODE_NONE, WHOLE);
	activate(cluster, 1);
}

TEST(activation_ends_if_both_disks_refuse_writes_unannounced)
{
	struct small_cluster *cluster = cluster_new(true);

	for (unsigned leg = 0; leg < LEGS_MIN; leg++)
		disk_changes(cluster, leg, NODE_NONE, (struct disk_change){.refuses_writes = true});
	assert_says(refused(cluster, 1, &ACTIVATE), "write protection");
	pass_ms(cluster, 20000);
	for (unsigned leg = 0; leg < LEGS_MIN; leg++)
		disk_changes(cluster, leg, NODE_NONE, WHOLE);
	pass_ms(cluster, 40000);
	activate(cluster, 1);
	writes(cluster, 1, 3);
}

TEST(one_disk_that_refuses_writes_unannounced_is_failed)
{
	for (unsigned leg = 0; leg < LEGS_MIN; leg++) {
		struct small_cluster *cluster = cluster_new(true);

		disk_changes(cluster, leg, NODE_NONE, (struct disk_change){.refuses_writes = true});
		activate(cluster, 1);
		assert_int_equal(label_on_disk(cluster, 1 - leg).legs[leg].state, LEG_OUT);
		cluster_free(cluster);
	}
}

TEST(degraded_is_not_advised_where_it_would_be_refused)
{
	struct small_cluster *cluster = cluster_new(false);

	disk_changes(cluster, 0, 2, SHRUNK); /* the other leg is incomplete */
	assert_null(strstr(refused(cluster, 2, &ACTIVATE), "--degraded"));
	assert_says(refused(cluster, 2, &DEGRADED), "too small");
	activate(cluster, 1);
	pass_ms(cluster, 5000);
	assert_int_equal(status_on(cluster, 1).state, MIRROR_GOOD);
	assert_null(strstr(refused(cluster, 2, &ACTIVATE), "--degraded")); /* node 1 uses the disk */
	deactivate(cluster, 1);
	leg_fails(cluster, 1, 2, true); /* the other leg is missing */
	assert_null(strstr(refused(cluster, 2, &ACTIVATE), "--degraded"));
	assert_says(refused(cluster, 2, &DEGRADED), "too small");
}

/* --- while the mirror is in use --- */

TEST(a_restarted_daemon_fails_a_misfit_and_keeps_the_size)
{
	for (unsigned i = 0; i < 2 * LEGS_MIN; i++) {
		struct small_cluster *cluster = cluster_new(true);
		unsigned leg = i % LEGS_MIN;

		activate(cluster, 1);
		activate(cluster, 2);
		node_stop_daemon(cluster, 2);
		disk_changes(cluster, leg, 2, i < LEGS_MIN ? SHRUNK : PROTECTED);
		node_start(cluster, 2, false);
		for (unsigned tenths = 0; tenths < 100; tenths++) {
			pass_ms(cluster, 100);
			assert_int_equal(last_plan_of(cluster, 2).size_bytes, MIRROR_BYTES);
		}
		assert_int_equal(label_on_disk(cluster, 1 - leg).legs[leg].state, LEG_OUT);
		assert_says(status_on(cluster, 2).trouble.text,
			    i < LEGS_MIN ? "too small" : "write-protected");
		writes(cluster, 2, CLUSTER_REGIONS - 1);
		cluster_free(cluster);
	}
}

TEST(a_restarted_daemon_names_two_protected_disks_and_recovers)
{
	struct small_cluster *cluster = cluster_new(true);

	activate(cluster, 1);
	node_stop_daemon(cluster, 1);
	for (unsigned leg = 0; leg < LEGS_MIN; leg++)
		disk_changes(cluster, leg, NODE_NONE, PROTECTED);
	node_start(cluster, 1, false);
	pass_ms(cluster, 20000);
	assert_says(status_on(cluster, 1).trouble.text, "write-protected");
	for (unsigned leg = 0; leg < LEGS_MIN; leg++)
		disk_changes(cluster, leg, NODE_NONE, WHOLE);
	pass_ms(cluster, 60000);
	assert_int_equal(status_on(cluster, 1).state, MIRROR_GOOD);
	writes(cluster, 1, 3);
}

TEST(a_disk_that_has_shrunk_gets_its_end_back_by_a_re_add)
{
	struct small_cluster *cluster = cluster_new(true);
	const struct uuid disk = label_on_disk(cluster, 0).legs[0].disk;

	data_on_disk(cluster, 1, CLUSTER_REGIONS - 2)[0] = 0xab; /* leg 0 loses it */
	activate(cluster, 1);
	disk_changes(cluster, 0, NODE_NONE, SHRUNK);
	(void)refused(cluster, 1, &GROW); /* which searches */
	pass_ms(cluster, 5000);
	assert_int_equal(label_on_disk(cluster, 1).legs[0].state, LEG_OUT);
	assert_int_equal(last_plan_of(cluster, 1).size_bytes, MIRROR_BYTES);
	disk_changes(cluster, 0, NODE_NONE, WHOLE);
	leg_changes(cluster, 0, LEG_BUILDING, &disk);
	pass_ms(cluster, 5000);
	assert_int_equal(status_on(cluster, 1).state, MIRROR_GOOD);
	assert_int_equal(data_on_disk(cluster, 0, CLUSTER_REGIONS - 2)[0], 0xab);
}

TEST(a_node_that_sees_a_grow_late_fails_no_leg_even_after_a_restart)
{
	struct small_cluster *cluster = cluster_new(true);

	activate(cluster, 1);
	activate(cluster, 2);
	disks_grow(cluster);
	disk_changes(cluster, 1, 2, (struct disk_change){.lost_bytes = MIRROR_BYTES + FIT_TAIL_BYTES});
	assert_int_equal(command(cluster, 1,
				 &(struct control_request){.type = CONTROL_GROW,
							   .name = MIRROR,
							   .force = true},
				 NULL),
			 0);
	pass_ms(cluster, 5000);
	node_stop_daemon(cluster, 2);
	node_start(cluster, 2, false);
	pass_ms(cluster, 20000);
	assert_int_equal(label_on_disk(cluster, 0).legs[1].state, LEG_GOOD);
	assert_int_equal(last_plan_of(cluster, 2).size_bytes, MIRROR_BYTES);
	assert_says(status_on(cluster, 2).trouble.text, "has grown");
	disk_changes(cluster, 1, 2, WHOLE);
	pass_ms(cluster, 40000);
	assert_int_equal(last_plan_of(cluster, 2).size_bytes, 2 * MIRROR_BYTES);
}

TEST(a_misfit_on_one_node_does_not_join)
{
	for (unsigned i = 0; i < MISFIT_COUNT; i++) {
		struct small_cluster *cluster = cluster_new(true);
		const struct uuid disk = label_on_disk(cluster, 0).legs[1].disk;
		const struct control_request check = {.type = CONTROL_CHECK_DISK,
						      .name = MIRROR,
						      .change.disk = disk};
		const struct control_request join = leg_command(1, LEG_BUILDING, &disk);

		activate(cluster, 1);
		activate(cluster, 2);
		leg_changes(cluster, 1, LEG_OUT, &disk);
		pass_ms(cluster, 1000);
		disk_changes(cluster, 1, 2, MISFITS[i].change);
		assert_says(refused(cluster, 1, &check), "node 2 sees the disk");
		assert_says(refused(cluster, 1, &check), MISFITS[i].cause);
		(void)refused(cluster, 1, &join);
		disk_changes(cluster, 1, 2, WHOLE);
		pass_ms(cluster, 1000);
		leg_changes(cluster, 1, LEG_BUILDING, &disk);
		pass_ms(cluster, 5000);
		assert_int_equal(status_on(cluster, 2).state, MIRROR_GOOD);
		cluster_free(cluster);
	}
}

TEST(only_a_given_size_grows_into_the_end_of_the_disks)
{
	const struct control_request all = {.type = CONTROL_GROW,
					    .name = MIRROR,
					    .size_bytes = MIRROR_BYTES + FIT_TAIL_BYTES};
	struct small_cluster *cluster = cluster_new(true);
	const char *text;

	activate(cluster, 1);
	assert_int_equal(command(cluster, 1, &GROW, NULL), -ENOSPC);
	assert_int_equal(command(cluster, 1, &all, &text), 0);
	assert_says(text, "warning");
}

/* --- spares --- */

TEST(a_spare_that_stops_fitting_is_reported)
{
	for (unsigned i = 0; i < MISFIT_COUNT; i++) {
		struct small_cluster *cluster = cluster_new(true);

		snapshot_becomes_spare(cluster, 1, WHOLE);
		activate(cluster, 1);
		assert_int_equal(status_on(cluster, 1).spares.usable, 1);
		assert_int_equal(status_on(cluster, 1).spares.unusable, 0);
		snapshot_becomes_spare(cluster, 1, MISFITS[i].change);
		pass_ms(cluster, 61000);
		assert_int_equal(status_on(cluster, 1).spares.usable, 0);
		assert_int_equal(status_on(cluster, 1).spares.unusable, 1);
		assert_says(status_on(cluster, 1).spares.text, MISFITS[i].cause);
		cluster_free(cluster);
	}
}

TEST(a_spare_is_too_small_as_soon_as_the_mirror_has_grown)
{
	struct small_cluster *cluster = cluster_new(true);

	disks_grow(cluster);
	snapshot_becomes_spare(cluster, 1, (struct disk_change){.lost_bytes = MIRROR_BYTES});
	activate(cluster, 1);
	activate(cluster, 2);
	assert_int_equal(status_on(cluster, 2).spares.unusable, 0);
	assert_int_equal(command(cluster, 1, &GROW, NULL), 0);
	pass_ms(cluster, 1000);
	assert_says(status_on(cluster, 2).spares.text, "/dev/snapshot is too small");
}

TEST(one_of_two_spares_is_missed_even_after_a_reboot_until_it_is_removed)
{
	const struct control_request added = {.type = CONTROL_SPARE_ADDED, .name = MIRROR};
	const struct control_request removed = {.type = CONTROL_SPARE_REMOVED, .name = MIRROR};
	struct small_cluster *cluster = cluster_new(true);

	activate(cluster, 1);
	activate(cluster, 2);
	for (unsigned leg = 0; leg < LEGS_MIN; leg++) {
		snapshot_becomes_spare(cluster, leg, WHOLE);
		assert_int_equal(command(cluster, 2, &added, NULL), 0);
	}
	pass_ms(cluster, 130000);
	assert_int_equal(status_on(cluster, 1).spares.usable, 2);
	deactivate(cluster, 2);
	snapshot_vanishes(cluster, 0);
	node_kill_daemon(cluster, 2);
	node_start(cluster, 2, true);
	activate(cluster, 2);
	assert_says(status_on(cluster, 2).spares.text, "sees 1 of 2");
	assert_int_equal(command(cluster, 2, &removed, NULL), 0); /* node 1 has not searched since */
	pass_ms(cluster, 1000);
	assert_int_equal(label_on_disk(cluster, 0).upkeep.settings.spares, 1);
	for (node_id_t node = 1; node <= 2; node++) {
		assert_int_equal(status_on(cluster, node).spares.usable, 1);
		assert_int_equal(status_on(cluster, node).spares.unusable, 0);
	}
}

TEST(a_spare_that_was_never_counted_is_counted)
{
	struct small_cluster *cluster = cluster_new(true);

	snapshot_becomes_spare(cluster, 1, WHOLE);
	activate(cluster, 1);
	assert_int_equal(label_on_disk(cluster, 0).upkeep.settings.spares, 0);
	pass_ms(cluster, 191000);
	assert_int_equal(label_on_disk(cluster, 0).upkeep.settings.spares, 1);
	snapshot_vanishes(cluster, 1);
	pass_ms(cluster, 61000);
	assert_says(status_on(cluster, 1).spares.text, "sees 0 of 1");
}
