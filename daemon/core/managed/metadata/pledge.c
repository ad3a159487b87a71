/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/metadata/pledge.h"

#include "common/invariant.h"

void pledge_reset(const struct context *context)
{
	*context->pledge = (struct pledge){.voted = ALL_LEGS};
}

void pledge_inherit(const struct context *context, leg_set_t running)
{
	context->pledge->proven = running;
}

void pledge_learn(const struct context *context, leg_set_t kept)
{
	INVARIANT(context_participates(context) && context->pledge->proven != ALL_LEGS);
	context->pledge->voted &= kept | context->pledge->proven;
	context->pledge->proven = ALL_LEGS;
}

void pledge_vote(const struct context *context, leg_set_t kept)
{
	context->pledge->voted &= kept;
}

/* A vote under version 1 counts for a proposal in the first epoch. An older leader replaces a proposal by its own rules. */
static bool continues_epoch(const struct context *context, const struct superblock *next)
{
	return next->generation == context->superblock.generation ||
	       (next->proposal.wanted &&
		generation_decided(next->generation) == generation_base(context->superblock.generation));
}

void pledge_follow(const struct context *context, const struct superblock *next)
{
	if (!continues_epoch(context, next))
		context->pledge->voted = ALL_LEGS;
}

bool pledge_admits(const struct context *context, const struct superblock *next)
{
	leg_set_t kept = superblock_kept(next, &next->proposal);

	/* The decision of `activate --degraded` ignores earlier ones, which a participant may yet act on. It stops instead. */
	if (generation_round_is_forced(generation_round(next->generation)))
		return generation_node(next->generation) == context->node;
	return !continues_epoch(context, next) || kept == superblock_in_sync(next) ||
	       (kept & context->pledge->voted) != 0;
}

leg_set_t pledge_legs(const struct context *context)
{
	return context->pledge->voted & context->pledge->proven;
}

leg_set_t pledge_voted(const struct context *context)
{
	return context->pledge->voted;
}

bool pledge_is_known(const struct context *context)
{
	return context->pledge->proven == ALL_LEGS;
}
