/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/legs/conversion.h"

#include "daemon/core/managed/metadata/nodes.h"
#include "daemon/core/managed/metadata/own_blocks.h"
#include "daemon/core/managed/metadata/superblock.h"

static bool has_ballots(const struct context *context, node_id_t node)
{
	if (!replica_is_member(&context->host->replica, node) && node <= context->superblock.slots)
		return !peers_header(context->peers, node)->is_older &&
		       !peers_unreadable(context->peers, node);
	return replica_supports(&context->host->replica, node, FEATURE_BALLOTS);
}

bool conversion_yields_lead(const struct context *context)
{
	node_set_t leaders = nodes_able_to_lead(context) | nodes_waiting_to_lead(context);

	return !context_is_converted(context) &&
	       (leaders & nodes_others(context) &
		~replica_supporting(&context->host->replica, FEATURE_BALLOTS)) != 0;
}

node_id_t conversion_obstacle(const struct context *context)
{
	node_set_t acting = nodes_using(context) & ~nodes_resigned(context);

	if (context_is_converted(context))
		return NODE_NONE;
	NODE_FOREACH (node, acting | standing_nodes(context, STANDING_AWAITED | STANDING_FROZEN))
		if (!has_ballots(context, node))
			return node;
	return NODE_NONE;
}

/* A node that has used the mirror under an older daemon may be rebooting, and still have that release. */
bool conversion_is_due(const struct context *context)
{
	if (context_is_converted(context))
		return false;
	for (node_id_t node = 1; node <= context->superblock.slots; node++)
		if (peers_header(context->peers, node)->is_older)
			return false;
	return replica_all_support(&context->host->replica, (struct features){.compatible = FEATURE_BALLOTS});
}

bool conversion_is_writing(const struct context *context)
{
	for (unsigned leg = 0; leg < LEGS && !context_is_converted(context); leg++)
		if (own_blocks_is_writing(context, leg) || !superblock_is_read_back(context, leg))
			return true;
	return false;
}

uint64_t conversion_withdraw_vote(const struct context *context)
{
	if (context_is_converted(context) || !context->superblock.proposal.wanted)
		return 0;
	return slot_vote(context->slot, 0);
}
