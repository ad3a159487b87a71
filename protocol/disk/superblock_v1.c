/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "protocol/disk/superblock_v1.h"

uint64_t superblock_generation_after(uint64_t generation, uint64_t wall_s, node_id_t node)
{
	uint64_t count = generation / GENERATION_NODES + 1;

	/* An even number further, or this superblock would overwrite the one before. */
	if (count < wall_s)
		count += (wall_s - count) / BLOCKS_PER_NODE * BLOCKS_PER_NODE;
	return count * GENERATION_NODES + node;
}

unsigned superblock_block(uint64_t generation)
{
	return BLOCKS_PER_NODE * (generation_node(generation) - 1) +
	       generation / GENERATION_NODES % BLOCKS_PER_NODE;
}

void superblock_v1_complete(struct superblock *newest, const uint8_t bytes[SUPERBLOCK_AREA_BYTES])
{
	uint64_t recorded = 0;

	for (const uint8_t *block = bytes; block < bytes + (size_t)SUPERBLOCK_AREA_BYTES;
	     block += BLOCK_BYTES) {
		struct superblock other;

		if (superblock_decode_block(block, &other) != SUPERBLOCK_GOOD ||
		    !uuid_equal(&other.mirror, &newest->mirror))
			continue;
		(void)superblock_take_size(newest, &other);
		if (other.generation <= recorded || !superblock_decode_v1_records(block, &other))
			continue;
		/* Release 0.2 and a torn write drop the record. Its other fields describe only their own superblock. */
		recorded = other.generation;
		newest->upkeep.settings = other.upkeep.settings;
		newest->upkeep.verify = other.upkeep.verify;
		newest->sector_bytes = other.sector_bytes;
	}
}

bool superblock_v1_amend(struct superblock *superblock, const struct superblock *other)
{
	/* A read that overlaps the write of a superblock can lack its extension. */
	bool was_torn = other->generation == superblock->generation && other->upkeep.failed_by_error != 0 &&
			superblock->upkeep.failed_by_error == 0;

	if (generation_has_epoch(superblock->generation))
		return false;
	if (was_torn)
		superblock->upkeep = other->upkeep;
	return superblock_take_size(superblock, other) || was_torn;
}

uint64_t superblock_era(const struct superblock *superblock)
{
	return generation_has_epoch(superblock->generation) ? superblock->heartbeat_era
							    : superblock->generation / GENERATION_NODES;
}

struct superblock superblock_converted(const struct superblock *superblock)
{
	struct superblock first = superblock_decided(superblock);

	if (!generation_has_epoch(superblock->generation)) {
		first.generation = GENERATION_FIRST_EPOCH;
		first.heartbeat_era = superblock_era(superblock) + 1;
	}
	return first;
}
