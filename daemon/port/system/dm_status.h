/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Asks device-mapper about a device. It uses the ioctl interface, because libdevmapper is not thread-safe. Any thread. */
#ifndef DAEMON_PORT_SYSTEM_DM_STATUS_H
#define DAEMON_PORT_SYSTEM_DM_STATUS_H

#include <stdbool.h>
#include <sys/types.h>

enum dm_line { DM_LINE_STATUS, DM_LINE_TABLE };

/* True if the device has a single target of this type, and `match_fn` accepts that line of it. Causes no I/O on a disk. */
bool dm_status_matches(dev_t device, const char *type, enum dm_line line, bool (*match_fn)(const char *text));

/* The same for any line of a table, which may have several targets. */
bool dm_table_contains(dev_t device, const char *type, bool (*match_fn)(const char *text));

#endif
