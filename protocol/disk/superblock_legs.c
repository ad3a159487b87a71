/* SPDX-License-Identifier: GPL-2.0-or-later */
#include <string.h>

#include "protocol/disk/ranking.h"
#include "protocol/disk/superblock_v1.h"

/* --- sets --- */

leg_set_t superblock_kept(const struct superblock *superblock, const struct leg_change *change)
{
	return superblock_in_sync(superblock) & ~leg_change_legs(change);
}

bool superblock_has_disk(const struct superblock *superblock, const struct uuid *disk)
{
	for (unsigned leg = 0; leg < LEGS; leg++)
		if (leg_set_has(superblock->listed, leg) && uuid_equal(&superblock->legs[leg].disk, disk))
			return true;
	return false;
}

leg_set_t superblock_common_disks(const struct superblock *a, const struct superblock *b)
{
	leg_set_t legs = 0;

	for (unsigned leg = 0; leg < LEGS; leg++)
		legs |= uuid_equal(&a->legs[leg].disk, &b->legs[leg].disk) ? leg_bit(leg) : 0;
	return legs;
}

struct superblock superblock_decided(const struct superblock *superblock)
{
	struct superblock decided = *superblock;

	decided.generation = generation_decided(superblock->generation);
	decided.upkeep.failed_by_error &= superblock_failed(superblock);
	decided.proposal = (struct leg_change){.wanted = false};
	return decided;
}

/* --- numbers --- */

static void unlist(struct superblock *superblock, unsigned leg)
{
	memset(&superblock->legs[leg], 0, sizeof(superblock->legs[leg]));
	superblock->legs[leg].state = LEG_OUT;
	superblock->listed &= ~leg_bit(leg);
}

void superblock_list_legs(struct superblock *superblock, unsigned count)
{
	superblock->listed = ALL_LEGS;
	for (unsigned leg = 0; leg < LEGS; leg++)
		if (leg < count)
			superblock->legs[leg].number = leg;
		else
			unlist(superblock, leg);
}

bool superblock_is_plain(const struct superblock *superblock)
{
	for (unsigned leg = 0; leg < LEGS_MIN; leg++)
		if (superblock->legs[leg].number != leg || superblock->legs[leg].replaces != 0 ||
		    superblock->legs[leg].is_given_up)
			return false;
	return superblock->listed == FIRST_LEGS && leg_change_is_plain(&superblock->proposal);
}

unsigned superblock_leg_of(const struct superblock *superblock, unsigned number)
{
	for (unsigned leg = 0; leg < LEGS; leg++)
		if (leg_set_has(superblock->listed, leg) && superblock->legs[leg].number == number)
			return leg;
	return number < LEGS && number == leg_set_count(superblock->listed)
		   ? leg_set_first(~superblock->listed)
		   : LEGS;
}

unsigned superblock_number_of(const struct superblock *superblock, unsigned leg)
{
	return leg_set_has(superblock->listed, leg) ? superblock->legs[leg].number
						    : leg_set_count(superblock->listed);
}

static_assert(SETTING_LEG3_NODES == SETTING_LEG0_NODES + LEGS - 1, "each leg has a setting, in order");

uint32_t superblock_site(const struct superblock *superblock, unsigned leg)
{
	return leg_set_has(superblock->listed, leg)
		   ? superblock->upkeep.settings.values[SETTING_LEG0_NODES + superblock->legs[leg].number]
		   : 0;
}

leg_set_t superblock_legs_at_site_of(const struct superblock *superblock, unsigned leg)
{
	uint32_t site = superblock_site(superblock, leg);
	leg_set_t legs = leg_bit(leg);

	for (unsigned other = 0; other < LEGS && site != 0; other++)
		legs |= superblock_site(superblock, other) == site ? leg_bit(other) : 0;
	return legs;
}

/* --- changes --- */

void superblock_inherit_flaws(struct superblock *superblock, const struct superblock *earlier)
{
	superblock->flaws = earlier->flaws;
	flaws_forget(&superblock->flaws, ~superblock_common_disks(superblock, earlier));
}

/*
 * The setting `tie-leg` names the leg whose site wins a tie. If that leg is removed, the setting passes to
 * another leg at the same site, preferably one in sync.
 */
