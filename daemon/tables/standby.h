/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Keeps other programs off the internal devices of a node that has no NAME (WRITER 3). Errors are as in device.h.
 *
 * The devices are read-only, which stops writes. NAME:standby holds the uppermost ones, which stops a mount or an md array. Its
 * table is loaded but never resumed, so that device has no size, shows no data, and has no I/O to wait for.
 */
#ifndef DAEMON_TABLES_STANDBY_H
#define DAEMON_TABLES_STANDBY_H

#include "protocol/local/table_plan.h"

/*
 * Does nothing while NAME exists. It fails if another program holds a device, but the node must still take part in leg changes.
 * So there is no result, and the daemon's inspection reports what is left unprotected.
 */
void standby_protect(const struct table_plan *plan);

/* Call these before NAME is created. A removal of the devices needs only the first. */
int standby_release(const struct table_plan *plan);
int standby_allow_writes(const struct table_plan *plan);

#endif
