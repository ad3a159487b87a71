/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/mirror/legs/isolation.h"

#include <stdlib.h>

#include "common/memory.h"
#include "daemon/core/mirror/metadata/disks.h"
#include "daemon/core/mirror/metadata/nodes.h"

#define LASTING_NS (5 * CORE_NS_PER_S)

struct isolation {
	const struct context *context;
	const struct copier *copier;
	uint64_t since_ns; /* 0: not isolated */
};

struct isolation *isolation_new(const struct context *context, const struct copier *copier)
{
	struct isolation *isolation = memory_new(sizeof(*isolation));

	*isolation = (struct isolation){.context = context, .copier = copier};
	return isolation;
}

void isolation_free(struct isolation *isolation)
{
	free(isolation);
}

/* Other nodes wait for this node's acknowledgement or unlock, on a leg that it cannot write to. */
static bool blocks_others(const struct isolation *isolation)
{
	const struct context *context = isolation->context;
	const struct leg_change *proposal = &context->label.note;
	bool unlock_is_pending = copier_is_idle(isolation->copier) &&
				 !range_lock_is_durable(copier_parts(isolation->copier)->lock);

	return !disks_works(context, proposal->wanted ? 1 - proposal->leg : context->label.source) &&
	       (proposal->wanted || unlock_is_pending) && nodes_others_are_present(context);
}

bool isolation_is_lasting(struct isolation *isolation)
{
	const struct context *context = isolation->context;

	if (!context_label_is_old(context) && !blocks_others(isolation)) {
		isolation->since_ns = 0;
		return false;
	}
	if (isolation->since_ns == 0)
		isolation->since_ns = context->host->now_ns;
	return context_is_due(context, isolation->since_ns + LASTING_NS);
}
