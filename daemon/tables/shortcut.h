/* SPDX-License-Identifier: GPL-2.0-or-later */
/* NAME:route and NAME:direct, the devices of the write shortcut (table_lines.h). Errors are as in device.h. */
#ifndef DAEMON_TABLES_SHORTCUT_H
#define DAEMON_TABLES_SHORTCUT_H

#include "daemon/tables/suspend_thread.h"
#include "protocol/local/route_plan.h"

/* Carry out a route plan. After -EAGAIN no new region is routed; after any other error the route is unknown. */
int shortcut_apply(const struct route_plan *plan);

/* What this process has found out, for its answer. */
const struct route_result *shortcut_result(void);

/* --- steps of a table plan --- */

/* Create NAME:route, or reload it so that it has the limits of NAME:logged. It routes nothing then. */
int shortcut_reset_route(const struct table_plan *plan, struct device_number *ret_number);

struct shortcut_suspend {
	struct layer direct;
	struct suspend_thread thread;
};

/*
 * If NAME:direct is a mirror, let its writes end, and suspend it. No leg may be suspended. If the first call succeeds, the second
 * must follow. The caller can suspend another device in between.
 */
int shortcut_suspend_begin(const struct table_plan *plan, struct shortcut_suspend *ret_suspend);
int shortcut_suspend_end(struct shortcut_suspend *suspend);

/* Resume it with a table that leads to NAME:logged. The writes that have failed are retried there. */
int shortcut_withdraw(const struct table_plan *plan);

/* NAME no longer maps NAME:route. */
int shortcut_remove(const struct table_plan *plan);

#endif
