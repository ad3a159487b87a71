/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/dm/discards.h"

#include <syslog.h>

#include "daemon/core/managed/metadata/cleared.h"
#include "daemon/core/managed/metadata/disks.h"

void discards_take_counter(struct discards *discards, uint32_t counter)
{
	discards->has_counter = true;
	if (counter == 0 || counter == discards->counter)
		return;
	discards->counter = counter;
	discards->are_new = true;
}

static void add_all(const struct context *context)
{
	struct region_set all = REGION_SET_EMPTY;

	region_set_add_range(&all, 0, context_regions(context));
	cleared_add(context, &all);
	/* A leg that has just joined was not yet in the table that took the discard. */
	if (!context_legs_are_in_sync(context))
		cleared_invalidate(context, superblock_rebuilding(&context->superblock));
	region_set_fini(&all);
}

/*
 * The first counter includes the discards that the previous daemon has seen. If a leg is not in sync then, the
 * tables have refused discards since that daemon's time.
 */
void discards_advance(struct discards *discards, const struct context *context)
{
	bool are_new = discards->are_new;

	if (!discards->has_counter || !context_is_in_use(context))
		return;
	if (!discards->were_judged && !context_legs_are_in_sync(context))
		are_new = false;
	discards->were_judged = true;
	discards->are_new = false;
	if (!are_new)
		return;
	if (superblock_failed(&context->superblock) == 0 && disks_all_work(context)) {
		add_all(context);
		return;
	}
	if (region_set_count(slot_resync_bits(context->slot)) < context_regions(context))
		log_mirror(context, LOG_NOTICE, "a leg may have missed a discard, so it needs a full resync");
	slot_resync_all(context->slot, context_regions(context));
}
