/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Asks device-mapper about a device. It uses the ioctl interface, because libdevmapper is not thread-safe. Any thread. */
#ifndef DAEMON_PORT_SYSTEM_DM_STATUS_H
#define DAEMON_PORT_SYSTEM_DM_STATUS_H

#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

/* The minor version of the interface, or a negative errno. Unlike the kernel's release, it follows a vendor's backports. */
int dm_interface_version(void);

#define DM_INTERFACE_OF_5_18 46

/* What `dmsetup status`, `table`, `measure` and `table --inactive` print. Of these, only the status of a mirror waits for its log. */
enum dm_line { DM_LINE_STATUS, DM_LINE_TABLE, DM_LINE_MEASUREMENT, DM_LINE_INACTIVE_TABLE };

/* True if the device has a single target of this type, and `match_fn` accepts that line of it. Causes no I/O on a disk. */
bool dm_status_matches(dev_t device, const char *type, enum dm_line line, bool (*match_fn)(const char *text));

/* The same for any line of a table, which may have several targets. */
bool dm_table_contains(dev_t device, const char *type, bool (*match_fn)(const char *text));

/* True if the device has a table, and each of its targets has one of these types. The list ends with NULL. */
bool dm_table_has_only(dev_t device, const char *const *types);

/* Copy the table line of a device that has a single target, of this type. Returns false for any other device. */
bool dm_read_sole_target(dev_t device, const char *type, char *ret_text, size_t size);

/* Copy as much as fits of a line of the live target that begins at this sector. Returns 0 or a negative errno: -ESTALE if there
 * is no such target of this type, and -EOPNOTSUPP for a measurement before Linux 5.18. */
int dm_read_target(dev_t device, uint64_t start_sector, const char *type, enum dm_line line, char *ret_text,
		   size_t size);

/* True if the device has an inactive table that takes data from `lower`. A mirror takes it from its first leg alone. */
bool dm_inactive_table_reads(dev_t device, dev_t lower);

#endif
