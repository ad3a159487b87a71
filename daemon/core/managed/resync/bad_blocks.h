/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Remembers the regions in which a copy has had a read error, so that resync takes each of their blocks from
 * whichever leg in sync can read it (a merge). A region is "lost" if it has a block that no leg in sync can
 * read. Resync postpones lost regions, and retries them later.
 */
#ifndef DAEMON_CORE_MANAGED_RESYNC_BAD_BLOCKS_H
#define DAEMON_CORE_MANAGED_RESYNC_BAD_BLOCKS_H

#include "daemon/core/managed/metadata/context.h"

struct bad_blocks {
	const struct context *context;
	struct region_set regions;
	/* The regions with a block that no leg can read, which resync skips until `retry_ns`. */
	struct region_set lost;
	uint64_t retry_ns, written_retry_ns;
	uint64_t lost_bytes; /* the disk offset of the first block that no leg can read; 0: none is known */
	struct accepted_blocks accepted;
	/*
	 * How many unreadable blocks the administrator has given up with `mirrorlogctl accept-block`. When
	 * `accepted` is full, the oldest entry is overwritten.
	 */
	unsigned accepted_count;
};

void bad_blocks_fini(struct bad_blocks *bad);

bool bad_blocks_meet(const struct bad_blocks *bad, struct window window);
void bad_blocks_add(struct bad_blocks *bad, struct window window);

/*
 * Forget all regions with a read error, and all blocks given to `accept-block`. The copier calls this while
 * it may not copy, because another node or another disk may take over before it continues.
 */
void bad_blocks_reset(struct bad_blocks *bad);

/*
 * Record that no leg in sync can read a block of the window. `disk_offset_bytes` is the offset of the first
 * such block, and resync postpones only its region. If the offset is 0, the block is not known, and the whole
 * window is postponed.
 */
void bad_blocks_add_lost(struct bad_blocks *bad, struct window window, uint64_t disk_offset_bytes);

/* Returns the regions that resync should not try again yet, because no leg could read one of their blocks. */
const struct region_set *bad_blocks_postponed(const struct bad_blocks *bad);

/*
 * Get the offset, within the mirror's data, of the first block that no leg in sync can read. Returns false if
 * none is known.
 */
bool bad_blocks_lost(const struct bad_blocks *bad, uint64_t *ret_offset_bytes);

/* Record that the whole window could be read, from one leg or several, so its regions are no longer bad. */
void bad_blocks_were_read(struct bad_blocks *bad, struct window window);

/*
 * Handle `mirrorlogctl accept-block`, which gives up a block of /dev/mapper/NAME that no leg in sync can
 * read. The rebuild then continues past the block, and leaves there whatever the rebuilding legs have. The
 * block stays accepted until bad_blocks_reset(). Returns NULL, or why the command is refused.
 */
const char *bad_blocks_accept(struct bad_blocks *bad, uint64_t block);
bool bad_blocks_is_accepted(const struct bad_blocks *bad, uint64_t block);
bool bad_blocks_any_is_accepted(const struct bad_blocks *bad);
const struct accepted_blocks *bad_blocks_accepted(const struct bad_blocks *bad);

/*
 * When it is time, let resync retry the regions with a block that no leg could read. A region that a node has
 * marked is retried soon, because the application may have overwritten the bad block. The others are retried
 * after a longer pause.
 */
void bad_blocks_watch_writers(struct bad_blocks *bad);

#endif