static void pass_tie_on(struct superblock *superblock, unsigned leaving)
{
	uint32_t *tie = &superblock->upkeep.settings.values[SETTING_TIE_LEG];
	leg_set_t heirs = superblock_legs_at_site_of(superblock, leaving) & ~leg_bit(leaving);

	if ((heirs & superblock_in_sync(superblock)) != 0)
		heirs &= superblock_in_sync(superblock);
	if (*tie == superblock->legs[leaving].number + 1 && heirs != 0)
		*tie = superblock->legs[ranking_best(superblock, heirs, RANKING_ANY_SITE)].number + 1;
}

/*
 * Closes the gap that a removed leg leaves in the numbers that users see. The higher numbers move down, and
 * the settings that refer to legs by number follow.
 */
static void free_number(struct superblock *superblock, unsigned number)
{
	uint32_t *values = superblock->upkeep.settings.values;

	for (unsigned leg = 0; leg < LEGS; leg++)
		superblock->legs[leg].number -= superblock->legs[leg].number > number;
	for (unsigned each = number; each < LEGS; each++)
		values[SETTING_LEG0_NODES + each] = each + 1 < LEGS ? values[SETTING_LEG0_NODES + each + 1]
								    : 0;
	if (values[SETTING_TIE_LEG] > number)
		values[SETTING_TIE_LEG] = values[SETTING_TIE_LEG] == number + 1 ? 0
										: values[SETTING_TIE_LEG] - 1;
}

/*
 * Gives a replacement leg the number of the leg that it replaces. It keeps the site and `tie-leg` settings
 * that it was given, and otherwise inherits those of the replaced leg.
 */
static void take_number(struct superblock *superblock, unsigned leg, unsigned number)
{
	uint32_t *values = superblock->upkeep.settings.values;
	unsigned previous = superblock->legs[leg].number;

	if (values[SETTING_LEG0_NODES + previous] != 0)
		values[SETTING_LEG0_NODES + number] = values[SETTING_LEG0_NODES + previous];
	if (values[SETTING_TIE_LEG] == previous + 1)
		values[SETTING_TIE_LEG] = number + 1;
	superblock->legs[leg].number = number;
}

static void remove_leg(struct superblock *superblock, unsigned leg)
{
	unsigned number = superblock->legs[leg].number;
	bool stays_listed = leg_set_count(superblock->listed) == LEGS_MIN;

	for (unsigned other = 0; other < LEGS; other++) {
		unsigned previous = superblock->legs[other].number;

		if (!leg_set_has(superblock->legs[other].replaces, leg))
			continue;
		superblock->legs[other].replaces = 0;
		if (!stays_listed) {
			take_number(superblock, other, number);
			number = previous;
		}
	}
	superblock->upkeep.failed_by_error &= ~leg_bit(leg);
	superblock->legs[leg].disk = (struct uuid){0};
	superblock->legs[leg].replaces = 0;
	superblock->legs[leg].is_given_up = false;
	if (stays_listed)
		return;
	if (number == superblock->legs[leg].number) /* no replacement has taken over the leg's number */
		pass_tie_on(superblock, leg);
	unlist(superblock, leg);
	free_number(superblock, number);
}

/*
 * Chooses a new source when the old one is no longer in sync. It prefers the old source's replacement, which
 * was copied from it and so has the same data where the other legs differ.
 */
static unsigned next_source(const struct superblock *superblock, const struct superblock *before)
{
	leg_set_t in_sync = superblock_in_sync(superblock);
	unsigned best = ranking_best(superblock, in_sync, superblock_site(before, before->source));

	for (unsigned leg = 0; leg < LEGS; leg++)
		if (leg_set_has(in_sync, leg) && leg_set_has(before->legs[leg].replaces, before->source) &&
		    !ranking_has_worse_data(superblock, leg, best))
			return leg;
	return best;
}

void superblock_apply(struct superblock *superblock, const struct leg_change *change, uint64_t wall_s,
		      bool is_forced)
{
	struct superblock before = superblock_decided(superblock);

	if (!leg_set_has(superblock->listed, change->leg)) {
		superblock->legs[change->leg].number = leg_set_count(superblock->listed);
		superblock->legs[change->leg].replaces = change->replaces;
		superblock->listed |= leg_bit(change->leg);
	}
	superblock->legs[change->leg].disk = change->disk;
	for (unsigned leg = 0; leg < LEGS; leg++) {
		if (!leg_set_has(leg_change_legs(change), leg))
			continue;
		superblock->legs[leg].state = change->state;
		superblock->legs[leg].since_s = wall_s;
		superblock->legs[leg].since_epoch = generation_epoch(superblock->generation);
		superblock->legs[leg].is_given_up = is_forced && change->state == LEG_OUT &&
						    !superblock_is_plain(&before);
	}
	if (change->moves_source)
		superblock->source = change->leg;
	if (change->removes)
		remove_leg(superblock, change->leg);
	superblock->upkeep.failed_by_error &= superblock_failed(superblock);
	superblock_inherit_flaws(superblock, &before);
	if (superblock->legs[superblock->source].state != LEG_GOOD)
		superblock->source = next_source(superblock, &before);
}

