/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Derives the plan, which describes the device-mapper tables that the mirror should have, from the superblock
 * and the activation phase.
 */
#ifndef DAEMON_CORE_MANAGED_DM_PLAN_H
#define DAEMON_CORE_MANAGED_DM_PLAN_H

#include "daemon/core/managed/metadata/context.h"
#include "protocol/local/table_plan.h"

/*
 * Fills in the plan, which describes the tables that the devices should have now. Returns false if the
 * devices must not be changed now.
 *
 * `applied` is the last plan that succeeded, or all zero if the tables are not known. `last_failed` is true
 * if the last attempt to apply a plan has failed.
 */
bool plan_make(const struct context *context, const struct table_plan *applied, bool last_failed,
	       struct table_plan *ret_plan);

/* True if the leg's device has the table that belongs to its state in the superblock. */
bool plan_matches_leg(const struct context *context, const struct table_plan *applied, unsigned leg);

/*
 * Returns the legs that must be suspended before this node votes for the proposed leg change: all but those
 * that are in sync and stay so. That includes a leg that the change adds.
 */
leg_set_t plan_legs_to_suspend(const struct context *context);

/* True if this node has voted in the current epoch. */
bool plan_has_voted(const struct context *context);

bool plan_has_shortcut(const struct context *context);

bool plan_rebuilds_a_leg(const struct table_plan *plan);

/*
 * True if both plans have the same legs, disks, leg states, source and size. The order of the legs after the
 * source may differ.
 */
bool plans_have_same_legs(const struct table_plan *a, const struct table_plan *b);

/* True if both plans list the legs after the source in the same order. */
bool plans_have_same_fallbacks(const struct table_plan *a, const struct table_plan *b);

bool plans_are_equal(const struct table_plan *a, const struct table_plan *b);

void plan_check(const struct context *context, const struct table_plan *applied,
		const struct table_plan *plan);

#endif
