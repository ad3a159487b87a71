/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Superblocks of one mirror, for the tests and fuzzer seeds of the format. */
#ifndef TESTS_UNIT_SUPERBLOCK_SAMPLES_H
#define TESTS_UNIT_SUPERBLOCK_SAMPLES_H

#include "protocol/disk/superblock.h"

#define V1_GENERATION (UINT64_C(1700000000) * GENERATION_NODES + 1)

/* The generation with which this epoch begins. */
static inline uint64_t epoch(uint64_t number)
{
	return GENERATION_FIRST_EPOCH + (number - 1) * GENERATION_EPOCH;
}

/* Both legs are in sync, and this disk is leg 0. */
static inline struct superblock sample_superblock(uint64_t generation)
{
	struct superblock superblock = {.mirror = {{1}},
					.name = "data",
					.generation = generation,
					.legs = {{.disk = {{2}}}, {.disk = {{3}}}},
					.size_bytes = 1 << 30,
					.region_bytes = 1 << 19,
					.slots = 3,
					.bitmap_blocks = 1,
					.data_offset_bytes = 1 << 20};

	superblock_list_legs(&superblock, LEGS_MIN);
	return superblock;
}

/* The same with `count` legs. The disk of each one begins with its index plus 2. */
static inline struct superblock sample_with_legs(uint64_t generation, unsigned count)
{
	struct superblock superblock = sample_superblock(generation);

	for (unsigned leg = LEGS_MIN; leg < count; leg++) {
		superblock.legs[leg].disk.bytes[0] = (uint8_t)(leg + 2);
		superblock.legs[leg].state = LEG_GOOD;
	}
	superblock_list_legs(&superblock, count);
	return superblock;
}

static inline struct superblock sample_failed(uint64_t generation, unsigned survivor, unsigned failed)
{
	struct superblock superblock = sample_superblock(generation);

	superblock.self = superblock.source = survivor;
	superblock.legs[failed].state = LEG_OUT;
	return superblock;
}

/* A ballot to fail a leg. */
static inline struct superblock sample_proposal(const struct superblock *current, uint64_t round,
						node_id_t leader, unsigned leg)
{
	struct superblock proposal = *current;

	proposal.proposal = (struct leg_change){.wanted = true,
						.leg = leg,
						.state = LEG_OUT,
						.disk = current->legs[leg].disk};
	proposal.generation = generation_of_ballot(current->generation, round,
						   superblock_kept(current, &proposal.proposal), leader);
	return proposal;
}

#endif
