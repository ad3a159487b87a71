/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Updates the throttling of the mirrors' disks (port/disk/throttling.h) in a thread, and logs what still holds their writes back. */
#ifndef DAEMON_WRITEBACK_THROTTLING_WATCH_H
#define DAEMON_WRITEBACK_THROTTLING_WATCH_H

#include <sys/types.h>

#include "daemon/options.h"
#include "daemon/port/disk/crew.h"

struct throttling_watch;

/* All arguments are borrowed. */
struct throttling_watch *throttling_watch_open(struct crew *crew, const struct options *options);

/* Call it at least once a second, with the devices of all external tables. `has_changed`: some block device has, since the last call. */
void throttling_watch_poll(struct throttling_watch *watch, const dev_t *external, size_t count,
			   bool has_changed);

/* Before the crew stops: restores the disks of the mirrors that have just gone. `has_external`: some table stays loaded. */
void throttling_watch_end(struct throttling_watch *watch, bool has_external);

/* After it has stopped. */
void throttling_watch_close(struct throttling_watch *watch);

#endif
