/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "protocol/disk/lineage.h"

struct forced_decision {
	uint64_t epoch; /* the epoch in which the ballot was held; 0: there is no such decision */
	leg_set_t kept;
};

static struct forced_decision recorded(const struct superblock *superblock, unsigned setting)
{
	uint32_t value = superblock->upkeep.settings.values[setting];

	return (struct forced_decision){.epoch = value >> LEGS, .kept = value & ALL_LEGS};
}

/*
 * A decision that is already recorded for the same epoch is overwritten instead of being kept as the earlier
 * one, because this ballot overrides it.
 */
void lineage_record_forced(struct superblock *next, uint64_t epoch)
{
	uint32_t *values = next->upkeep.settings.values;

	if (epoch > UINT32_MAX >> LEGS)
		return;
	if (recorded(next, SETTING_LAST_FORCED).epoch != epoch)
		values[SETTING_EARLIER_FORCED] = values[SETTING_LAST_FORCED];
	values[SETTING_LAST_FORCED] = (uint32_t)epoch << LEGS | superblock_in_sync(next);
}

/*
 * True if `mirrorlogctl keep` has run since `epoch`, which shows because it skips KEEP_EPOCHS epochs. Half
 * that distance suffices, to allow for a disk that was ahead of those that `keep` saw.
 */
static bool was_kept_since(const struct superblock *superblock, uint64_t epoch)
{
	return generation_epoch(superblock->generation) >= epoch + KEEP_EPOCHS / 2;
}

/*
 * True if two recorded decisions to give up disks belong to the same history. Nothing is written under a
 * decision until all legs that it keeps in sync have stored it. So if two decisions of one epoch keep a
 * common leg, only one of them was used.
 */
static bool agree(struct forced_decision a, struct forced_decision b)
{
	return a.epoch == b.epoch && (a.kept & b.kept) != 0;
}

static bool has_bypassed(const struct superblock *superblock, struct forced_decision decision)
{
	struct forced_decision earlier = recorded(superblock, SETTING_EARLIER_FORCED);
	uint64_t epoch = generation_epoch(superblock->generation);
	bool is_unused = epoch == decision.epoch + 1 && (superblock_in_sync(superblock) & decision.kept) != 0;
	bool may_have_forgotten = earlier.epoch >= decision.epoch + DEGRADED_EPOCHS;

	if (epoch <= decision.epoch || is_unused || may_have_forgotten)
		return false;
	return !agree(earlier, decision) && !agree(recorded(superblock, SETTING_LAST_FORCED), decision);
}

static bool branches_from(const struct superblock *a, const struct superblock *b)
{
	for (unsigned setting = SETTING_EARLIER_FORCED; setting <= SETTING_LAST_FORCED; setting++) {
		struct forced_decision decision = recorded(a, setting);
		bool is_settled = was_kept_since(a, decision.epoch) || was_kept_since(b, decision.epoch);

		if (decision.epoch != 0 && !is_settled && has_bypassed(b, decision))
			return true;
	}
	return false;
}

/*
 * Only disks in sync are compared. The superblock of a disk that is about to join has no settings, and so
 * lacks the record of past decisions, which is stored among the settings.
 */
bool lineages_differ(const struct superblock *a, const struct superblock *b)
{
	return a->legs[a->self].state == LEG_GOOD && b->legs[b->self].state == LEG_GOOD &&
	       (branches_from(a, b) || branches_from(b, a));
}

/*
 * The decision's absence from `b` proves nothing. The disk has taken another decision only if `b` records
 * one, or has an epoch that the decision of `a` has skipped.
 */
bool lineage_has_rival(const struct superblock *a, const struct superblock *b)
{
	struct forced_decision own = recorded(a, SETTING_LAST_FORCED),
			       other = recorded(b, SETTING_LAST_FORCED);
	leg_set_t kept = own.kept & superblock_in_sync(a) & superblock_common_disks(a, b);
	uint64_t epoch = generation_epoch(b->generation);

	if (!leg_set_has(kept, b->self) || epoch <= own.epoch || epoch > generation_epoch(a->generation))
		return false;
	return epoch < own.epoch + DEGRADED_EPOCHS || other.epoch > own.epoch ||
	       (other.epoch == own.epoch && other.kept != own.kept);
}

bool lineages_are_discarded(const struct superblock *a, const struct superblock *b,
			    const struct superblock *current)
{
	return was_kept_since(current, generation_epoch(a->generation)) &&
	       was_kept_since(current, generation_epoch(b->generation));
}
