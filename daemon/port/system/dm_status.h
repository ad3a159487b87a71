/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Asks device-mapper about a device. It uses the ioctl interface, because libdevmapper is not thread-safe. Any thread. */
#ifndef DAEMON_PORT_SYSTEM_DM_STATUS_H
#define DAEMON_PORT_SYSTEM_DM_STATUS_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

enum dm_line { DM_LINE_STATUS, DM_LINE_TABLE };

/* True if the device has a single target of this type, and `match_fn` accepts that line of it. Causes no I/O on a disk. */
bool dm_status_matches(dev_t device, const char *type, enum dm_line line, bool (*match_fn)(const char *text));

/* The same for any line of a table, which may have several targets. */
bool dm_table_contains(dev_t device, const char *type, bool (*match_fn)(const char *text));

/* 1 if `match_fn` accepts what `dmsetup measure` prints for the target that begins at this sector, 0 if not, or a negative errno:
 * -EOPNOTSUPP before Linux 5.18. Unlike its status, the measurement of a mirror does not wait for the log. */
int dm_measurement_matches(dev_t device, uint64_t start_sector, bool (*match_fn)(const char *text));

#endif
