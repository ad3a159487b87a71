/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What thin storage promises for the blocks that it has not allocated. No disk I/O. Any thread. */
#ifndef DAEMON_PORT_DISK_PROVISIONING_H
#define DAEMON_PORT_DISK_PROVISIONING_H

#include <stdbool.h>
#include <sys/types.h>

/* True if this device, or one below it, reports that a block which reads as zeroes may change without being written. */
bool provisioning_has_unstable_zeroes(dev_t device);

#endif
