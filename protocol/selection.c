/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "protocol/selection.h"

#include "protocol/superblock_v1.h"

/* --- one disk --- */

/* `change` is what the ballot does to the legs. `superblock` is the one to follow so far. */
static void add_ballot(struct superblock *superblock, struct ballots *ballots, uint64_t ballot,
		       const struct superblock *change)
{
	if (generation_decided(ballot) != generation_decided(superblock->generation) ||
	    generation_round(ballot) == 0)
		return;
	ballots->kept &= generation_kept(ballot);
	if (generation_round_is_forced(generation_round(ballot)))
		ballots->forcers |= UINT32_C(1) << (generation_node(ballot) - 1);
	if (ballot > ballots->highest)
		ballots->highest = ballot;
	if (!change->proposal.wanted || ballot <= superblock->generation)
		return;
	superblock->generation = ballot;
	superblock->proposal = change->proposal;
	superblock->upkeep.failed_by_error = (superblock->upkeep.failed_by_error &
					      superblock_failed(superblock)) |
					     (change->upkeep.failed_by_error &
					      leg_change_failing(&change->proposal));
}

static void add_ballots(struct superblock *superblock, struct ballots *ballots, const uint8_t *bytes)
{
	for (const uint8_t *block = bytes; block < bytes + (size_t)SUPERBLOCK_AREA_BYTES;
	     block += BLOCK_BYTES) {
		struct accept_record accepted;
		struct superblock proposed;

		if (superblock_decode_block(block, &proposed) == SUPERBLOCK_GOOD &&
		    uuid_equal(&proposed.mirror, &superblock->mirror))
			add_ballot(superblock, ballots, proposed.generation, &proposed);
		if (!accept_decode(block, &accepted) ||
		    !uuid_equal(&accepted.next.mirror, &superblock->mirror) ||
		    generation_decided(accepted.ballot) != generation_decided(superblock->generation))
			continue;
		add_ballot(superblock, ballots, accepted.ballot, &accepted.next);
		if (accepted.ballot > ballots->accepted.ballot)
			ballots->accepted = accepted;
	}
}

enum superblock_verdict superblock_decode_ballots(const uint8_t bytes[SUPERBLOCK_AREA_BYTES],
						  struct superblock *ret_superblock,
						  struct ballots *ret_ballots)
{
	enum superblock_verdict verdict = SUPERBLOCK_NONE;
	struct superblock superblock, newest = {.generation = 0};
	uint64_t stored = 0, previous = 0;

	for (const uint8_t *block = bytes; block < bytes + (size_t)SUPERBLOCK_AREA_BYTES;
	     block += BLOCK_BYTES) {
		enum superblock_verdict found = superblock_decode_block(block, &superblock);
		uint64_t generation;

		/* A newer program was here, so the superblocks that this one can read may be out of date. */
		if (found == SUPERBLOCK_NEWER) {
			*ret_superblock = superblock;
			return SUPERBLOCK_NEWER;
		}
		if (found == SUPERBLOCK_GOOD && superblock.generation > newest.generation)
			newest = superblock;
		if (found == SUPERBLOCK_BROKEN)
			verdict = SUPERBLOCK_BROKEN;
		generation = found == SUPERBLOCK_GOOD ? superblock.generation : 0;
		if ((block - bytes) / BLOCK_BYTES % BLOCKS_PER_NODE != 0 && generation > stored &&
		    previous > stored)
			stored = generation < previous ? generation : previous;
		previous = generation;
	}
	if (newest.generation == 0)
		return verdict;
	*ret_ballots = (struct ballots){.highest = newest.generation, .stored = stored, .kept = ALL_LEGS};
	*ret_superblock = newest;
	if (!generation_has_epoch(newest.generation)) {
		superblock_v1_complete(ret_superblock, bytes);
		ret_ballots->kept = newest.proposal.wanted ? superblock_kept(&newest, &newest.proposal)
							   : ALL_LEGS;
	} else if (generation_round(newest.generation) > 0) {
		*ret_superblock = superblock_decided(&newest);
		add_ballots(ret_superblock, ret_ballots, bytes);
	}
	return SUPERBLOCK_GOOD;
}

