/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/metadata/slot.h"

#include <assert.h>
#include <string.h>

#include "daemon/core/backoff.h"
#include "daemon/core/managed/metadata/peers.h"

static void blocks_fini(struct area_blocks *blocks)
{
	region_set_fini(&blocks->marks);
	region_set_fini(&blocks->dirt);
	blocks->header = false;
}

void area_fini(struct area *area)
{
	region_set_fini(&area->marks);
	region_set_fini(&area->dirt);
	region_set_fini(&area->beyond);
	region_set_fini(&area->retained);
	region_set_fini(&area->rebuild_only);
	region_set_fini(&area->copied);
	blocks_fini(&area->changed);
	blocks_fini(&area->missed);
	blocks_fini(&area->writing);
}

/* --- changes --- */

static void blocks_add(struct region_set *blocks, uint64_t first, uint64_t end)
{
	region_set_add_range(blocks, first / REGIONS_IN_BLOCK, (end - 1) / REGIONS_IN_BLOCK + 1);
}

static void blocks_add_set(struct region_set *blocks, const struct region_set *regions)
{
	for (uint64_t first = 0, end = 0; region_set_next_run(regions, end, &first, &end);)
		blocks_add(blocks, first, end);
}

void area_mark(struct area *area, region_t region)
{
	if (!region_set_add(&area->marks, region))
		return;
	blocks_add(&area->changed.marks, region, (uint64_t)region + 1);
	area->version++;
	area->urgent = true;
}

void area_mark_all(struct area *area, struct window window)
{
	uint64_t end = (uint64_t)window.first + window.count;

	if (region_set_count_range(&area->marks, window.first, end) == window.count)
		return;
	region_set_add_range(&area->marks, window.first, end);
	blocks_add(&area->changed.marks, window.first, end);
	area->version++;
	area->urgent = true;
}

void area_unmark(struct area *area, const struct region_set *regions)
{
	region_set_subtract(&area->marks, regions);
	blocks_add_set(&area->changed.marks, regions);
	area->version++;
	area->urgent = true;
}

static uint64_t window_end(struct window window)
{
	return (uint64_t)window.first + window.count;
}

static void store_urgently(struct area *area, const struct region_set *regions)
{
	blocks_add_set(&area->changed.dirt, regions);
	area->dirt_version = ++area->version;
	area->urgent = true;
}

/* `set` is one of those that are stored in the dirt bitmap. */
static void add_urgently(struct area *area, struct region_set *set, const struct region_set *regions)
{
	if (region_set_is_subset(regions, set))
		return;
	region_set_union_with(set, regions);
	store_urgently(area, regions);
}

static void add_work(struct area *area, const struct region_set *regions)
{
	struct window lock = area->header.lock;

	area->dirty_again |= region_set_count_range(regions, lock.first, window_end(lock)) > 0;
	region_set_subtract(&area->copied, regions);
	add_urgently(area, &area->dirt, regions);
}

/* A wider scope must become durable like a new bit. */
void area_add_dirt(struct area *area, const struct region_set *regions)
{
	uint64_t rebuild_only = region_set_count(&area->rebuild_only);

	region_set_subtract(&area->rebuild_only, regions);
	if (region_set_count(&area->rebuild_only) != rebuild_only)
		store_urgently(area, regions);
	add_work(area, regions);
}

void area_add_all_dirt(struct area *area, uint64_t regions)
{
	struct region_set all = REGION_SET_EMPTY;

	region_set_add_range(&all, 0, regions);
	area_add_dirt(area, &all);
	region_set_fini(&all);
}

void area_add_rebuild(struct area *area, const struct region_set *regions)
{
	struct region_set for_all = REGION_SET_EMPTY;

	region_set_copy(&for_all, &area->dirt);
	region_set_subtract(&for_all, &area->rebuild_only);
	add_work(area, regions);
	region_set_union_with(&area->rebuild_only, regions);
	region_set_subtract(&area->rebuild_only, &for_all);
	region_set_fini(&for_all);
}

void area_retain(struct area *area, const struct region_set *regions)
{
	add_urgently(area, &area->retained, regions);
}

void area_resume_retained(struct area *area)
{
	if (region_set_is_empty(&area->retained))
		return;
	area_add_rebuild(area, &area->retained);
	region_set_clear(&area->retained);
}

void area_drop_retained(struct area *area)
{
	if (region_set_is_empty(&area->retained))
		return;
	blocks_add_set(&area->changed.dirt, &area->retained);
	region_set_clear(&area->retained);
	area->version++;
	area->urgent = true;
}

void area_lock(struct area *area, struct window window)
{
	area->header.lock = window;
	area->dirty_again = false;
	area_header_changed(area);
}

void area_note_copied(struct area *area)
{
	struct window lock = area->header.lock;

	if (!area->dirty_again)
		region_set_add_range(&area->copied, lock.first, window_end(lock));
}

void area_forget_copied(struct area *area)
{
	region_set_clear(&area->copied);
	area->dirty_again = true;
}

