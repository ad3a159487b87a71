/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The real table helper (daemon/tables) in the simulator. helper.c runs each helper process as a coroutine, which continues whenever
 * a command of the kernel model has ended. mapper.c gives it device.h on top of that model.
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
int helper_command(int number, enum kernel_command_type type, const struct kernel_table *table);

/* --- mapper.c --- */

/* A device with the number -1 does not exist. */
struct kernel_device mapper_info(const struct sim_node *node, int number);

/* Returns the kernel model's number of a device of the running helper, or -1. */
int mapper_number(const char *name);

/* The kernel gives the number of a removed device to the next one at once. */
void mapper_forget_removed(const struct sim_node *node, struct sim_device *device, unsigned number);

/* --- tables.c --- */

/* Removes the running helper, and answers its daemon. */
void tables_helper_ends(int error);

/* Adds the errors of NAME:direct or NAME:flush, which has that number, for the legs that have a letter. */
void tables_add_errors(const struct sim_node *node, const struct sim_device *device, int number,
		       char letters[LEGS]);

#endif
