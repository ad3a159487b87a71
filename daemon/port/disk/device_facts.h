/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The identity, position and size of the legs and log devices of external tables. Causes no I/O on a disk. Any thread. */
#ifndef DAEMON_PORT_DISK_DEVICE_FACTS_H
#define DAEMON_PORT_DISK_DEVICE_FACTS_H

#include "daemon/core/external/external.h"
#include "daemon/port/port.h"

/* Describe a device that a table uses from `place.offset_sectors` on. `fd` is the open device; if it is negative, the size and
 * the write protection stay unknown. `log_uuid` is the UUID of the log if this is its log device, and otherwise NULL. */
struct external_device device_facts(const struct port_config *config, struct target_leg place, int fd,
				    const char *log_uuid);

/* Remove each identity that devices on different disks share, as an LVM volume and its clone in another volume group do. */
void device_facts_drop_duplicates(struct external_device *devices, unsigned count);

#endif
