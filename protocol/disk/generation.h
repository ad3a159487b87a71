/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A generation is the number that orders the superblocks of a mirror (protocol/FORMATS).
 *
 * In format version 2 it consists of an epoch and three fields that describe a ballot: its round (the number
 * of the attempt), the legs that it keeps in sync, and its leader. These three are zero in the superblock
 * that a ballot has decided. In version 1 a generation consists of a count and the node that wrote it, and is
 * lower than any generation of version 2.
 */
#ifndef PROTOCOL_GENERATION_H
#define PROTOCOL_GENERATION_H

#include <stdint.h>

#include "common/types.h"
#include "protocol/leg.h"

#define GENERATION_NODES       UINT64_C(64)
#define GENERATION_ROUND       (GENERATION_NODES << LEGS)
#define GENERATION_ROUNDS      (UINT64_C(1) << 20)
#define GENERATION_EPOCH       (GENERATION_ROUND * GENERATION_ROUNDS)
#define GENERATION_FIRST_EPOCH (UINT64_C(1) << 48)
#define GENERATION_END	       (UINT64_C(1) << 62)

/*
 * The generation (superblock sequence number) of a new mirror. It lies in the second epoch, because the first
 * is reserved for the conversion from format version 1.
 */
#define GENERATION_CREATED (GENERATION_FIRST_EPOCH + GENERATION_EPOCH)

/*
 * The numbers of epochs that `activate --degraded` and `keep` skip, so that the superblocks of the chosen
 * disks are newer than those of the disks that are given up.
 */
#define DEGRADED_EPOCHS (UINT64_C(1) << 12)
#define KEEP_EPOCHS	(UINT64_C(1) << 18)

static inline bool generation_has_epoch(uint64_t generation)
{
	return generation >= GENERATION_FIRST_EPOCH;
}

/* The format version of a superblock with this generation. */
static inline unsigned generation_version(uint64_t generation)
{
	return generation_has_epoch(generation) ? 2 : 1;
}

/* Returns the epoch of a superblock's generation, counted from 1; 0 for format version 1, which has none. */
static inline uint64_t generation_epoch(uint64_t generation)
{
	return generation_has_epoch(generation) ? (generation - GENERATION_FIRST_EPOCH) / GENERATION_EPOCH + 1
						: 0;
}

/*
 * True if a failed disk has a later epoch than the mirror, which shows that it was used elsewhere. Epoch 1
 * does not count, because a conversion from format version 1 may have reached only that disk.
 */
static inline bool generation_is_ahead(uint64_t failed, uint64_t mirror)
{
	return generation_epoch(failed) > 1 && generation_epoch(failed) > generation_epoch(mirror);
}

/*
 * Returns the generation with which this generation's epoch began, before any ballot. A generation of format
 * version 1 has no epoch, and is returned unchanged.
 */
static inline uint64_t generation_decided(uint64_t generation)
{
	return generation_has_epoch(generation) ? generation - generation % GENERATION_EPOCH : generation;
}

/*
 * Returns the first generation of the epoch in which the next ballot takes place. For a superblock of format
 * version 1, that is epoch 1.
 */
static inline uint64_t generation_base(uint64_t generation)
{
	return generation_has_epoch(generation) ? generation_decided(generation) : GENERATION_FIRST_EPOCH;
}

static inline uint64_t generation_round(uint64_t generation)
{
	return generation_has_epoch(generation) ? generation % GENERATION_EPOCH / GENERATION_ROUND : 0;
}

/*
 * True if a ballot with this round number belongs to `activate --degraded`. Such ballots use the even
 * numbers, and all others the odd ones.
 */
static inline bool generation_round_is_forced(uint64_t round)
{
	return round != 0 && round % 2 == 0;
}

/* Returns the legs that a ballot keeps in sync, which are encoded in the ballot's generation number. */
static inline leg_set_t generation_kept(uint64_t generation)
{
	return (leg_set_t)(generation % GENERATION_ROUND / GENERATION_NODES);
}

/*
 * Returns the node that a generation number names: the leader of the ballot, or in format version 1 the
 * writer of the superblock.
 */
static inline node_id_t generation_node(uint64_t generation)
{
	return (node_id_t)(generation % GENERATION_NODES);
}

static inline uint64_t generation_of_ballot(uint64_t current, uint64_t round, leg_set_t kept,
					    node_id_t leader)
{
	return generation_base(current) + round * GENERATION_ROUND + kept * GENERATION_NODES + leader;
}

#endif
