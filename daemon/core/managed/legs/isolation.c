/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/legs/isolation.h"

#include <syslog.h>

#include "daemon/core/managed/metadata/disks.h"
#include "daemon/core/managed/metadata/nodes.h"
#include "daemon/core/managed/metadata/superblock.h"

#define LASTING_NS (5 * CORE_NS_PER_S)

/* Other nodes wait for this node's acknowledgement or unlock, on a leg that it cannot write to. */
static bool blocks_others(const struct isolation *isolation)
{
	const struct context *context = isolation->context;
	const struct leg_change *proposal = &context->superblock.proposal;
	bool unlock_is_pending = copier_is_idle(isolation->copier) &&
				 !range_lock_is_durable(&isolation->copier->lock);

	return !disks_works(context, proposal->wanted ? 1 - proposal->leg : context->superblock.source) &&
	       (proposal->wanted || unlock_is_pending) && nodes_others_are_present(context);
}

/* Others can read a superblock before its writer is done with a disk that hangs. Each new leader would then stop in turn. */
static bool misses_superblock(const struct context *context)
{
	return context_superblock_is_old(context) && !superblock_newest_is_half_written(context);
}

bool isolation_is_lasting(struct isolation *isolation)
{
	const struct context *context = isolation->context;

	if (!misses_superblock(context) && !blocks_others(isolation)) {
		isolation->since_ns = isolation->view_ticket = 0;
		return false;
	}
	if (isolation->since_ns == 0)
		isolation->since_ns = context->host->now_ns;
	return context_is_due(context, isolation->since_ns + LASTING_NS);
}

bool isolation_was_lasting(const struct isolation *isolation)
{
	return isolation->since_ns != 0 &&
	       isolation->context->host->now_ns >= isolation->since_ns + LASTING_NS;
}

bool isolation_must_stop(struct isolation *isolation)
{
	const struct context *context = isolation->context;

	if (!isolation_is_lasting(isolation) ||
	    !(nodes_others_can_serve(context) || nodes_stopped_one_would_lead(context))) {
		isolation->view_ticket = 0;
		return false;
	}
	if (isolation->view_ticket == 0)
		isolation->view_ticket = nodes_check_view(context);
	return nodes_view_is_checked(context, isolation->view_ticket);
}

static bool member_uses_newer_superblock(const struct context *context)
{
	for (node_id_t node = 1; node <= AREAS_MAX; node++) {
		const struct said_mirror *said = context_said(context, node);

		if (said != NULL && said->said.generation > context->superblock.generation)
			return true;
	}
	return false;
}

/* This is the same as if the broadcast of that generation had been lost. */
bool isolation_forget_superblock(struct isolation *isolation)
{
	const struct context *context = isolation->context;

	if (!isolation_was_lasting(isolation) || !context_superblock_is_old(context) ||
	    !context->host->quorate || !replica_is_complete(&context->host->replica) ||
	    nodes_unreachable(context, 1) != NODE_NONE || member_uses_newer_superblock(context))
		return false;
	log_mirror(context, LOG_NOTICE,
		   "a leg change was begun on a disk that this node cannot reach, by nodes that are gone. It "
		   "is ignored");
	superblock_supersede_lost(context);
	return true;
}
