/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Keeps the write-cache flag of a mirror while a leg is out (hazard K9, stale cache flag).
 *
 * A device-mapper device passes flushes on only if a device in its table had a write cache when the table was resumed.
 * A volume that is activated while the only disk with a cache is out would therefore drop flushes for good. So
 * NAME-zero ends with a few sectors of an anchor: a loop device, backed by memory, which has the flag. No leg maps these
 * sectors.
 */
#ifndef DAEMON_CACHE_ANCHOR_H
#define DAEMON_CACHE_ANCHOR_H

#include <stdbool.h>

#include "daemon/tables/table_lines.h"

struct cache_anchor {
	int fd;			/* -1: there is no anchor */
	struct table_line line; /* maps all of it */
};

/* Have the kernel load the loop driver now. When a leg fails, the disk with the modules may fail too. */
void cache_anchor_prepare(void);

/* Returns false, and sets `fd` to -1, if the host cannot provide a loop device. */
bool cache_anchor_open(struct cache_anchor *ret_anchor);

/* The loop device disappears with the last table that maps it. */
void cache_anchor_close(struct cache_anchor *anchor);

/* Set or clear the flag of NAME-zero. It is set only while the tables above it change: otherwise each flush of the
 * mirror would wait for the loop driver's worker, which needs memory. */
void cache_anchor_expose(struct device_number zero, bool exposed);

#endif
