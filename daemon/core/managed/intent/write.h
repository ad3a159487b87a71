/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Decides when the kernel may write to a region. A crash during a write can leave the legs different, and a
 * resync that runs beside a write can undo it.
 *
 * So a write is admitted only after its mark is durable, and a later read of the slot headers has shown no
 * resync lock (range lock) on its region. Resync stores its lock first and then reads the marks
 * (resync/range_lock.h), so at least one of the two sees the other.
 *
 * Example: node 1 stores a mark for region 7 at 0 ms, and reads the headers at 1 ms. Node 2 has locked that
 * region at 0.5 ms, so the write waits. Node 2 finds the mark at 1.5 ms, and copies nothing there.
 */
#ifndef DAEMON_CORE_MANAGED_INTENT_WRITE_H
#define DAEMON_CORE_MANAGED_INTENT_WRITE_H

#include "daemon/core/managed/intent/linger.h"
#include "daemon/core/managed/intent/pattern.h"

struct writes {
	const struct context *context;
	struct active *active;
	struct yield *yield;
	struct linger *linger;
	struct extents *extents;
	struct pattern *pattern;
	uint64_t sequential; /* the region after the last one that was marked */
	uint32_t ahead;	     /* how many regions were marked ahead of the last write */
};

void write_init(struct pending_write *write, const struct ulog_request *request);
void write_fini(struct pending_write *write);

/*
 * Advance a pending write as far as possible. Returns true when the kernel may write; the write's regions
 * have then been added to `holder`. Otherwise the caller must call again in a later step.
 */
bool write_admit(struct writes *writes, struct pending_write *write, struct holder *holder);

/*
 * If the write is reading the slot headers to check for resync locks, make it read them again. Call it while
 * this node's superblock is outdated, because the headers may have come from a leg that the other nodes have
 * failed.
 */
void write_recheck(struct pending_write *write);

/*
 * Call when the slot headers were read right after a write of this node's slot. The pending writes whose
 * marks are durable now use those headers, and need no read of their own.
 */
void writes_headers_read(struct writes *writes);

/* Make all pending writes set their marks again, because a new activation of the mirror begins. */
void writes_restart(struct writes *writes);

/*
 * Remove one region, or all regions, from the set that a table or the write shortcut may write to, because
 * its writes there have completed. If nothing else may write to a region, the delay before its mark is
 * cleared begins.
 */
void writes_release(struct writes *writes, struct holder *holder, region_t region);
void writes_release_all(struct writes *writes, struct holder *holder);

void write_check_waits(const struct writes *writes, const struct pending_write *write);

#endif
