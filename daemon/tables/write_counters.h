/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Which parts of NAME:direct are written, according to the statistics of device-mapper (hazard W5). That is only a hint: after an
 * error no part counts as written, and the route is built again from the writes that reach the daemon.
 */
#ifndef DAEMON_TABLES_WRITE_COUNTERS_H
#define DAEMON_TABLES_WRITE_COUNTERS_H

#include "protocol/local/route_plan.h"

/* The device must have no I/O, because the kernel waits for it and cannot be interrupted. */
void write_counters_create(const char *name, const struct table_plan *plan);

/* Add the regions of the parts that were written since the last call. */
void write_counters_take(const char *name, const struct table_plan *plan, struct route_runs *written);

/*
 * Deletes the device's write statistics. Call this before removing the device, because at a removal the
 * kernel checks the statistics, and logs a WARNING if it has miscounted a write (hazard W5).
 */
void write_counters_delete(const char *name);

#endif
