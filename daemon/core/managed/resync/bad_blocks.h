/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The regions that a copy could not read. */
#ifndef DAEMON_CORE_MANAGED_RESYNC_BAD_BLOCKS_H
#define DAEMON_CORE_MANAGED_RESYNC_BAD_BLOCKS_H

#include "daemon/core/managed/metadata/context.h"

struct bad_blocks {
	const struct context *context;
	struct region_set regions;
	struct region_set lost; /* left alone until `retry_ns` */
	uint64_t retry_ns, written_retry_ns;
	uint64_t lost_bytes; /* offset on the disk; 0: nothing is lost */
	struct accepted_blocks accepted;
	unsigned accepted_count; /* the oldest are overwritten */
};

void bad_blocks_fini(struct bad_blocks *bad);

bool bad_blocks_meet(const struct bad_blocks *bad, struct window window);
void bad_blocks_add(struct bad_blocks *bad, struct window window);

/* Another node or another disk may take over from here. */
void bad_blocks_reset(struct bad_blocks *bad);

/*
 * No leg in sync can read a block of the window. `disk_offset_bytes` is the first unreadable place, and
 * only its region is postponed. If it is 0, the place is not known, and the whole window is.
 */
void bad_blocks_add_lost(struct bad_blocks *bad, struct window window, uint64_t disk_offset_bytes);

/* The regions that are not to be tried now. */
const struct region_set *bad_blocks_postponed(const struct bad_blocks *bad);

/* The first lost place, as an offset in the mirror. Returns false if there is none. */
bool bad_blocks_lost(const struct bad_blocks *bad, uint64_t *ret_offset_bytes);

/* The window was read whole, from one leg or several. */
void bad_blocks_were_read(struct bad_blocks *bad, struct window window);

/* `mirrorlogctl accept-block`, with a block of /dev/mapper/NAME. Returns NULL, or why it is refused. It holds until the next reset. */
const char *bad_blocks_accept(struct bad_blocks *bad, uint64_t block);
bool bad_blocks_is_accepted(const struct bad_blocks *bad, uint64_t block);
bool bad_blocks_any_is_accepted(const struct bad_blocks *bad);
const struct accepted_blocks *bad_blocks_accepted(const struct bad_blocks *bad);

/* Retry what an application may have overwritten soon, and the rest after a while. */
void bad_blocks_watch_writers(struct bad_blocks *bad);

#endif
