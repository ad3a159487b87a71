/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/legs/grow.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "common/invariant.h"
#include "daemon/core/managed/discovery/search.h"
#include "daemon/core/managed/metadata/disks.h"
#include "daemon/core/managed/metadata/nodes.h"

enum grow_state { GROW_IDLE, GROW_RESCANNING, GROW_CHECKING, GROW_REQUESTED, GROW_RELOADING };

/*
 * The states of `mirrorlogctl grow` on one node. The leader enters GROW_REQUESTED from any state when another
 * node requests a larger size.
 */
static const struct machine_state STATES[] = {
    [GROW_IDLE] = {"idle", TO(GROW_RESCANNING) | TO(GROW_REQUESTED)},
    [GROW_RESCANNING] = {"rescanning", TO(GROW_IDLE) | TO(GROW_CHECKING) | TO(GROW_REQUESTED)},
    [GROW_CHECKING] = {"checking", TO(GROW_IDLE) | TO(GROW_REQUESTED)},
    [GROW_REQUESTED] = {"requested", TO(GROW_IDLE) | TO(GROW_RELOADING)},
    [GROW_RELOADING] = {"reloading", TO(GROW_IDLE) | TO(GROW_REQUESTED)},
};

void grow_init(struct grow *grow, const struct context *context, const struct devices *devices,
	       struct copier *copier, struct visibility *visibility)
{
	*grow = (struct grow){.context = context,
			      .devices = devices,
			      .copier = copier,
			      .visibility = visibility,
			      .state.states = STATES};
}

static void move(struct grow *grow, enum grow_state next)
{
	context_move(grow->context, &grow->state, "grow", next);
	copier_inhibit(grow->copier, next != GROW_IDLE);
	if (next != GROW_CHECKING)
		visibility_end_size(grow->visibility);
}

static void end(struct grow *grow, int error, const char *text)
{
	effect_answer(&grow->context->host->effects, &grow->command, error, text);
	grow->regions = grow->slot_version = 0;
	move(grow, GROW_IDLE);
}

static const char NOT_IN_SYNC[] = "a mirror can grow only while all legs are good and no region needs resync";

static bool is_in_sync(const struct context *context)
{
	return context_is_active(context) && leg_change_legs(&context->superblock.proposal) == 0 &&
	       context_legs_are_in_sync(context) && region_set_is_empty(slot_resync_bits(context->slot));
}

const char *grow_start(struct grow *grow, const struct control_request *command, uint64_t token)
{
	const struct context *context = grow->context;
	uint64_t size_bytes = command->size_bytes;

	if (grow->command != 0)
		return "the mirror is growing already";
	if (!is_in_sync(context))
		return NOT_IN_SYNC;
	if (size_bytes != 0 && size_bytes <= context->superblock.size_bytes)
		return "--size must be larger than the mirror, which cannot shrink";
	if (size_bytes % context->superblock.region_bytes != 0)
		return "--size must be a multiple of the region size, which `mirrorlogctl examine` shows";
	INVARIANT(grow->command == 0 && context_is_active(context) &&
		  leg_change_legs(&context->superblock.proposal) == 0);
	grow->command = token;
	grow->is_forced = command->force;
	grow->warning[0] = '\0';
	grow->wanted_bytes = size_bytes;
	search_rescan(context);
	if (grow->state.now == GROW_IDLE)
		move(grow, GROW_RESCANNING);
	return NULL;
}

void grow_cancel(struct grow *grow, const char *why)
{
	if (grow->state.now >= GROW_REQUESTED)
		effect_answer_result(&grow->context->host->effects, &grow->command, -ECANCELED, why,
				     RESULT(RESULT_UNDECIDED));
	end(grow, -ECANCELED, why);
}

static uint64_t smallest_disk_bytes(const struct context *context)
{
	uint64_t bytes = UINT64_MAX;

	for (unsigned leg = 0; leg < LEGS; leg++)
		if (leg_set_has(context->superblock.listed, leg) &&
		    disks_get(context, leg)->traits.size_bytes < bytes)
			bytes = disks_get(context, leg)->traits.size_bytes;
	return bytes;
}

static bool has_misfit(const struct context *context)
{
	for (unsigned leg = 0; leg < LEGS; leg++)
		if (leg_set_has(context->superblock.listed, leg) &&
		    disks_get(context, leg)->fit.misfit != MISFIT_NONE)
			return true;
	return false;
}

/*
 * Compute the new size from the command and the smallest disk, and have the nodes check it or refuse the
 * command. The size is rounded down to whole regions, because only the number of regions is broadcast. Returns
 * false while the nodes check something else.
 */
static bool measure(struct grow *grow)
{
	const struct context *context = grow->context;
	uint64_t disk_bytes = smallest_disk_bytes(context);
	struct superblock next = context->superblock;
	uint64_t needed_bytes = next.data_offset_bytes + (grow->wanted_bytes == 0
							      ? fit_default_bytes(&next, disk_bytes)
							      : grow->wanted_bytes);
	int error = superblock_resize(&next, needed_bytes);
	uint64_t regions = next.size_bytes / next.region_bytes;

	if (has_misfit(context)) {
		end(grow, -EINVAL, "a disk no longer fits the mirror. Next: mirrorlogctl status");
	} else if (needed_bytes > disk_bytes) {
		end(grow, -ENOSPC, "the disks are too small for that size, as far as this node sees");
	} else if (error == -EFBIG) {
		end(grow, error,
		    "the bitmaps on the disks are too small for a mirror of that size: create a new mirror");
	} else if (error != 0 || regions * next.region_bytes <= context->superblock.size_bytes) {
		end(grow, -ENOSPC, FIT_NOT_ENLARGED);
	} else if (visibility_ask_size(grow->visibility, regions)) {
		move(grow, GROW_CHECKING);
	} else {
		return false;
	}
	return true;
}

