/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * NAME:spread, which distributes reads over several legs. Between two plans it is marked for deferred removal, so the kernel
 * removes it with the last table of NAME:read that lists it, whichever program ends that table (hazard S10).
 */
#ifndef DAEMON_TABLES_SPREAD_H
#define DAEMON_TABLES_SPREAD_H

#include "daemon/tables/spec.h"

/*
 * Set the device up if the plan spreads reads. `ret_legs` are the devices for table_line_reader(): NAME:spread takes the place of
 * the source, unless there was an error. Call spread_release() when NAME:read has its table, or cannot get it.
 */
void spread_prepare(const struct table_plan *plan, const struct device_number legs[LEGS],
		    struct device_number ret_legs[LEGS]);

/* The message of that error; empty if there was none. */
const char *spread_failure(void);

/* Keep the kernel from removing the device, if it exists. Errors are as in device.h. */
int spread_hold(const struct table_plan *plan);

/* Remove it, now or as soon as it is unused. */
int spread_release(const struct table_plan *plan);

#endif
