/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "protocol/disk/ranking.h"

/*
 * The criteria by which legs are ranked, the most important first. Blocks that differ from the majority
 * (BY_ODD) weigh more than unreadable ones, because nothing stops an application from using wrong data.
 */
enum criterion { BY_ODD, BY_UNREADABLE, BY_READ_ERRORS, BY_SITE, BY_SOURCE };

static uint64_t penalty(const struct superblock *superblock, unsigned leg, uint32_t near,
			enum criterion criterion)
{
	switch (criterion) {
	case BY_ODD: return flaws_bytes(&superblock->flaws, leg, FLAW_ODD);
	case BY_UNREADABLE: return flaws_bytes(&superblock->flaws, leg, FLAW_UNREADABLE);
	case BY_READ_ERRORS: return leg_set_has(superblock->flaws.read_errors, leg);
	case BY_SITE: return (superblock_site(superblock, leg) & near) == 0;
	case BY_SOURCE: break;
	}
	return leg != superblock->source;
}

static bool is_worse(const struct superblock *superblock, unsigned leg, unsigned other, uint32_t near,
		     enum criterion last)
{
	for (enum criterion criterion = BY_ODD; criterion <= last; criterion++) {
		uint64_t own = penalty(superblock, leg, near, criterion);
		uint64_t others = penalty(superblock, other, near, criterion);

		if (own != others)
			return own > others;
	}
	return false;
}

unsigned ranking_best(const struct superblock *superblock, leg_set_t legs, uint32_t near)
{
	unsigned best = LEGS;

	for (unsigned each = 0; each < LEGS; each++)
		if (leg_set_has(legs, each) &&
		    (best == LEGS || is_worse(superblock, best, each, near, BY_SOURCE)))
			best = each;
	return best;
}

bool ranking_has_worse_data(const struct superblock *superblock, unsigned leg, unsigned other)
{
	return is_worse(superblock, leg, other, RANKING_ANY_SITE, BY_UNREADABLE);
}

static bool are_needed_among(const struct superblock *superblock, leg_set_t in_sync, leg_set_t leaving)
{
	uint64_t offset_bytes;

	if ((in_sync & leaving) == 0)
		return false;
	return (in_sync & ~leaving) == 0 ||
	       flaws_find_common(&superblock->flaws, in_sync & ~leaving, in_sync & leaving, &offset_bytes);
}

bool ranking_are_needed(const struct superblock *superblock, leg_set_t leaving)
{
	return are_needed_among(superblock, superblock_in_sync(superblock), leaving);
}

bool ranking_disk_is_needed(const struct superblock *superblock, unsigned leg)
{
	return are_needed_among(superblock, superblock_in_sync(superblock) | leg_bit(leg), leg_bit(leg));
}

/*
 * `verify` also counts a region as different if a block stays unreadable, so each such block may explain one
 * difference. With two legs, only the source's own bad blocks count as an explanation.
 */
bool ranking_source_is_irreplaceable(const struct superblock *superblock)
{
	leg_set_t legs = superblock_in_sync(superblock);
	uint64_t bad_blocks = 0;

	if (leg_set_count(legs) <= LEGS_MIN)
		legs &= leg_bit(superblock->source);
	for (leg_set_t left = legs; left != 0; left &= left - 1)
		bad_blocks += flaws_bytes(&superblock->flaws, leg_set_first(left), FLAW_UNREADABLE) /
			      BLOCK_BYTES;
	return superblock->upkeep.verify.mismatched_regions > bad_blocks &&
	       leg_set_count(superblock_in_sync(superblock)) > 1 &&
	       (flaws_legs_with(&superblock->flaws, FLAW_ODD, ALL_BYTES) & legs) == 0;
}

leg_set_t ranking_due_for_removal(const struct superblock *superblock)
{
	leg_set_t due = 0;

	for (unsigned leg = 0; leg < LEGS; leg++) {
		leg_set_t replaced = superblock->legs[leg].replaces;

		if (superblock->legs[leg].state == LEG_BUILDING)
			due |= replaced & superblock_failed(superblock);
		else if (superblock->legs[leg].state == LEG_GOOD && !ranking_are_needed(superblock, replaced))
			due |= replaced;
	}
	return due;
}