static void clean(struct area *area, struct region_set *regions, bool retains)
{
	if (retains)
		region_set_union_with(&area->retained, regions);
	region_set_subtract(&area->dirt, regions);
	blocks_add_set(&area->changed.dirt, regions);
	region_set_clear(regions);
	region_set_intersect(&area->rebuild_only, &area->dirt);
	area->version++;
	area->urgent = true;
}

void area_clean_copied(struct area *area, bool retains)
{
	clean(area, &area->copied, retains);
}

void area_clean_rebuild(struct area *area, bool retains)
{
	if (!region_set_is_empty(&area->rebuild_only))
		clean(area, &area->rebuild_only, retains);
}

void area_leave_dirt(struct area *area, const struct region_set *regions)
{
	blocks_add_set(&area->changed.dirt, &area->dirt);
	region_set_subtract(&area->dirt, regions);
	region_set_intersect(&area->rebuild_only, &area->dirt);
	area->version++;
	area->urgent = true;
}

void area_header_changed(struct area *area)
{
	area->changed.header = true;
	area->version++;
	area->urgent = true;
}

uint64_t area_new_version(struct area *area)
{
	area->version++;
	return area_hurry(area);
}

void area_rewrite(struct area *area, uint64_t regions)
{
	blocks_add(&area->changed.marks, 0, regions);
	blocks_add(&area->changed.dirt, 0, regions);
	area_header_changed(area);
}

void area_add_growth(struct area *area, uint64_t old_regions, uint64_t new_regions)
{
	struct region_set added = REGION_SET_EMPTY;

	region_set_add_range(&added, old_regions, new_regions);
	area_add_dirt(area, &added);
	region_set_fini(&added);
	area->growth_version = area_hurry(area);
}

leg_set_t area_legs_with_growth(const struct area *area)
{
	if (area->durable >= area->growth_version)
		return ALL_LEGS;
	return area->reached >= area->growth_version ? ALL_LEGS & ~area->lagging : 0;
}

void area_drop_beyond(struct area *area, uint64_t regions)
{
	if (region_set_is_empty(&area->beyond))
		return;
	region_set_clear(&area->beyond);
	blocks_add(&area->changed.dirt, regions - 1, regions);
	area_header_changed(area);
	(void)area_hurry(area);
}

void area_load(struct area *area, uint64_t regions, const struct area_header *header,
	       struct region_set *marks)
{
	area->header = *header;
	for (unsigned leg = 0; leg < LEGS; leg++)
		area->life_stored[leg] = header->life;
	region_set_move(&area->marks, marks);
	region_set_clear(&area->dirt);
	region_set_clear(&area->rebuild_only);
	area_rewrite(area, regions);
	area->dirt_version = area->version;
}

uint64_t area_hurry(struct area *area)
{
	area->urgent = true;
	return area->version;
}

bool area_is_durable(const struct area *area, uint64_t version)
{
	return area->durable >= version;
}

/* --- rounds --- */

static bool blocks_are_empty(const struct area_blocks *blocks)
{
	return !blocks->header && region_set_is_empty(&blocks->marks) && region_set_is_empty(&blocks->dirt);
}

/* Move up to `room` blocks from one set to the other. Returns how many. */
static unsigned blocks_take(struct region_set *from, struct region_set *to, unsigned room)
{
	region_t block = 0;
	unsigned taken = 0;

	for (; taken < room && region_set_first(from, &block); taken++) {
		region_set_remove(from, block);
		region_set_add(to, block);
	}
	return taken;
}

static void blocks_return(const struct area_blocks *from, struct area_blocks *to)
{
	to->header |= from->header;
	region_set_union_with(&to->marks, &from->marks);
	region_set_union_with(&to->dirt, &from->dirt);
}

struct round {
	struct extent *extents;
	uint8_t *data;
	size_t count;
};

static uint8_t *round_block(struct round *round, uint64_t offset_bytes)
{
	round->extents[round->count] = (struct extent){.offset_bytes = offset_bytes,
						       .size_bytes = BLOCK_BYTES};
	return round->data + round->count++ * BLOCK_BYTES;
}

static void round_bitmap(struct round *round, const struct region_set *blocks,
			 const struct region_set *regions, uint64_t offset_bytes)
{
	for (region_t block = 0; region_set_next(blocks, block, &block); block++)
		area_bits_encode(regions, block,
				 round_block(round, offset_bytes + (uint64_t)block * BLOCK_BYTES));
}

/* A node that follows a grow schedules the new regions itself (follow.c). */
static void round_dirt(struct round *round, struct area *area, const struct superblock *label, node_id_t node)
{
	struct region_set all = REGION_SET_EMPTY;

	region_set_remove_range(&area->beyond, 0, superblock_regions(label));
	if (!region_set_is_empty(&area->writing.dirt) &&
	    (!region_set_is_empty(&area->beyond) || !region_set_is_empty(&area->retained))) {
		region_set_copy(&all, &area->beyond);
		region_set_union_with(&all, &area->retained);
		region_set_union_with(&all, &area->dirt);
	}
	round_bitmap(round, &area->writing.dirt, region_set_is_empty(&all) ? &area->dirt : &all,
		     superblock_dirt_offset(label, node));
	region_set_fini(&all);
}

