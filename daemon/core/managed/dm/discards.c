/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/dm/discards.h"

#include <syslog.h>

#include "daemon/core/managed/metadata/cleared.h"
#include "daemon/core/managed/metadata/disks.h"
#include "daemon/core/timers.h"

void discards_take_counter(struct discards *discards, uint32_t counter)
{
	discards->has_counter = true;
	if (counter == 0 || counter == discards->counter)
		return;
	discards->counter = counter;
	discards->are_new = true;
}

static void resync_all(const struct context *context, leg_set_t legs)
{
	struct region_set all = REGION_SET_EMPTY;

	if (region_set_count(slot_resync_bits(context->slot)) < context_regions(context))
		log_mirror(context, LOG_NOTICE, "a leg may have missed a discard, so it needs a full resync");
	region_set_add_range(&all, 0, context_regions(context));
	cleared_add(context, &all);
	cleared_invalidate(context, legs);
	region_set_fini(&all);
}

/*
 * A leg that has had an error may have missed any recent discard. One that a command takes out or brings in
 * can have missed only a discard that is counted after that change.
 *
 * The first counter includes the discards that the previous daemon has seen. If a leg is not in sync then, the
 * tables have refused discards since that daemon's time.
 */
void discards_advance(struct discards *discards, const struct context *context)
{
	const struct superblock *superblock = &context->superblock;
	bool are_new = discards->are_new && (discards->were_judged || context_legs_are_in_sync(context));
	leg_set_t legs;

	if (!discards->has_counter || !context_is_in_use(context))
		return;
	discards->were_judged = true;
	discards->are_new = false;
	if (are_new)
		discards->recent_until_ns = context->host->now_ns + 2 * ERROR_KNOWN_NS;
	if (context->host->now_ns >= discards->recent_until_ns)
		return;
	legs = (superblock_members(superblock) & ~disks_working(context)) |
	       superblock->upkeep.failed_by_error;
	if (are_new)
		legs |= superblock->listed & ~superblock_in_sync(superblock);
	if (legs == 0)
		return;
	discards->recent_until_ns = 0;
	resync_all(context, legs);
}
