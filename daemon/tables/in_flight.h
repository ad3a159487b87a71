/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The requests that a suspend still has to wait for. */
#ifndef DAEMON_TABLES_IN_FLIGHT_H
#define DAEMON_TABLES_IN_FLIGHT_H

#include "daemon/tables/device.h"

/* Returns a descriptor that the caller closes, or -1. */
int in_flight_open(struct device_number device);

/* UINT_MAX if it is unknown. Unlike sysfs_read(), this allocates no memory while writes wait (hazard K15). */
unsigned in_flight_count(int fd);

#endif
