/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "protocol/disk/ranking.h"

/* Wrong data is worse than none, because nothing stops an application from using it. */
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

bool ranking_are_needed(const struct superblock *superblock, leg_set_t leaving)
{
	leg_set_t in_sync = superblock_in_sync(superblock);
	uint64_t offset_bytes;

	if ((in_sync & leaving) == 0)
		return false;
	return (in_sync & ~leaving) == 0 ||
	       flaws_find_common(&superblock->flaws, in_sync & ~leaving, in_sync & leaving, &offset_bytes);
}