static void warn(struct grow *grow, const char *text)
{
	size_t length = strlen(grow->warning);

	if (*text != '\0')
		(void)snprintf(grow->warning + length, sizeof(grow->warning) - length, "%s%s",
			       length == 0 ? "warning: " : "; ", text);
}

/* A node that does not see the new size keeps its device at the old one, so it could not take over. */
static void conclude_check(struct grow *grow)
{
	const struct context *context = grow->context;
	const struct size_verdict verdict = visibility_judge_size(grow->visibility);
	struct superblock next = context->superblock;

	if (*verdict.obstacle != '\0' && !grow->is_forced) {
		end(grow, -ENOSPC,
		    effect_text(
			&context->host->effects,
			"%s keeps its size, because without --force all nodes must be able to follow: %s",
			context->name, verdict.obstacle));
		return;
	}
	grow->regions = visibility_asked_regions(grow->visibility);
	next.size_bytes = grow->regions * next.region_bytes;
	warn(grow, fit_tail_is_clear(&next, smallest_disk_bytes(context)) ? "" : FIT_TAIL_WARNING);
	warn(grow, verdict.unchecked);
	if (*verdict.obstacle != '\0')
		warn(grow, effect_text(&context->host->effects, "do not use the new space yet: %s",
				       verdict.obstacle));
	move(grow, GROW_REQUESTED);
}

bool grow_advance(struct grow *grow)
{
	const struct superblock *superblock = &grow->context->superblock;

	if (grow->state.now == GROW_RESCANNING && !search_rescan_is_pending(grow->context))
		return measure(grow);
	if (grow->state.now == GROW_CHECKING && !is_in_sync(grow->context)) {
		end(grow, -EBUSY, NOT_IN_SYNC);
		return true;
	}
	if (grow->state.now == GROW_CHECKING && visibility_is_known(grow->visibility)) {
		conclude_check(grow);
		return true;
	}
	if (grow->state.now == GROW_REQUESTED &&
	    superblock->size_bytes >= grow->regions * superblock->region_bytes)
		move(grow, GROW_RELOADING);
	/*
	 * Answer only once this node's tables have the new size, so that the administrator can use the space
	 * as soon as the command returns.
	 */
	if (grow->state.now != GROW_RELOADING || !devices_are_current(grow->devices))
		return false;
	end(grow, 0, effect_text(&grow->context->host->effects, "%s", grow->warning));
	return true;
}

uint64_t grow_regions(const struct grow *grow)
{
	uint64_t regions = context_regions(grow->context);

	return grow->regions > regions ? grow->regions : regions;
}

/*
 * The leader adds the new regions to its own resync bitmap, because any other node could die before it has
 * stored them.
 */
bool grow_schedule(struct grow *grow, uint64_t regions)
{
	const struct context *context = grow->context;

	if (regions <= context_regions(context))
		return true;
	if (grow->slot_version == 0 || grow->regions < regions) {
		slot_add_growth(context->slot, context->superblock.size_bytes,
				context->superblock.region_bytes, regions);
		grow->regions = regions;
		grow->slot_version = slot_hurry(context->slot);
		move(grow, GROW_REQUESTED);
	}
	/*
	 * The resync bits of the added regions must normally be durable on all legs that have not failed.
	 * While a leg change is proposed, one leg in sync suffices: a ballot that fails a leg may have to
	 * complete this grow, and cannot wait for that leg.
	 */
	return slot_is_durable(context->slot, grow->slot_version) ||
	       (context->superblock.proposal.wanted &&
		slot_is_on_a_leg_in_sync(context->slot, grow->slot_version));
}

bool grow_prepare_superblock(const struct context *context, struct superblock *next)
{
	NODE_FOREACH (node, nodes_using(context)) {
		const struct report *report = context_report(context, node);

		if (report->record.generation != context->superblock.generation ||
		    report->record.regions <= context_regions(context))
			continue;
		next->size_bytes = report->record.regions * context->superblock.region_bytes;
		return true;
	}
	return false;
}

void grow_check_invariants(const struct grow *grow)
{
	INVARIANT(IMPLIES(grow->state.now == GROW_IDLE, grow->command == 0 && grow->slot_version == 0));
	INVARIANT(IMPLIES(grow->state.now == GROW_RESCANNING, grow->command != 0));
	INVARIANT((grow->state.now == GROW_CHECKING) == (visibility_asked_regions(grow->visibility) != 0));
	INVARIANT((grow->regions != 0) == (grow->state.now >= GROW_REQUESTED));
	INVARIANT(IMPLIES(grow->state.now == GROW_RELOADING,
			  context_regions(grow->context) >= grow->regions));
}
