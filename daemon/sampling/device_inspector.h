/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Asks device-mapper whether the devices of a mirror are as the table helper has left them. */
#ifndef DAEMON_DEVICE_INSPECTOR_H
#define DAEMON_DEVICE_INSPECTOR_H

#include "daemon/core/managed/device_damage.h"

/*
 * An inspect_fn. A table is recognized by the devices that it maps, because reading the table of a mirror would wait for this
 * daemon. Finds no damage if device-mapper cannot be asked.
 */
struct device_damage inspect_devices(const struct table_plan *plan);

/* A discards_fn. */
uint32_t inspect_discards(const struct uuid *mirror);

#endif
