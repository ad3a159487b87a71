/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Updates the writeback limits (port/disk/writeback_limits.h) in a thread. It follows the kernel's uevents, because a writer on a
 * new volume could fill the page cache before the next poll. It passes them on to throttling_watch.h.
 */
#ifndef DAEMON_WRITEBACK_WRITEBACK_WATCH_H
#define DAEMON_WRITEBACK_WRITEBACK_WATCH_H

#include "daemon/core/external/io_samples.h"
#include "daemon/options.h"
#include "daemon/port/disk/crew.h"

struct writeback_watch;

/* All arguments are borrowed. With --writeback-limit=off it only clears the limits of a previous daemon. */
struct writeback_watch *writeback_watch_open(qb_loop_t *loop, struct crew *crew,
					     const struct options *options);

/* Call it at least once a second, with all external tables. */
void writeback_watch_poll(struct writeback_watch *watch, const struct external_sampled *tables, size_t count);

/* Before the crew stops, and after it has. `has_external`: some external table stays loaded. */
void writeback_watch_end(struct writeback_watch *watch, bool has_external);
void writeback_watch_close(struct writeback_watch *watch);

#endif
