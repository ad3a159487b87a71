/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Reads the kernel's I/O statistics. No function does I/O on a device, but each may sleep: call them in a thread. */
#ifndef DAEMON_PORT_IO_STATS_H
#define DAEMON_PORT_IO_STATS_H

#include <sys/types.h>

#include "daemon/core/io_wait.h"
#include "daemon/core/writeback_cap.h"

/* Returns device-mapper's control device for the calls below, or -1. The caller closes it. */
int io_stats_open(void);

/* Any block device. The counters are zero if it does not exist. */
struct io_counters io_stats_read(int control_fd, struct device_id device);

/* The device-mapper device with this UUID. */
struct io_counters io_stats_read_mapped(int control_fd, const char *uuid);

/* Returns false if the device does not exist. */
bool io_stats_read_totals(dev_t device, struct io_totals *ret_totals);

/* A number that changes whenever a discard begins or ends; 0 before the first one. */
uint32_t io_stats_read_discards(dev_t device);

struct in_flight io_stats_in_flight(dev_t device);

#endif
