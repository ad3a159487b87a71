/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Plans the merge of a window for a job, and handles the results that all jobs treat alike: disk errors, and
 * blocks that are unreadable or wrong on one leg. A merge reads all legs in sync, and chooses the best copy
 * of each block (protocol/disk/merge.h).
 */
#ifndef DAEMON_CORE_MANAGED_RESYNC_MERGER_H
#define DAEMON_CORE_MANAGED_RESYNC_MERGER_H

#include "daemon/core/managed/resync/job.h"
#include "daemon/core/managed/resync/known_flaws.h"

struct merger {
	const struct context *context;
	struct known_flaws *flaws;
	leg_set_t legs; /* the legs that the current merge reads or writes; 0 after merger_drop_findings() */
	struct merge_result result;
};

/*
 * Plan how to read the window from all legs in sync and choose each block's best copy. Store the plan and the
 * disks in `effect`, an EFFECT_COPY.
 */
void merger_begin(struct merger *merger, const struct job *job, struct window window, struct effect *effect);

/* Store and log the result of the merge. If a whole disk had an error, fail that disk and return false. */
bool merger_ended(struct merger *merger, const struct merge_result *result);

/*
 * Add the unreadable or wrong blocks that the merge has found to this node's list (known_flaws.h). Call it
 * only when the merge's writes were flushed, and the slot headers were read after that.
 */
void merger_keep_findings(struct merger *merger, struct window window);
void merger_drop_findings(struct merger *merger);

#endif
