/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Timing of corosync's membership protocol (libcmap). */
#ifndef DAEMON_PORT_TOTEM_H
#define DAEMON_PORT_TOTEM_H

#include <stdint.h>

#include <corosync/cmap.h>

/* These values include token_coefficient, which grows with the number of nodes. */
#define TOTEM_PREFIX "runtime.config.totem."

/* True if `token` and `consensus` are below their defaults together, or cannot be read. Blocks until corosync replies. */
bool totem_timeouts_are_short(cmap_handle_t handle);

/* How long a message may remain undelivered while a healthy corosync forms a new ring; at least 30 s. Blocks until
 * corosync replies. Any thread. */
uint64_t totem_delivery_timeout_ns(void);

#endif
