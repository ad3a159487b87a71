/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/outline.h"

#include "common/invariant.h"
#include "daemon/core/managed/node/internal.h"
#include "daemon/core/managed/legs/rules.h"
#include "daemon/core/managed/metadata/disks.h"

static struct outline outline_of(const struct mirror *mirror)
{
	const struct context *context;
	struct outline outline = {0};

	if (mirror == NULL)
		return outline;
	context = mirror_context(mirror);
	outline.name = context->name;
	outline.superblock = &context->superblock;
	outline.node = context->node;
	for (unsigned leg = 0; leg < LEGS; leg++)
		outline.leg_numbers[leg] = context_number(context, leg);
	return outline;
}

struct outline outline_by_id(const struct core *core, const struct uuid *id)
{
	return outline_of(mirror_by_id(&core->mirrors, id));
}

struct outline outline_by_token(const struct core *core, uint64_t token)
{
	return outline_of(mirror_by_token(&core->mirrors, token));
}

static enum io_role slot_write_role(const struct context *context, const struct effect *effect)
{
	uint64_t marks_at = superblock_marks_offset(&context->superblock, context->node);
	uint64_t marks_end = superblock_resync_offset(&context->superblock, context->node);

	for (size_t i = 0; i < effect->io.count; i++) {
		const struct extent *extent = &effect->io.extents[i];

		if (extent->offset_bytes < marks_end && extent->offset_bytes + extent->size_bytes > marks_at)
			return IO_FOR_WRITES;
	}
	return context->superblock.proposal.wanted ? IO_FOR_CHANGE : IO_FOR_RESYNC;
}

enum io_role outline_io_role(const struct core *core, const struct effect *effect)
{
	const struct mirror *mirror = mirror_by_token(&core->mirrors, effect->token);

	if (mirror == NULL)
		return IO_OTHER;
	switch (TOKEN_PURPOSE(effect->token)) {
	case FOR_SLOT_WRITE: return slot_write_role(mirror_context(mirror), effect);
	case FOR_HEADERS: return mirror_requests(mirror).count > 0 ? IO_FOR_WRITES : IO_OTHER;
	case FOR_REPEATED_FLUSH:
	case FOR_CLEARING_FLUSH: return IO_FOR_WRITES;
	case FOR_COPY:
	case FOR_COPY_FLUSH: return IO_FOR_RESYNC;
	default: return effect->type == EFFECT_FLUSH ? IO_FOR_CHANGE : IO_OTHER;
	}
}

static struct tally tally_of(const struct context *context)
{
	struct tally tally = {.mirror = context->id,
			      .generation = context->superblock.generation,
			      .awaited = rules_missing_voters(context)};

	NODE_FOREACH (node, peers_in_use(context->peers))
		node_set_put(&tally.acknowledged, node, rules_has_voted(context, node));
	return tally;
}

size_t outline_tallies(const struct core *core, struct tally *ret_tallies, size_t room)
{
	uint64_t side_effects = mirror_list_side_effects(&core->mirrors);
	const struct mirror *mirror;
	size_t count = 0;

	MIRROR_FOREACH (mirror, &core->mirrors) {
		const struct context *context = mirror_context(mirror);

		if (!context->superblock.proposal.wanted || !phase_has(context, TRAIT_LOADED))
			continue;
		if (count < room)
			ret_tallies[count] = tally_of(context);
		count++;
	}
	INVARIANT(mirror_list_side_effects(&core->mirrors) == side_effects);
	return count;
}
