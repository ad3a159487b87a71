/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Which fields each comparison heeds, and which it ignores. */
#include "daemon/core/managed/dm/plan.h"
#include "protocol/cluster/external_frame.h"
#include "protocol/horizon.h"
#include "protocol/kernel/mirror_target.h"
#include "tests/unit/runner.h"

/* From external/instances.h. One file cannot include the inner headers of both cores. */
bool layouts_have_same_place(const struct target_layout *a, const struct target_layout *b);
bool layouts_have_same_legs(const struct target_layout *a, const struct target_layout *b);

/* Compares the test's `sample` in both directions with a copy in which one field has changed. */
#define JUDGES(predicate, assignment, verdict)                                                               \
	do {                                                                                                 \
		auto copy = sample;                                                                          \
                                                                                                             \
		assert_true(predicate(&sample, &copy));                                                      \
		copy.assignment;                                                                             \
		assert_int_equal(predicate(&sample, &copy), verdict);                                        \
		assert_int_equal(predicate(&copy, &sample), verdict);                                        \
	} while (false)
#define HEEDS(predicate, assignment)   JUDGES(predicate, assignment, false)
#define IGNORES(predicate, assignment) JUDGES(predicate, assignment, true)

TEST(table_plans)
{
	const struct table_plan sample = {.listed = 7};

	HEEDS(plans_have_same_legs, legs[LEGS - 1].state = LEG_OUT);
	HEEDS(plans_have_same_legs, legs[0].major++);
	HEEDS(plans_have_same_legs, legs[1].minor++);
	HEEDS(plans_have_same_legs, listed = 3);
	HEEDS(plans_have_same_legs, source++);
	HEEDS(plans_have_same_legs, size_bytes++);
	IGNORES(plans_have_same_legs, legs[1].suspended = true);
	HEEDS(plans_are_equal, legs[1].suspended = true);
	HEEDS(plans_are_equal, source++);
	HEEDS(plans_are_equal, remove = true);
	HEEDS(plans_are_equal, suspended = true);
	IGNORES(plans_are_equal, legs[1].rank++);
	HEEDS(plans_have_same_fallbacks, legs[1].rank++);
	HEEDS(plans_have_same_fallbacks, listed = 3);
	IGNORES(plans_have_same_fallbacks, legs[0].rank++);
	IGNORES(plans_have_same_fallbacks, legs[3].rank++);
}

TEST(target_layouts)
{
	const struct target_layout sample = {.leg_count = 2};

	HEEDS(layouts_have_same_place, device.minor++);
	HEEDS(layouts_have_same_place, start_sector++);
	HEEDS(layouts_have_same_legs, leg_count++);
	HEEDS(layouts_have_same_legs, legs[0].device.major++);
	HEEDS(layouts_have_same_legs, legs[1].offset_sectors++);
	IGNORES(layouts_have_same_legs, legs[2].offset_sectors++);
}

TEST(log_geometries)
{
	const struct log_geometry sample = {0};

	HEEDS(log_geometry_equal, length_sectors++);
	HEEDS(log_geometry_equal, region_sectors++);
	HEEDS(log_geometry_equal, disk = true);
	HEEDS(log_geometry_equal, leg_count++);
}

TEST(horizons)
{
	const struct horizon sample = {0};

	HEEDS(horizon_equal, generation++);
	HEEDS(horizon_equal, disks[LEGS - 1]++);
}

TEST(settings)
{
	const struct upkeep_settings sample = {0};

	HEEDS(upkeep_settings_are_equal, values[SETTINGS_MAX - 1]++);
	HEEDS(upkeep_settings_are_equal, spares++);
}

TEST(disk_faults)
{
	const struct disk_fault sample = {0};

	HEEDS(disk_faults_are_equal, kind = DISK_STALE);
	HEEDS(disk_faults_are_equal, node++);
	HEEDS(disk_faults_are_equal, signature++);
}
