/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/metadata/bitmaps.h"

#include <assert.h>

#include "common/invariant.h"
#include "daemon/core/backoff.h"
#include "daemon/core/managed/metadata/disk_io.h"
#include "daemon/core/managed/metadata/heartbeat.h"

#define BLOCKS_AT_A_TIME 256

void bitmaps_begin(struct bitmaps *bitmaps, node_id_t node)
{
	assert(!bitmaps->reading);
	bitmaps_fini(bitmaps);
	bitmaps->node = node;
	bitmaps->next = 0;
	bitmaps->legs = 0;
	bitmaps->is_being_checked = false;
	bitmaps->retry_ns = bitmaps->failing_since_ns = 0;
}

void bitmaps_fini(struct bitmaps *bitmaps)
{
	region_set_fini(&bitmaps->marks);
	region_set_fini(&bitmaps->resync_bits);
	region_set_fini(&bitmaps->beyond);
}

static uint64_t blocks_needed(const struct superblock *superblock)
{
	return (superblock_regions(superblock) + REGIONS_IN_BLOCK - 1) / REGIONS_IN_BLOCK;
}

static uint64_t blocks_at_once(const struct bitmaps *bitmaps, const struct superblock *superblock)
{
	uint64_t left = blocks_needed(superblock) - bitmaps->next;

	return left < BLOCKS_AT_A_TIME ? left : BLOCKS_AT_A_TIME;
}

bool bitmaps_advance(struct bitmaps *bitmaps, const struct context *context, enum purpose purpose)
{
	const struct superblock *superblock = &context->superblock;
	struct host *host = context->host;
	unsigned leg = disks_read_leg(context);
	uint32_t size_bytes = (uint32_t)blocks_at_once(bitmaps, superblock) * BLOCK_BYTES;
	struct extent extents[2];

	if (size_bytes == 0)
		return true;
	if (bitmaps->reading || disks_get(context, leg)->handle == 0 || host->now_ns < bitmaps->retry_ns)
		return false;
	if (bitmaps->legs == 0)
		bitmaps->scope = peers_header(context->peers, bitmaps->node)->scope;
	if (peers_leg(context->peers) != leg)
		bitmaps->scope = (struct resync_scope){.is_recorded = false};
	INVARIANT(bitmaps->next < blocks_needed(superblock) && host->now_ns >= bitmaps->retry_ns);
	bitmaps->reading = true;
	bitmaps->legs |= leg_bit(leg);
	bitmaps->is_being_checked = false;
	extents[0].offset_bytes = superblock_marks_offset(superblock, bitmaps->node) +
				  bitmaps->next * BLOCK_BYTES;
	extents[1].offset_bytes = superblock_resync_offset(superblock, bitmaps->node) +
				  bitmaps->next * BLOCK_BYTES;
	extents[0].size_bytes = extents[1].size_bytes = size_bytes;
	disk_io_read(context, purpose, leg, extents, 2);
	return false;
}

bool bitmaps_are_trusted(struct bitmaps *bitmaps, const struct context *context)
{
	unsigned leg = disks_read_leg(context);

	INVARIANT(!bitmaps->reading && bitmaps->next == blocks_needed(&context->superblock));
	if (leg_set_count(superblock_members(&context->superblock)) <= LEGS_MIN &&
	    (bitmaps->legs & ~superblock_members(&context->superblock)) == 0)
		return true;
	if (bitmaps->legs != leg_bit(leg)) {
		bitmaps_begin(bitmaps, bitmaps->node);
		context_wake(context, context->host->now_ns + 1);
		return false;
	}
	if (!bitmaps->is_being_checked)
		heartbeat_verify(context, leg);
	bitmaps->is_being_checked = true;
	return heartbeat_is_verified(context, leg);
}

void bitmaps_take_over_resync(const struct bitmaps *bitmaps, struct slot *slot)
{
	struct region_set for_all = REGION_SET_EMPTY, rebuild_only = REGION_SET_EMPTY;

	region_set_copy(&for_all, &bitmaps->resync_bits);
	resync_scope_split(&bitmaps->scope, &for_all, &rebuild_only);
	slot_add_resync(slot, &for_all);
	slot_add_rebuild(slot, &rebuild_only);
	region_set_fini(&for_all);
	region_set_fini(&rebuild_only);
	INVARIANT(region_set_is_subset(&bitmaps->resync_bits, slot_resync_bits(slot)));
}

void bitmaps_take(struct bitmaps *bitmaps, const struct host *host, const struct superblock *superblock,
		  const uint8_t *bytes, size_t size)
{
	uint64_t blocks = blocks_at_once(bitmaps, superblock), regions = superblock_regions(superblock);

	INVARIANT(bitmaps->reading);
	bitmaps->reading = false;
	if (bytes == NULL || size != 2 * blocks * BLOCK_BYTES) {
		bitmaps->retry_ns = backoff_retry_ns(&bitmaps->failing_since_ns, host->now_ns);
		return;
	}
	for (uint64_t i = 0; i < blocks; i++) {
		slot_bits_decode(bytes + i * BLOCK_BYTES, bitmaps->next + i, regions, &bitmaps->marks);
		slot_bits_decode(bytes + (blocks + i) * BLOCK_BYTES, bitmaps->next + i, regions,
				 &bitmaps->resync_bits);
	}
	bitmaps->next += blocks;
	if (bitmaps->next == blocks_needed(superblock)) {
		slot_bits_decode(bytes + (blocks - 1) * BLOCK_BYTES, bitmaps->next - 1, LOG_REGIONS_MAX,
				 &bitmaps->beyond);
		slot_bits_decode(bytes + (2 * blocks - 1) * BLOCK_BYTES, bitmaps->next - 1, LOG_REGIONS_MAX,
				 &bitmaps->beyond);
		region_set_remove_range(&bitmaps->beyond, 0, regions);
	}
	bitmaps->failing_since_ns = 0;
	INVARIANT(region_set_count_range(&bitmaps->beyond, 0, regions) == 0);
}
