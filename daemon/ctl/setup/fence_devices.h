/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Pacemaker's fence devices and fencing levels. */
#ifndef DAEMON_CTL_SETUP_FENCE_DEVICES_H
#define DAEMON_CTL_SETUP_FENCE_DEVICES_H

#include "daemon/ctl/setup/cib.h"
#include "daemon/ctl/setup/setup.h"

#define FOR_FENCE_DEVICES(each, cib)                                                                         \
	FOR_PRIMITIVES (each, cib)                                                                           \
		if (cib_is_fence_device(cib, each))

/* Pacemaker's settings of the device do not exclude that node. */
bool fence_device_covers(struct setup *setup, xmlNode *device, const char *node);

/* The index of the node's last level, or of the last one with that device; 0 if there is none. `device` may be NULL. */
unsigned long fence_last_level(struct setup *setup, const char *node, xmlNode *device);

/* Pacemaker takes a node for dead when SBD's watchdog must have expired. */
bool has_watchdog_fencing(struct setup *setup);

/* A device of the type fence_watchdog restricts that to some nodes. */
bool watchdog_covers(struct setup *setup, const char *node);

#endif