/* --- new disks --- */

/*
 * The result lists no failed disk, because a superblock can take precedence over that of a disk which it
 * records as failed.
 */
struct superblock superblock_for_new_disk(const struct superblock *source, unsigned leg,
					  const struct uuid *disk, uint64_t wall_s)
{
	struct superblock superblock = *source;
	bool is_plain = (leg_bit(leg) | leg_bit(source->self)) == FIRST_LEGS;

	superblock.generation = is_plain ? 1 : GENERATION_FIRST_EPOCH;
	superblock.self = leg;
	superblock.source = source->self;
	superblock.proposal = (struct leg_change){.wanted = false};
	superblock.upkeep = (struct upkeep){.is_spare = false};
	superblock.reservation = 0;
	flaws_forget(&superblock.flaws, ALL_LEGS);
	for (unsigned each = 0; each < LEGS; each++)
		unlist(&superblock, each);
	superblock.listed = leg_bit(leg) | leg_bit(superblock.source);
	superblock.legs[leg].state = LEG_BUILDING;
	superblock.legs[leg].disk = *disk;
	superblock.legs[leg].since_s = wall_s;
	superblock.legs[leg].number = leg > superblock.source;
	superblock.legs[superblock.source].state = LEG_GOOD;
	superblock.legs[superblock.source].disk = source->legs[source->self].disk;
	superblock.legs[superblock.source].since_s = source->legs[source->self].since_s;
	superblock.legs[superblock.source].number = leg < superblock.source;
	return superblock;
}

/* It is lower than that of the source, and higher than those of disks that left the mirror before this one. */
static uint64_t returning_generation(const struct superblock *returning, const struct superblock *source)
{
	uint64_t generation = generation_decided(returning->generation), era = superblock_era(source);

	if (!generation_has_epoch(generation) || generation < generation_decided(source->generation))
		return generation;
	/*
	 * The conversion to format version 2 reached only this disk, and an older daemon then failed the
	 * disk. So return a generation of version 1 below the source's last one, whose count is `era` or
	 * `era` - 1.
	 */
	return (era > 2 ? era - 2 : 0) * GENERATION_NODES + 1;
}

struct superblock superblock_for_returning_disk(const struct superblock *source, const struct superblock *old,
						uint64_t wall_s)
{
	struct superblock superblock = *source;
	unsigned self = old->self;

	superblock.generation = returning_generation(old, source);
	superblock.self = self;
	superblock.source = source->self;
	/* Version 1 cannot list what has been added since the disk failed. */
	if (!generation_has_epoch(superblock.generation) && !superblock_is_plain(source)) {
		memcpy(superblock.legs, old->legs, sizeof(superblock.legs));
		superblock.listed = old->listed;
		superblock.source = leg_set_first(superblock.listed & ~leg_bit(self));
	}
	superblock.proposal = (struct leg_change){.wanted = false};
	superblock.upkeep = (struct upkeep){.is_spare = false};
	superblock.reservation = 0;
	superblock.legs[superblock.source].state = LEG_GOOD;
	superblock.legs[self].state = LEG_BUILDING;
	superblock.legs[self].is_given_up = false;
	superblock.legs[self].since_s = wall_s;
	superblock.legs[self].since_epoch = generation_epoch(superblock.generation);
	return superblock;
}

/*
 * A mirror that was converted from format version 1 also has GENERATION_FIRST_EPOCH. But its superblock fits
 * the two-leg format, whereas a new disk gets that generation only if its superblock does not.
 */
bool superblock_is_of_new_disk(const struct superblock *superblock)
{
	return superblock->legs[superblock->self].state == LEG_BUILDING &&
	       (superblock->generation == 1 ||
		(superblock->generation == GENERATION_FIRST_EPOCH && !superblock_is_plain(superblock)));
}
