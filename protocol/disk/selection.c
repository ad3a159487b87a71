/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "protocol/disk/selection.h"

#include "protocol/disk/lineage.h"
#include "protocol/disk/superblock_v1.h"
#include "protocol/extension.h"

/* --- one disk --- */

/*
 * Adds a ballot of the current epoch to `ballots`. If it is the highest one so far that changes a leg,
 * `superblock` takes over its generation and the leg change, which is `change->proposal`.
 */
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

static void add_proposals(struct superblock *superblock, struct ballots *ballots, const uint8_t *bytes)
{
	for (const uint8_t *block = bytes; block < bytes + (size_t)SUPERBLOCK_AREA_BYTES;
	     block += BLOCK_BYTES) {
		struct superblock proposed;

		if (superblock_decode_block(block, &proposed) == SUPERBLOCK_GOOD &&
		    uuid_equal(&proposed.mirror, &superblock->mirror))
			add_ballot(superblock, ballots, proposed.generation, &proposed);
	}
}

static void add_accept_records(struct superblock *superblock, struct ballots *ballots, const uint8_t *bytes)
{
	for (const uint8_t *block = bytes; block < bytes + (size_t)SUPERBLOCK_AREA_BYTES;
	     block += BLOCK_BYTES) {
		struct accept_record accepted;

		if (!accept_decode(block, &accepted) ||
		    !uuid_equal(&accepted.next.mirror, &superblock->mirror) ||
		    generation_decided(accepted.ballot) != generation_decided(superblock->generation))
			continue;
		add_ballot(superblock, ballots, accepted.ballot, &accepted.next);
		if (accepted.ballot > ballots->accepted.ballot)
			ballots->accepted = accepted;
	}
}

/*
 * Fills in the list of bad blocks, which a torn write or an older release has dropped from the newest
 * superblock, from the newest superblock that still has it.
 */
static void recover_flaws(struct superblock *newest, const uint8_t *bytes)
{
	struct superblock earlier;
	uint64_t generation = 0;

	for (const uint8_t *block = bytes; block < bytes + (size_t)SUPERBLOCK_AREA_BYTES;
	     block += BLOCK_BYTES)
		if (superblock_decode_block(block, &earlier) == SUPERBLOCK_GOOD && !earlier.lacks_flaws &&
		    earlier.generation > generation) {
			generation = earlier.generation;
			superblock_inherit_flaws(newest, &earlier);
		}
}

bool superblock_amend(struct superblock *superblock, const struct superblock *other)
{
	if (!superblock->lacks_flaws || other->lacks_flaws || other->generation != superblock->generation ||
	    flaws_are_equal(&other->flaws, &superblock->flaws))
		return superblock_v1_amend(superblock, other);
	superblock->flaws = other->flaws;
	superblock->lacks_flaws = false;
	return true;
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

		/*
		 * A newer release has written this block, so the superblocks that this release can read may
		 * be outdated.
		 */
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
	if (newest.lacks_flaws)
		recover_flaws(&newest, bytes);
	*ret_ballots = (struct ballots){.highest = newest.generation, .stored = stored, .kept = ALL_LEGS};
	if (!generation_has_epoch(newest.generation)) {
		superblock_v1_complete(&newest, bytes);
		ret_ballots->kept = newest.proposal.wanted ? superblock_kept(&newest, &newest.proposal)
							   : ALL_LEGS;
	} else if (generation_round(newest.generation) > 0) {
		struct superblock decided = superblock_decided(&newest);

		newest = decided;
		/*
		 * A ballot can end up accepting another leg change than it has proposed. Its voters follow
		 * the proposed one, so the proposals are added first, and win over an accepted change of the
		 * same ballot.
		 */
		add_proposals(&newest, ret_ballots, bytes);
		add_accept_records(&newest, ret_ballots, bytes);
		/*
		 * Each sector was valid by itself. But these two superblocks are combined from several
		 * sectors, and a node may write them, so they must be valid too.
		 */
		if (!superblock_is_valid(&decided) || !superblock_is_valid(&newest))
			return SUPERBLOCK_BROKEN;
	}
	*ret_superblock = newest;
	return SUPERBLOCK_GOOD;
}

enum superblock_verdict superblock_decode(const uint8_t bytes[SUPERBLOCK_AREA_BYTES],
					  struct superblock *ret_superblock)
{
	struct ballots ballots;

	return superblock_decode_ballots(bytes, ret_superblock, &ballots);
}

bool superblock_was_in_sync(const uint8_t bytes[SUPERBLOCK_AREA_BYTES], const struct uuid *disk)
{
	for (const uint8_t *block = bytes; block < bytes + (size_t)SUPERBLOCK_AREA_BYTES;
	     block += BLOCK_BYTES) {
		struct accept_record accepted;
		struct superblock stored;

		if (superblock_decode_block(block, &stored) == SUPERBLOCK_GOOD &&
		    stored.legs[stored.self].state == LEG_GOOD &&
		    uuid_equal(&stored.legs[stored.self].disk, disk))
			return true;
		/*
		 * An accept record, the stored result of a ballot, is written only to legs that are in sync.
		 */
		if (accept_decode(block, &accepted) &&
		    uuid_equal(&accepted.next.legs[accepted.next.self].disk, disk))
			return true;
	}
	return false;
}

/* --- several disks --- */

static bool name_same_disk(const struct superblock *a, const struct superblock *b, unsigned leg)
{
	return uuid_equal(&a->legs[leg].disk, &b->legs[leg].disk);
}