enum superblock_verdict superblock_decode(const uint8_t bytes[SUPERBLOCK_AREA_BYTES],
					  struct superblock *ret_superblock)
{
	struct ballots ballots;

	return superblock_decode_ballots(bytes, ret_superblock, &ballots);
}

/* --- several disks --- */

static bool name_same_disk(const struct superblock *a, const struct superblock *b, unsigned leg)
{
	return uuid_equal(&a->legs[leg].disk, &b->legs[leg].disk);
}

/*
 * The disk of `a` was replaced, and that of `b` has rejoined since `a` was written. Only a rollback leaves such a superblock behind.
 * Version 1 has nothing but the clock to tell.
 */
static bool is_ancestor(const struct superblock *a, const struct superblock *b)
{
	if (name_same_disk(a, b, a->self) || b->generation <= a->generation)
		return false;
	if (generation_has_epoch(a->generation) || b->legs[b->self].since_epoch != 0)
		return b->legs[b->self].since_epoch > generation_epoch(a->generation);
	return b->legs[b->self].since_s >= a->legs[b->self].since_s;
}

/* `a` has continued without the disk of `b`. */
static bool has_left_behind(const struct superblock *a, const struct superblock *b)
{
	return a->self != b->self && a->legs[b->self].state == LEG_OUT && name_same_disk(a, b, b->self) &&
	       !is_ancestor(a, b);
}

static bool share_a_member(const struct superblock *a, const struct superblock *b)
{
	for (unsigned leg = 0; leg < LEGS; leg++)
		if (leg_set_has(superblock_members(a) & superblock_members(b), leg) &&
		    name_same_disk(a, b, leg))
			return true;
	return false;
}

/*
 * A member of `a` has failed in the history of `b`, by an ordinary ballot after `a` was written. So `a` is a part of that history.
 * Its own disk may have failed earlier, and the legs that it records as failed may have returned since.
 */
static bool is_superseded(const struct superblock *a, const struct superblock *b)
{
	leg_set_t legs = superblock_members(a) & superblock_failed(b);

	for (unsigned leg = 0; leg < LEGS && leg_set_count(superblock_members(a)) > 1; leg++)
		if (leg_set_has(legs, leg) && name_same_disk(a, b, leg) && !b->legs[leg].is_given_up &&
		    b->legs[leg].since_epoch > generation_epoch(a->generation))
			return true;
	return false;
}

bool superblocks_diverge(const struct superblock *a, const struct superblock *b)
{
	return !share_a_member(a, b) && (has_left_behind(a, b) || has_left_behind(b, a)) &&
	       !is_superseded(a, b) && !is_superseded(b, a);
}

/* The first epoch is a copy of version 1. `activate --degraded` on a disk that had failed copies an outdated superblock. */
static bool overrules(const struct superblock *a, const struct superblock *b)
{
	bool is_unranked = !generation_has_epoch(a->generation) ||
			   (generation_epoch(a->generation) == 1 && generation_epoch(b->generation) == 1);

	return is_unranked && has_left_behind(a, b) && !has_left_behind(b, a);
}

bool superblock_counts_more(const struct superblock *a, const struct superblock *b)
{
	return overrules(a, b) || (!overrules(b, a) && a->generation > b->generation);
}

/* A disk with a fault may date from a time when another leg was out. Its superblock counts only if none is newer. */
size_t superblock_select(const struct superblock_candidate *candidates, size_t count)
{
	uint64_t newest = 0;
	size_t best = count;

	for (size_t i = 0; i < count; i++)
		if (candidates[i].superblock->generation > newest)
			newest = candidates[i].superblock->generation;
	for (size_t i = 0; i < count; i++)
		if ((!candidates[i].has_fault || candidates[i].superblock->generation == newest) &&
		    (best == count ||
		     superblock_counts_more(candidates[i].superblock, candidates[best].superblock)))
			best = i;
	return best;
}

uint64_t superblock_returning_generation(const struct superblock *returning, const struct superblock *source)
{
	uint64_t generation = generation_decided(returning->generation), era = superblock_era(source);

	if (!generation_has_epoch(generation) || generation < generation_decided(source->generation))
		return generation;
	/* A conversion reached only this disk, and an older daemon then failed it. The era exceeds that count by one at most. */
	return (era > 2 ? era - 2 : 0) * GENERATION_NODES + 1;
}
