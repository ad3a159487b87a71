/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Wakes the kernel's worker thread of a mirror by reading one block (hazard B1, the kernel never polls for work).
 *
 * The read cannot be interrupted, and blocks while the mirror is suspended or no daemon answers. In a thread it
 * would keep this daemon from exiting, so the table helper does it. There is one helper for each target,
 * which ends when it is idle. It shares no descriptor with the daemon except the one for its requests.
 */
#ifndef DAEMON_PORT_WAKE_H
#define DAEMON_PORT_WAKE_H

#include "daemon/port/port.h"
#include "protocol/kernel/mirror_target.h"

struct wakes;

struct wakes *wakes_new(const struct port_config *config);

/* Read the first block of the target. Any number of calls during that read cause one more read after it. */
void wakes_request(struct wakes *wakes, const struct target_layout *target);

/* Reads in progress continue on their own. NULL is allowed. */
void wakes_free(struct wakes *wakes);

/* In the table helper: read once whenever the eventfd `requests_fd` is signalled, until it stays idle or the mirror is
 * suspended. `place` is "MAJOR:MINOR:SECTOR". Returns 0 or a negative errno. */
int wake_serve(const char *place, int requests_fd);

#endif
