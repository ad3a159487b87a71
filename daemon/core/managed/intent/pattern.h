/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Recognises two kinds of writer by the kernel's log requests, so that they can be kept on different
 * dm-mirror worker threads (hazard R10).
 *
 * A log writer, such as a file system's journal, writes to one region again and again, and waits for each
 * write. Its regions are routed, which means that their writes bypass the daemon, even if it writes slowly. A
 * bulk write, such as a zeroing, queues many consecutive regions at once. Its regions are not routed, because
 * the routed writers would wait behind it.
 */
#ifndef DAEMON_CORE_MANAGED_INTENT_PATTERN_H
#define DAEMON_CORE_MANAGED_INTENT_PATTERN_H

#include "daemon/core/managed/metadata/context.h"
#include "protocol/kernel/ulog.h"

/* A region with this many writes within LOG_PERIOD_NS is taken for part of a journal or database log. */
#define PATTERN_LOG_WRITES 8

/* All fields but the first begin as zeroes. */
struct pattern {
	const struct context *context;
	uint64_t period_begun_ns;
	/* Element N holds the regions with more than N writes in this period. */
	struct region_set written[PATTERN_LOG_WRITES];
	/* The regions of the extents whose last write was part of a long consecutive run (a bulk write). */
	struct region_set bulk;
};

void pattern_fini(struct pattern *pattern);

/* True if this MARK_REGION or FLUSH request belongs to a bulk write: one to many consecutive regions. */
bool pattern_is_bulk(const struct ulog_request *request);

/*
 * Count a write to the region, to recognise a journal. Call it for each admitted write that is not part of a
 * long consecutive run.
 */
void pattern_count_write(struct pattern *pattern, region_t region);

bool pattern_is_log(const struct pattern *pattern, region_t region);

/* Record whether the latest write to these extents was part of a long consecutive run (a bulk write). */
void pattern_note_use(struct pattern *pattern, struct window extents, bool is_bulk);

const struct region_set *pattern_bulk_regions(const struct pattern *pattern);

#endif
