/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Lets the core learn that another program has removed, renamed or changed a device of a mirror. It has no effects. */
#ifndef DAEMON_CORE_INSPECTION_H
#define DAEMON_CORE_INSPECTION_H

#include "daemon/core/core.h"
#include "daemon/core/device_damage.h"

/* Call before each event, and with NULL before reading the status. Few events need an inspection. */
void core_inspect_devices(struct core *core, const struct event *next, inspect_fn *inspect);

#endif