static leg_set_t legs_with_disk(const uint32_t disks[LEGS])
{
	leg_set_t legs = 0;

	for (unsigned leg = 0; leg < LEGS; leg++)
		legs |= disks[leg] != 0 ? leg_bit(leg) : 0;
	return legs;
}

/* A mirror of two legs needs none: each of its resync bits is for the other leg. */
static void update_scope(struct area *area, const struct superblock *superblock)
{
	struct resync_scope scope = {.is_recorded = false};
	struct region_set regions = REGION_SET_EMPTY;

	if (leg_set_count(superblock->listed) > LEGS_MIN || !region_set_is_empty(&area->rebuild_only)) {
		region_set_copy(&regions, &area->dirt);
		region_set_subtract(&regions, &area->rebuild_only);
		region_set_union_with(&regions, &area->beyond);
		scope = resync_scope_of(&regions);
		region_set_fini(&regions);
	}
	area->changed.header |= memcmp(&scope, &area->header.scope, sizeof(scope)) != 0;
	area->header.scope = scope;
}

bool area_write(struct area *area, struct host *host, const struct superblock *label,
		const uint32_t disks[LEGS], uint32_t read_disk, uint64_t token)
{
	struct area_blocks *from = blocks_are_empty(&area->changed) ? &area->missed : &area->changed;
	unsigned room = host->config.round_blocks, taken = 0;
	node_id_t node = host->config.node;
	struct round round = {0};
	struct effect *effect;

	if (area->in_round || !area->urgent || host->now_ns < area->retry_ns || legs_with_disk(disks) == 0)
		return false;
	if (area->changed.header || !region_set_is_empty(&area->changed.dirt))
		update_scope(area, label);
	if (from->header) {
		area->writing.header = true;
		area->header_version = area->version;
		area->header_life = area->header.life;
		from->header = false;
		taken = 1;
	}
	taken += blocks_take(&from->dirt, &area->writing.dirt, room - taken);
	taken += blocks_take(&from->marks, &area->writing.marks, room - taken);
	area->urgent = !blocks_are_empty(&area->changed) || !blocks_are_empty(&area->missed);
	area->round_version = area->urgent ? area->durable : area->version;
	area->round_reaches = blocks_are_empty(&area->changed) ? area->version : area->reached;
	if (taken == 0) {
		area->durable = area->reached = area->version;
		return true;
	}
	round.extents = effect_memory(&host->effects, taken * sizeof(*round.extents));
	round.data = effect_memory(&host->effects, (size_t)taken * BLOCK_BYTES);
	if (area->writing.header)
		area_header_encode(&area->header, node, round_block(&round, superblock_header_offset(node)));
	round_dirt(&round, area, label, node);
	round_bitmap(&round, &area->writing.marks, &area->marks, superblock_marks_offset(label, node));
	assert(round.count == taken);

	area->in_round = true;
	area->round_ns = host->now_ns;
	host->area_writes++;
	effect = effect_add(&host->effects, EFFECT_WRITE, token);
	memcpy(area->round_disks, disks, sizeof(area->round_disks));
	memcpy(effect->disks, disks, sizeof(effect->disks));
	effect->io.extents = round.extents;
	effect->io.count = round.count;
	effect->io.data = round.data;
	for (unsigned leg = 0; leg < LEGS && area->wants_headers && read_disk != 0; leg++) {
		if (disks[leg] != read_disk)
			continue;
		effect->io.after = peers_extent(label->slots);
		effect->io.after_disk = area->after_leg = leg;
		host->header_reads++;
	}
	area->wants_headers = false;
	return false;
}

void area_leg_missed(struct area *area, unsigned leg)
{
	area->lagging |= leg_bit(leg);
}

void area_leg_written(struct area *area, unsigned leg)
{
	if (area->round_version > area->durable)
		area->lagging &= ~leg_bit(leg);
	if (!area->writing.header)
		return;
	area->header_stored[leg] = area->header_version;
	area->life_stored[leg] = area->header_life;
}

void area_written(struct area *area, const struct host *host, bool reached, bool durable)
{
	area->in_round = false;
	area->tried_ns = area->round_ns;
	if (reached)
		area->reached = area->round_reaches;
	if (durable) {
		area->durable = area->round_version;
		area->failing_since_ns = 0;
	} else {
		blocks_return(&area->writing, reached ? &area->missed : &area->changed);
		area->urgent = true;
		area->retry_ns = backoff_retry_ns(&area->failing_since_ns, host->now_ns);
	}
	blocks_fini(&area->writing);
}

void area_retry_soon(struct area *area, const struct host *host)
{
	area->failing_since_ns = 0;
	if (area->retry_ns > host->now_ns + BACKOFF_RETRY_NS)
		area->retry_ns = host->now_ns;
}

leg_set_t area_writing_legs(const struct area *area)
{
	return area->in_round ? legs_with_disk(area->round_disks) : 0;
}
