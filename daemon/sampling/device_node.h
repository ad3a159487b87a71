/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Checks the file through which programs open a device-mapper device. */
#ifndef DAEMON_SAMPLING_DEVICE_NODE_H
#define DAEMON_SAMPLING_DEVICE_NODE_H

#include <sys/types.h>

#include "daemon/core/managed/device_damage.h"

/*
 * Sets the kind of `damage` if `dir`/`name` does not lead to the block device `number`. The text of DAMAGE_NODE has all
 * that was seen, because the file may be back before anybody looks at it.
 */
void device_node_inspect(const char *dir, const char *name, dev_t number, struct device_damage *damage);

#endif
