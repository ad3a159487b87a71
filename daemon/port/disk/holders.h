/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Searches among the devices that are stacked on a block device (sysfs). No disk I/O. Any thread. */
#ifndef DAEMON_PORT_HOLDERS_H
#define DAEMON_PORT_HOLDERS_H

#include <stdbool.h>
#include <sys/types.h>

/* The multipath map that has this device, or the disk of this partition, as a path; 0 if there is none. */
dev_t holders_find_multipath(dev_t device);

/* A writable device at any level above this one that drops flushes (hazard K9, stale cache flag); 0 if there is none. */
dev_t holders_find_write_through(dev_t device);

/* True if the kernel passes flushes to this device or partition. */
bool has_write_cache(dev_t device);

#endif
