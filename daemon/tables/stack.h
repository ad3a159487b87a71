/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The devices above the legs: NAME, NAME:read, NAME:logged and the shortcut (table_lines.h). Hazards S1 to S7 explain the order of the
 * steps. Each function also accepts the single device of release 0.2. Errors are as in device.h.
 */
#ifndef DAEMON_TABLES_STACK_H
#define DAEMON_TABLES_STACK_H

#include "daemon/tables/spec.h"

/* Whether a table with the daemon's log is live. */
int stack_exists(const struct table_plan *plan, bool *ret_exists);

/* Create the devices, or reload them if the plan needs that. A reload converts the device of release 0.2. */
int stack_update(const struct table_plan *plan, const struct device_number legs[LEGS]);

/* Stop reads and writes. */
int stack_suspend(const struct table_plan *plan);

/* Fails with -EBUSY only if NAME is open. Nothing has changed then. */
int stack_remove(const struct table_plan *plan);

#endif
