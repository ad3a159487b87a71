/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The real table helper (daemon/tables) in the simulator. helper.c runs each helper process as a coroutine, which continues whenever
 * a command of the kernel model has ended. tests/model/mapper.h gives it device.h on top of that model.
 */
#ifndef TESTS_SIM_HELPER_H
#define TESTS_SIM_HELPER_H

#include "tests/sim/sim.h"

/* The helper whose code is running. */
struct work {
	struct sim *sim;
	struct sim_node *node;
	unsigned mirror;
	struct sim_device *device;
	const struct table_plan *plan;
	struct helper *helper;
};

extern struct work work;

/* --- helper.c --- */

/* Continues the first helper of the mirror, unless it waits for a command. */
void helper_continue(struct sim *sim, struct sim_node *node, unsigned mirror);

void helper_continue_soon(struct sim *sim, unsigned node, unsigned mirror);

/* The time of suspend_timeout_start() has passed (hazard S4). */
void helper_alarm(struct sim *sim, const struct sim_event *event);

void helper_free(struct helper *helper);

/* Repeats the command until the kernel takes it, and returns its result. */
int helper_command(unsigned index, enum kernel_command_type type, const struct kernel_table *table);

/* --- tables.c --- */

/* Removes the running helper, and answers its daemon. */
void tables_helper_ends(int error);

/* Adds the errors of NAME:direct or NAME:flush, which has that number, for the legs that have a letter. */
void tables_add_errors(const struct sim_node *node, const struct sim_device *device, int number,
		       char letters[LEGS]);

#endif
