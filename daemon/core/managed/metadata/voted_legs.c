/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/metadata/voted_legs.h"

#include "common/invariant.h"

void voted_legs_reset(const struct context *context)
{
	*context->voted_legs = (struct voted_legs){.voted = ALL_LEGS};
}

void voted_legs_inherit(const struct context *context, leg_set_t running)
{
	context->voted_legs->proven = running;
}

void voted_legs_learn(const struct context *context, leg_set_t kept)
{
	INVARIANT(context_participates(context) && context->voted_legs->proven != ALL_LEGS);
	context->voted_legs->voted &= kept | context->voted_legs->proven;
	context->voted_legs->proven = ALL_LEGS;
}

void voted_legs_vote(const struct context *context, leg_set_t kept)
{
	context->voted_legs->voted &= kept;
}

/*
 * True if this node must still honour its votes under the superblock `next`, which normally means that `next`
 * proposes a change in the same epoch. The old on-disk format, version 1, has no epochs. A vote under it also
 * holds for a proposal of the first epoch. It does not hold under a later superblock of version 1, because a
 * leader of an older release replaces a proposal by its own rules.
 */
static bool continues_epoch(const struct context *context, const struct superblock *next)
{
	return next->generation == context->superblock.generation ||
	       (next->proposal.wanted &&
		generation_decided(next->generation) == generation_base(context->superblock.generation));
}

void voted_legs_follow(const struct context *context, const struct superblock *next)
{
	if (!continues_epoch(context, next))
		context->voted_legs->voted = ALL_LEGS;
}

bool voted_legs_admits(const struct context *context, const struct superblock *next)
{
	leg_set_t kept = superblock_kept(next, &next->proposal);

	/*
	 * Admit a ballot of `activate --degraded` only if this node leads it. That ballot ignores earlier
	 * decisions, on which a node that uses the mirror may still act. So any such node other than the
	 * leader stops its writes instead of voting.
	 */
	if (generation_round_is_forced(generation_round(next->generation)))
		return generation_node(next->generation) == context->node;
	return !continues_epoch(context, next) || kept == superblock_in_sync(next) ||
	       (kept & context->voted_legs->voted) != 0;
}

leg_set_t voted_legs_proven(const struct context *context)
{
	return context->voted_legs->voted & context->voted_legs->proven;
}

leg_set_t voted_legs_known(const struct context *context)
{
	return context->voted_legs->voted;
}

bool voted_legs_are_complete(const struct context *context)
{
	return context->voted_legs->proven == ALL_LEGS;
}
