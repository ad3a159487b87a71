/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Plans the merge of a window for a job (protocol/disk/merge.h), and draws the conclusions that are the same for all jobs. */
#ifndef DAEMON_CORE_MANAGED_RESYNC_MERGER_H
#define DAEMON_CORE_MANAGED_RESYNC_MERGER_H

#include "daemon/core/managed/resync/job.h"
#include "daemon/core/managed/resync/known_flaws.h"

struct merger {
	const struct context *context;
	struct known_flaws *flaws;
	leg_set_t legs; /* of the merge whose findings are not kept yet */
	struct merge_result result;
};

/* Complete an EFFECT_COPY. */
void merger_begin(struct merger *merger, const struct job *job, struct window window, struct effect *effect);

/* Returns false if it has failed a disk. */
bool merger_ended(struct merger *merger, const struct merge_result *result);

/* Call when its writes were flushed, and the slot headers were read after that. */
void merger_keep_findings(struct merger *merger, struct window window);
void merger_drop_findings(struct merger *merger);

#endif
