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
	/*
	 * The legs that are being read or written to find each block's best copy; 0 once the result has been
	 * dropped with merger_drop_findings().
	 */
	leg_set_t legs;
	struct merge_result result;
};

/*
 * Plan how to read the window from all legs in sync and choose each block's best copy. Store the plan and the
 * disks in `effect`, an EFFECT_COPY.
 */
void merger_begin(struct merger *merger, const struct job *job, struct window window, struct effect *effect);

/*
 * Handle the end of a merge, which has read all legs in sync to choose each block's best copy. Stores and
 * logs the result. If a whole disk had an error, fails that disk and returns false.
 */
bool merger_ended(struct merger *merger, const struct merge_result *result);

/*
 * Add the unreadable or wrong blocks that the last read of all legs has found to this node's list
 * (known_flaws.h). Call it only when the repairs from that read were flushed, and the slot headers were read
 * after that. The headers show whether a pending resync may explain a difference.
 */
void merger_keep_findings(struct merger *merger, struct window window);
void merger_drop_findings(struct merger *merger);

#endif
