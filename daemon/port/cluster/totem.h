/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Timing of corosync's membership protocol (libcmap). */
#ifndef DAEMON_PORT_TOTEM_H
#define DAEMON_PORT_TOTEM_H

#include <stdint.h>

/* How long a message may remain undelivered while a healthy corosync forms a new ring; at least 30 s. Blocks until
 * corosync replies. Any thread. */
uint64_t totem_delivery_timeout_ns(void);

#endif
