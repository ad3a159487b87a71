/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/resync/known_flaws.h"

void known_flaws_fini(struct known_flaws *known)
{
	region_set_fini(&known->changed);
}

const struct flaws *known_flaws_get(const struct known_flaws *known)
{
	return region_set_is_empty(&known->changed) ? &known->context->superblock.flaws : &known->draft.flaws;
}

bool known_flaws_meet(const struct known_flaws *known, struct window window)
{
	return (flaws_legs(known_flaws_get(known), window_on_disk(known->context, window)) &
		superblock_members(&known->context->superblock)) != 0;
}

uint64_t known_flaws_regions(const struct known_flaws *known)
{
	const struct superblock *superblock = &known->context->superblock;
	const struct flaws *flaws = known_flaws_get(known);
	struct region_set regions = REGION_SET_EMPTY;
	uint64_t count;

	for (const struct flaw *flaw = flaws->items; flaw < flaws->items + flaws->count; flaw++) {
		uint64_t first = (flaw->bytes.first - superblock->data_offset_bytes) /
				 superblock->region_bytes;
		uint64_t last = (flaw->bytes.end - 1 - superblock->data_offset_bytes) /
				superblock->region_bytes;

		if (leg_set_has(superblock_in_sync(superblock), flaw->leg))
			region_set_add_range(&regions, first,
					     (flaw->certainty == FLAW_CERTAIN ? last : first) + 1);
	}
	count = region_set_count(&regions);
	region_set_fini(&regions);
	return count;
}

bool known_flaws_find_damage(const struct known_flaws *known, uint64_t *ret_offset_bytes)
{
	const struct superblock *superblock = &known->context->superblock;
	uint64_t on_disk;

	if (!flaws_find_common(known_flaws_get(known), superblock_in_sync(superblock), 0, &on_disk))
		return false;
	*ret_offset_bytes = segments_outer(superblock_segments(superblock),
					   on_disk - superblock->data_offset_bytes);
	return true;
}

static void set_draft(struct known_flaws *known, const struct flaws *flaws)
{
	known->draft = known->context->superblock;
	known->draft.flaws = *flaws;
}

void known_flaws_update(struct known_flaws *known, leg_set_t legs, struct window window,
			const struct flaws *found)
{
	struct flaws next = *known_flaws_get(known);

	flaws_replace(&next, legs, window_on_disk(known->context, window), found);
	if (flaws_are_equal(&next, known_flaws_get(known)))
		return;
	region_set_add_range(&known->changed, window.first, window_limit(window));
	set_draft(known, &next);
}

/*
 * Start from the new superblock's list of bad blocks, and replace its entries only in the regions where this
 * node has found or repaired some. The other entries must stay, because they may come from another node.
 */
void known_flaws_follow(struct known_flaws *known)
{
	const struct superblock *superblock = &known->context->superblock;
	struct flaws next;

	if (region_set_is_empty(&known->changed) || known->draft.generation == superblock->generation)
		return;
	if (flaws_are_equal(&known->draft.flaws, &superblock->flaws)) {
		region_set_clear(&known->changed);
		return;
	}
	next = superblock->flaws;
	for (uint64_t first = 0, end = 0; region_set_next_run(&known->changed, end, &first, &end);) {
		struct window window = {.first = (region_t)first, .count = (uint32_t)(end - first)};

		flaws_replace(&next, superblock_common_disks(superblock, &known->draft),
			      window_on_disk(known->context, window), &known->draft.flaws);
	}
	set_draft(known, &next);
}

bool known_flaws_await_record(const struct known_flaws *known)
{
	const struct context *context = known->context;

	return known->draft.generation == context->superblock.generation &&
	       !region_set_is_empty(&known->changed);
}
