/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "protocol/disk/superblock_v1.h"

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
		/*
		 * Take these fields from the newest superblock that has the `upkeep` record, which release
		 * 0.2 and torn writes drop. The record's other fields are true only of their own superblock.
		 */
		recorded = other.generation;
		newest->upkeep.settings = other.upkeep.settings;
		newest->upkeep.verify = other.upkeep.verify;
		newest->sector_bytes = other.sector_bytes;
	}
}

bool superblock_v1_amend(struct superblock *superblock, const struct superblock *other)
{
	/* A read that overlaps the write of a superblock can lack its second sector, which holds `upkeep`. */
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

/* --- comparing the superblocks of two disks --- */

/*
 * True if only timestamps can order `a` against the leg's last change in `b`, because both date from format
 * version 1, which has no epochs.
 */
static bool has_only_clock(const struct superblock *a, const struct superblock *b, unsigned leg)
{
	return !generation_has_epoch(a->generation) && b->legs[leg].since_epoch == 0;
}

bool superblock_v1_has_rejoined(const struct superblock *a, const struct superblock *b)
{
	return has_only_clock(a, b, b->self) && b->legs[b->self].since_s >= a->legs[b->self].since_s;
}

bool superblock_v1_precedes_failure(const struct superblock *a, const struct superblock *b)
{
	for (unsigned leg = 0; leg < LEGS; leg++)
		if (a->legs[leg].since_s > b->legs[a->self].since_s)
			return false;
	return has_only_clock(a, b, a->self);
}

bool superblock_v1_has_no_history(const struct superblock *a, const struct superblock *b)
{
	return a->legs[a->self].state == LEG_BUILDING && !generation_has_epoch(a->generation) &&
	       generation_has_epoch(b->generation);
}

bool superblock_v1_is_unranked(const struct superblock *a, const struct superblock *b)
{
	return !generation_has_epoch(a->generation) ||
	       (generation_epoch(a->generation) == 1 && generation_epoch(b->generation) == 1);
}
