/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/resync/merger.h"

#include <syslog.h>

#include "common/invariant.h"
#include "daemon/core/managed/metadata/disks.h"
#include "daemon/core/managed/metadata/nodes.h"
#include "protocol/disk/ranking.h"

/*
 * True if the leg must not be failed when it is slow to report read errors, because it may have the only good
 * copy of a block. During a rebuild that holds for every leg, since it is not known yet which of them will be
 * needed.
 */
static bool is_needed(const struct superblock *superblock, unsigned leg)
{
	return superblock_rebuilding(superblock) != 0 || ranking_are_needed(superblock, leg_bit(leg));
}

void merger_begin(struct merger *merger, const struct job *job, struct window window, struct effect *effect)
{
	const struct context *context = merger->context;
	const struct superblock *superblock = &context->superblock;
	struct merge_plan *plan = effect_memory(&context->host->effects, sizeof(*plan));
	leg_set_t rest = superblock_in_sync(superblock) & ~disks_suspects(context);

	*plan = (struct merge_plan){.inputs = rest, .known = *known_flaws_get(merger->flaws)};
	for (unsigned i = 0; rest != 0; i++) {
		unsigned leg = i == 0 ? superblock->source : ranking_best(superblock, rest, RANKING_ANY_SITE);

		plan->order[i] = (uint8_t)leg;
		plan->needed |= is_needed(superblock, leg) ? leg_bit(leg) : 0;
		rest &= ~leg_bit(leg);
	}
	if (job->plan != NULL)
		job->plan(job, window, plan);
	INVARIANT(merger->legs == 0);
	INVARIANT(leg_set_has(plan->inputs, superblock->source) &&
		  (plan->inputs & ~superblock_in_sync(superblock)) == 0);
	INVARIANT((plan->targets & ~superblock_members(superblock)) == 0);
	merger->legs = plan->inputs | plan->targets;
	for (unsigned leg = 0; leg < LEGS; leg++)
		effect->disks[leg] = leg_set_has(merger->legs, leg) ? disks_get(context, leg)->handle : 0;
	effect->copy.kind = COPY_MERGE;
	effect->copy.plan = plan;
}

bool merger_ended(struct merger *merger, const struct merge_result *result)
{
	const struct context *context = merger->context;
	leg_set_t worn = flaws_legs_with(&result->flaws, FLAW_UNREADABLE, ALL_BYTES) &
			 ~flaws_legs_with(known_flaws_get(merger->flaws), FLAW_UNREADABLE, ALL_BYTES);

	merger->result = *result;
	for (unsigned leg = 0; leg < LEGS; leg++) {
		const char *path = disks_get(context, leg)->path;

		if (result->errors[leg] != 0) {
			disks_fail(context, leg,
				   leg_set_has(result->written, leg) ? "a write failed during resync"
								     : "its data could not be read");
			return false;
		}
		if (result->repaired_bytes[leg] > 0)
			log_mirror(
			    context, LOG_WARNING,
			    "%s could not read %llu bytes. They were rewritten from another leg. Next: "
			    "smartctl -a, to check whether the disk is wearing out",
			    path, (unsigned long long)result->repaired_bytes[leg]);
		if (leg_set_has(worn, leg))
			log_mirror(context, LOG_ERR,
				   "%s has a bad block that could not be repaired. The disk stays in use for "
				   "its other blocks. Next: mirrorlogctl status",
				   path);
	}
	return true;
}

/*
 * Record nothing if a leg differs from the majority in regions that may still await a resync. An interrupted
 * write may have reached only that leg, so its data may be newer rather than wrong.
 */
void merger_keep_findings(struct merger *merger, struct window window)
{
	if (merger->legs == 0 ||
	    (merger->result.outvoted != 0 && nodes_may_owe_resync(merger->context, window)))
		return;
	known_flaws_update(merger->flaws, merger->legs, window, &merger->result.flaws);
}

void merger_drop_findings(struct merger *merger)
{
	merger->legs = 0;
}