static uint64_t last_change_epoch(const struct superblock *superblock)
{
	uint64_t epoch = 0;

	for (unsigned leg = 0; leg < LEGS; leg++)
		if (superblock->legs[leg].since_epoch > epoch)
			epoch = superblock->legs[leg].since_epoch;
	return epoch;
}

bool superblock_legs_changed_since(const struct superblock *superblock, uint64_t generation)
{
	return generation_has_epoch(generation) ? last_change_epoch(superblock) > generation_epoch(generation)
						: generation_decided(superblock->generation) != generation;
}

/*
 * True if `re-add` has written this superblock to a failed disk. It copies the leg states from the source,
 * but keeps the disk's old generation, so a leg's state is newer than the superblock's own epoch.
 */
static bool is_of_returning_disk(const struct superblock *superblock)
{
	return superblock->legs[superblock->self].state == LEG_BUILDING &&
	       last_change_epoch(superblock) > generation_epoch(superblock->generation);
}

/*
 * Returns the legs whose entries in `b` show that `a` is no earlier state of `b`. Either the leg had another
 * state or disk in the epoch of `a`, or it was given up by a command that skipped that epoch.
 */
static leg_set_t contradicted_legs(const struct superblock *a, const struct superblock *b)
{
	uint64_t epoch = generation_epoch(a->generation);
	leg_set_t legs = 0;

	for (unsigned leg = 0; leg < LEGS; leg++)
		if (b->legs[leg].since_epoch <= epoch
			? a->legs[leg].state != b->legs[leg].state || !name_same_disk(a, b, leg)
			: b->legs[leg].is_given_up && b->legs[leg].since_epoch - epoch < DEGRADED_EPOCHS)
			legs |= leg_bit(leg);
	return legs & b->listed & ~(is_of_returning_disk(b) ? leg_bit(b->self) : 0);
}

/*
 * True if `a` was written no later than the ballot that, according to `b`, has failed the disk of `a`. The
 * two-leg format does not record whether `activate --degraded` has failed a disk. So a distance of nearly the
 * DEGRADED_EPOCHS that this command skips is taken to mean that `a` lies in the skipped epochs.
 */
static bool precedes_failure(const struct superblock *a, const struct superblock *b)
{
	uint64_t own = generation_epoch(a->generation), failed = b->legs[a->self].since_epoch;

	return own < failed && (failed - own <= DEGRADED_EPOCHS / 2 || failed - own >= DEGRADED_EPOCHS);
}

/*
 * True if `a` is just an earlier state of the mirror that `b` describes: the disk of `a` was replaced or
 * removed, and the disk of `b` has rejoined since `a` was written, or is about to.
 */
static bool is_ancestor(const struct superblock *a, const struct superblock *b)
{
	if (name_same_disk(a, b, a->self) || (generation_epoch(a->generation) > 1 &&
					      (contradicted_legs(a, b) & superblock_common_disks(a, b)) != 0))
		return false;
	if (is_of_returning_disk(b))
		return last_change_epoch(b) > generation_epoch(a->generation) &&
		       (b->generation > a->generation || precedes_failure(b, a));
	if (b->generation <= a->generation)
		return false;
	return b->legs[b->self].since_epoch > generation_epoch(a->generation) ||
	       superblock_v1_has_rejoined(a, b);
}

/* True if `a` shows that the mirror has continued without the disk of `b`. */
static bool has_left_behind(const struct superblock *a, const struct superblock *b)
{
	return a->self != b->self && a->legs[b->self].state == LEG_OUT && name_same_disk(a, b, b->self) &&
	       !is_ancestor(a, b);
}

/*
 * True if `b` records the disk of `a` as failed, and that disk has not been used on its own since. The other
 * disks that `a` lists may all have left the mirror by now.
 */
static bool is_superseded(const struct superblock *a, const struct superblock *b)
{
	if (!leg_set_has(superblock_failed(b) & superblock_common_disks(a, b), a->self))
		return false;
	if (superblock_is_of_new_disk(a) || superblock_v1_has_no_history(a, b))
		return true;
	return leg_set_count(superblock_members(a)) > 1 &&
	       ((precedes_failure(a, b) && contradicted_legs(a, b) == 0) ||
		(superblock_v1_precedes_failure(a, b) && contradicted_legs(a, b) == leg_bit(a->self)));
}

bool superblocks_diverge(const struct superblock *a, const struct superblock *b)
{
	/*
	 * Competing decisions to give up disks are a split brain even if both superblocks use a common disk.
	 * The one with the higher epoch would show a leg as in sync that has missed the writes under the
	 * other.
	 */
	if (lineage_has_rival(a, b) || lineage_has_rival(b, a))
		return true;
	if ((superblock_members(a) & superblock_members(b) & superblock_common_disks(a, b)) != 0)
		return false;
	if (lineages_differ(a, b))
		return true;
	return (has_left_behind(a, b) || has_left_behind(b, a)) && !is_superseded(a, b) &&
	       !is_superseded(b, a);
}

static bool overrules(const struct superblock *a, const struct superblock *b)
{
	return superblock_v1_is_unranked(a, b) && has_left_behind(a, b) && !has_left_behind(b, a);
}

bool superblock_counts_more(const struct superblock *a, const struct superblock *b)
{
	return overrules(a, b) || (!overrules(b, a) && a->generation > b->generation);
}

/*
 * A disk that was rolled back or overwritten may date from a time when another leg was out. So its superblock
 * counts only if no other disk has a newer one.
 */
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

bool superblock_source_saw_failure(const struct superblock *source, unsigned leg)
{
	return source->legs[source->self].since_epoch <= source->legs[leg].since_epoch;
}
