/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/resync/bad_blocks.h"

#include <syslog.h>

#include "common/invariant.h"
#include "daemon/core/managed/metadata/disks.h"
#include "daemon/core/managed/metadata/nodes.h"
#include "daemon/core/timers.h"

void bad_blocks_fini(struct bad_blocks *bad)
{
	region_set_fini(&bad->regions);
	region_set_fini(&bad->lost);
}

bool bad_blocks_meet(const struct bad_blocks *bad, struct window window)
{
	return window_meets(window, &bad->regions);
}

void bad_blocks_add(struct bad_blocks *bad, struct window window)
{
	region_set_add_range(&bad->regions, window.first, window_limit(window));
}

void bad_blocks_reset(struct bad_blocks *bad)
{
	if (bad_blocks_any_is_accepted(bad))
		bad->accepted = (struct accepted_blocks){{0}};
	bad->accepted_count = 0;
	bad->lost_bytes = 0;
	region_set_clear(&bad->regions);
	region_set_clear(&bad->lost);
}

bool bad_blocks_lost(const struct bad_blocks *bad, uint64_t *ret_offset_bytes)
{
	*ret_offset_bytes = bad->lost_bytes - bad->context->superblock.data_offset_bytes;
	return bad->lost_bytes != 0;
}

static struct window region_at(const struct bad_blocks *bad, uint64_t disk_offset_bytes)
{
	const struct superblock *superblock = &bad->context->superblock;

	if (disk_offset_bytes == 0)
		return (struct window){0};
	return (struct window){.first = (region_t)((disk_offset_bytes - superblock->data_offset_bytes) /
						   superblock->region_bytes),
			       .count = 1};
}

/*
 * Returns the pause before resync retries the regions that no leg could read, if no node writes to them. They
 * are all retried together, so the pause grows with their number.
 */
static uint64_t pause_ns(const struct bad_blocks *bad)
{
	uint64_t others = region_set_count(&bad->lost) - 1, most = 9 * POLL_IDLE_NS / RETRY_REGION_NS;

	return POLL_IDLE_NS + (others < most ? others : most) * RETRY_REGION_NS;
}

void bad_blocks_add_lost(struct bad_blocks *bad, struct window window, uint64_t disk_offset_bytes)
{
	if (windows_overlap(window, region_at(bad, disk_offset_bytes)))
		window = region_at(bad, disk_offset_bytes);
	bad_blocks_add(bad, window);
	region_set_add_range(&bad->lost, window.first, window_limit(window));
	INVARIANT(window_meets(window, &bad->regions) && window_meets(window, &bad->lost));
	bad->retry_ns = bad->context->host->now_ns + pause_ns(bad);
	/*
	 * A region with a block that no leg can read is retried sooner if a node writes to it. But keep a
	 * short pause even then, because the region may be written all the time, yet never in its bad block.
	 */
	bad->written_retry_ns = bad->context->host->now_ns + RETRY_REGION_NS;
	if (bad->lost_bytes != 0)
		return;
	bad->lost_bytes = disk_offset_bytes;
	log_mirror(
	    bad->context, LOG_ERR,
	    "regions %u to %u cannot be read from %s, and no other leg has them. Next: mirrorlogctl status",
	    window.first, window.first + window.count - 1,
	    disks_get(bad->context, bad->context->superblock.source)->path);
}

const struct region_set *bad_blocks_postponed(const struct bad_blocks *bad)
{
	return &bad->lost;
}

void bad_blocks_were_read(struct bad_blocks *bad, struct window window)
{
	region_set_remove_range(&bad->regions, window.first, window_limit(window));
	if (windows_overlap(window, region_at(bad, bad->lost_bytes)))
		bad->lost_bytes = 0;
}

/* Where a block of /dev/mapper/NAME lies on the disks; 0 if it is beyond the end of the mirror. */
static uint64_t disk_offset_of(const struct superblock *superblock, uint64_t block)
{
	if (block >= (superblock->size_bytes + BLOCK_BYTES - 1) / BLOCK_BYTES)
		return 0;
	return superblock->data_offset_bytes +
	       segments_inner(superblock_segments(superblock), block * BLOCK_BYTES);
}

bool bad_blocks_is_accepted(const struct bad_blocks *bad, uint64_t block)
{
	uint64_t offset_bytes = disk_offset_of(&bad->context->superblock, block);

	for (unsigned i = 0; i < MERGE_ACCEPTED_MAX && offset_bytes != 0; i++)
		if (bad->accepted.offsets[i] == offset_bytes)
			return true;
	return false;
}

const char *bad_blocks_accept(struct bad_blocks *bad, uint64_t block)
{
	const struct superblock *superblock = &bad->context->superblock;
	uint64_t offset_bytes = disk_offset_of(superblock, block);

	if (offset_bytes == 0)
		return "that block is beyond the end of the mirror";
	if (superblock_rebuilding(superblock) == 0 || !bad_blocks_meet(bad, region_at(bad, offset_bytes)))
		return "no rebuild on this node waits for that block. Next: mirrorlogctl status";
	bad->accepted.offsets[bad->accepted_count++ % MERGE_ACCEPTED_MAX] = offset_bytes;
	bad->lost_bytes = 0;
	region_set_clear(&bad->lost);
	return NULL;
}

bool bad_blocks_any_is_accepted(const struct bad_blocks *bad)
{
	return bad->accepted_count > 0;
}

const struct accepted_blocks *bad_blocks_accepted(const struct bad_blocks *bad)
{
	return &bad->accepted;
}

void bad_blocks_watch_writers(struct bad_blocks *bad)
{
	if (bad->lost_bytes != 0 && nodes_marking(bad->context, region_at(bad, bad->lost_bytes)) != NODE_NONE)
		bad->lost_bytes = 0;
	if (region_set_is_empty(&bad->lost) || !context_is_due(bad->context, bad->written_retry_ns))
		return;
	if (context_is_due(bad->context, bad->retry_ns))
		region_set_clear(&bad->lost);
	for (node_id_t node = 1; node <= SLOTS_MAX; node++)
		if (nodes_marks(bad->context, node) != NULL)
			region_set_subtract(&bad->lost, nodes_marks(bad->context, node));
}
