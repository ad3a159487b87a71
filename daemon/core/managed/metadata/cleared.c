/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/metadata/cleared.h"

#include "common/invariant.h"
#include "daemon/core/timers.h"

void cleared_fini(struct cleared *cleared)
{
	aging_set_fini(&cleared->regions);
	region_set_fini(&cleared->noted);
}

/*
 * True if regions whose bits were recently cleared may be forgotten as they age. They are kept, for a resync
 * after a disk error, until this daemon has replaced the tables of its predecessor, because such a table can
 * still report a failed flush.
 */
static bool may_age(const struct context *context)
{
	return context_devices_are_known(context);
}

void cleared_add(const struct context *context, const struct region_set *regions)
{
	struct aging_set *set = &context->cleared->regions;

	if (may_age(context)) {
		aging_set_expire(set, context->host->now_ns, ERROR_KNOWN_NS);
		aging_set_rotate(set, context->host->now_ns, ERROR_KNOWN_NS);
	}
	region_set_union_with(&set->current, regions);
}

void cleared_write_note(const struct context *context, struct bytes_writer *writer)
{
	const struct aging_set *set = &context->cleared->regions;
	struct aging_set recent = {.begun_ns = set->begun_ns};

	region_set_copy(&recent.current, &set->current);
	region_set_copy(&recent.previous, &set->previous);
	aging_set_expire(&recent, context->host->now_ns, ERROR_KNOWN_NS);
	region_set_union_with(&recent.current, &recent.previous);
	bytes_write_u64(writer, slot_header(context->slot)->life);
	region_set_serialize(&recent.current, writer);
	aging_set_fini(&recent);
}

void cleared_read_note(const struct context *context, struct handover_note note)
{
	struct cleared *cleared = context->cleared;
	struct bytes_reader reader;
	uint64_t incarnation;

	if (note.size == 0)
		return;
	bytes_reader_init(&reader, note.bytes, note.size);
	incarnation = bytes_read_u64(&reader);
	if (region_set_deserialize(&cleared->noted, &reader, UINT32_MAX) == 0 &&
	    bytes_reader_left(&reader) == 0)
		cleared->noted_incarnation = incarnation;
}

/*
 * A cleared region is remembered for ERROR_KNOWN_NS, in case a disk reports a lost write late. For the
 * regions from the previous daemon, that time starts again, because no daemon could learn of a disk error
 * during the restart.
 */
void cleared_inherit(const struct context *context, uint64_t incarnation)
{
	struct cleared *cleared = context->cleared;
	struct aging_set *set = &cleared->regions;

	region_set_truncate(&cleared->noted, context_regions(context));
	if (incarnation != 0 && incarnation == cleared->noted_incarnation)
		region_set_union_with(&set->previous, &cleared->noted);
	else
		region_set_add_range(&set->previous, 0, context_regions(context));
	region_set_clear(&cleared->noted);
	cleared->noted_incarnation = 0;
	set->begun_ns = context->host->now_ns;
}

void cleared_invalidate(const struct context *context, leg_set_t legs)
{
	const struct superblock *superblock = &context->superblock;
	struct aging_set *set = &context->cleared->regions;
	bool may_be_in_sync = (legs & ~superblock_rebuilding(superblock)) != 0 ||
			      !context_participates(context) ||
			      (superblock->proposal.wanted && superblock->proposal.state == LEG_GOOD);
	void (*add)(struct slot *slot,
		    const struct region_set *regions) = may_be_in_sync || !context_is_redundant(context)
							    ? slot_add_resync
							    : slot_add_rebuild;

	if (may_age(context))
		aging_set_expire(set, context->host->now_ns, ERROR_KNOWN_NS);
	slot_add_resync(context->slot, slot_marks(context->slot));
	add(context->slot, &set->current);
	add(context->slot, &set->previous);
	INVARIANT(region_set_is_subset(slot_marks(context->slot), slot_resync_bits(context->slot)));
	INVARIANT(region_set_is_subset(&set->current, slot_resync_bits(context->slot)));
	INVARIANT(region_set_is_subset(&set->previous, slot_resync_bits(context->slot)));
}

void cleared_check_added(const struct context *context, const struct region_set *regions)
{
	INVARIANT(region_set_is_subset(regions, &context->cleared->regions.current));
}
