/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/faults/isolation.h"

#include "daemon/core/managed/metadata/disks.h"
#include "daemon/core/managed/metadata/nodes.h"
#include "daemon/core/timers.h"

/* A kept leg that this node lacks is failed too, unless it is the source during a log reconnect (hazard K2). */
static bool can_vote(const struct context *context)
{
	leg_set_t kept = superblock_kept(&context->superblock, &context->superblock.proposal);

	return disks_can_serve(context) &&
	       !(leg_set_has(kept, context->superblock.source) && disks_lack_reconnecting_source(context));
}

/* Other nodes wait for this node's acknowledgement, unlock or stop, and it reaches no leg on which they could go on together. */
static bool blocks_others(const struct isolation *isolation)
{
	const struct context *context = isolation->context;
	const struct leg_change *proposal = &context->superblock.proposal;
	bool unlock_is_pending = copier_is_idle(isolation->copier) &&
				 !range_lock_is_durable(&isolation->copier->lock);
	bool is_awaited = unlock_is_pending || (nodes_waiting_to_lead(context) & nodes_others(context)) != 0;
	/* Open ballots may leave a node that has just activated without a leg to keep. Another stop would change nothing. */
	bool has_done_all = disks_all_work(context) &&
			    slot_header(context->slot)->vote == context->superblock.generation;

	/* An active node that is alone has nobody to stop for, but the commands for an isolated node are its way out, too. */
	if (!nodes_others_are_present(context) && !(proposal->wanted && context_is_active(context)))
		return false;
	return (proposal->wanted ? !has_done_all : is_awaited) && !can_vote(context) &&
	       !participant_objection(context, isolation->ballot).wanted;
}

bool isolation_is_lasting(struct isolation *isolation)
{
	const struct context *context = isolation->context;
	uint64_t now_ns = context->host->now_ns;
	bool blocks = blocks_others(isolation);

	if (blocks && now_ns >= isolation->blocking_until_ns)
		isolation->blocking_since_ns = now_ns;
	if (blocks)
		isolation->blocking_until_ns = NEVER_NS;
	else if (isolation->blocking_until_ns == NEVER_NS)
		isolation->blocking_until_ns = now_ns + REACTION_NS;
	if (!nodes_are_ahead(context) && !blocks) {
		isolation->since_ns = isolation->view_ticket = 0;
		return false;
	}
	if (isolation->since_ns == 0)
		isolation->since_ns = blocks ? isolation->blocking_since_ns : now_ns;
	return context_is_due(context, isolation->since_ns + ISOLATION_NS);
}

bool isolation_was_lasting(const struct isolation *isolation)
{
	return isolation->since_ns != 0 &&
	       isolation->context->host->now_ns >= isolation->since_ns + ISOLATION_NS;
}

bool isolation_must_stop(struct isolation *isolation)
{
	const struct context *context = isolation->context;

	if (!isolation_is_lasting(isolation) || !nodes_others_gain_by_stop(context)) {
		isolation->view_ticket = 0;
		return false;
	}
	if (isolation->view_ticket == 0)
		isolation->view_ticket = nodes_check_view(context);
	return nodes_view_is_checked(context, isolation->view_ticket);
}
