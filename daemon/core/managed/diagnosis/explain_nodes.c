/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/diagnosis/explain_nodes.h"

#include "daemon/core/managed/discovery/recording.h"
#include "daemon/core/managed/discovery/unreadable.h"
#include "daemon/core/managed/legs/rules.h"
#include "daemon/core/managed/legs/source_change.h"
#include "daemon/core/managed/metadata/change.h"
#include "daemon/core/managed/metadata/disks.h"
#include "daemon/core/managed/metadata/liveness.h"
#include "daemon/core/managed/metadata/nodes.h"
#include "daemon/core/managed/metadata/progress.h"
#include "daemon/core/timers.h"

/*
 * Chooses the advice that the status gives when the header of the slot of `node` is unreadable. The advice
 * may be `confirm-dead` even for a node that is in the CPG group. For such a node, that command only declares
 * the unknown writer of the header dead; the running node still counts as alive. It is refused once that node has begun
 * to join the mirror, because the header then counts as its own.
 */
static enum advice advice_for_header(const struct context *context, node_id_t node)
{
	if (node_set_has(nodes_announced(context) & ~nodes_running(context), node))
		return ADVICE_HEADER_OF_STOPPED;
	if (peers_awaits_rewrite(context->peers, node))
		return ADVICE_HEADER_OF_RUNNING;
	if (node_set_has(standing_departed(context), node))
		return ADVICE_HEADER_OF_DEPARTED;
	if (replica_is_member(&context->host->replica, node))
		return ADVICE_HEADER_OF_MEMBER;
	return ADVICE_DEFAULT;
}

bool explain_unreadable_header(const struct mirror *mirror, struct status_mirror *status)
{
	const struct context *context = mirror_context(mirror);
	node_id_t node = unreadable_node(context);

	if (node == NODE_NONE || !context->host->quorate)
		return false;
	return explain(mirror, status,
		       CONDITION(CONDITION_DAMAGED_HEADER, .node = node,
				 .advice = advice_for_header(context, node),
				 .detail = nodes_may_be_copying(context, node) ? "Writes and resync wait"
									       : "Leg changes wait"));
}

/*
 * Reports a second writer of a mirror that is no longer shared. That can happen if the ballot to limit the
 * mirror to one writer was interrupted, and a node activated the mirror before a later ballot completed the
 * change (protocol/WRITER, section 2).
 */
bool explain_second_writer(const struct mirror *mirror, struct status_mirror *status)
{
	const struct context *context = mirror_context(mirror);
	node_id_t node = node_set_first(nodes_other_writers(context));

	return superblock_has_one_writer(&context->superblock) && !status->is_standby && node != NODE_NONE &&
	       explain(mirror, status, CONDITION(CONDITION_SECOND_WRITER, .node = node));
}

static bool leg_change_is_due(const struct mirror *mirror)
{
	const struct context *context = mirror_context(mirror);

	return context->superblock.proposal.wanted || context_superblock_is_old(context) ||
	       !disks_all_work(context) || change_failure_is_pending(context);
}

/*
 * Reports that the mirror waits for a node that is unreachable, or that has written to the disks after it was
 * declared dead. If this node has lost corosync or quorum, the function reports that loss instead, because
 * this node then cannot tell whether the other one has a problem.
 */
bool explain_group(const struct mirror *mirror, struct status_mirror *status)
{
	const struct context *context = mirror_context(mirror);
	const struct host *host = context->host;
	node_id_t node = node_set_first(standing_nodes(context, STANDING_ABSENT));
	const char *what_waits = leg_change_is_due(mirror) ? "writes and a leg change wait" : "resync waits";

	if (liveness_revived(context) != 0 && host->quorate)
		return explain(mirror, status,
			       CONDITION(CONDITION_REVIVED_NODE,
					 .node = node_set_first(liveness_revived(context))));
	if (node == NODE_NONE)
		return false;
	if (!replica_is_member(&host->replica, host->config.node))
		return explain(mirror, status, CONDITION(CONDITION_DISCONNECTED, .detail = what_waits));
	if (!host->quorate)
		return explain(mirror, status, CONDITION(CONDITION_NO_QUORUM, .detail = what_waits));
	if (context->superblock.proposal.wanted)
		return explain(mirror, status,
			       liveness_explain(context,
						CONDITION(CONDITION_UNREACHABLE_VOTER, .node = node)));
	return explain(mirror, status,
		       liveness_explain(context, CONDITION(CONDITION_UNREACHABLE_NODE, .node = node)));
}

/*
 * True while a planned leg change is so recent that the status should not blame a node for a missing vote. A
 * healthy node may need seconds to finish its queued writes before it votes. Naming that node and a remedy
 * would turn the status into a warning.
 */
static bool is_routine(const struct context *context)
{
	const struct leg_change *proposal = &context->superblock.proposal;

	if (proposal->moves_source)
		return context->host->now_ns < source_change_deadline_ns(context);
	return (!leg_change_is_failure(proposal) || (proposal->removes && proposal->others == 0)) &&
	       context->host->now_ns < change_proposal_ns(context) + DISK_SILENT_NS;
}

bool explain_leg_change(const struct mirror *mirror, struct status_mirror *status)
{
	const struct context *context = mirror_context(mirror);
	const struct leg_change *proposal = &context->superblock.proposal;
	node_id_t late;

	/*
	 * Report nothing here if this node cannot use the disk of a leg that the proposed change keeps in
	 * sync. A later check in diagnose_mirror() then reports that disk, which is more helpful than
	 * reporting this node's missing vote.
	 */
	if (!proposal->wanted ||
	    (superblock_kept(&context->superblock, proposal) & ~disks_working(context)) != 0)
		return false;
	if (is_routine(context))
		return explain(mirror, status, CONDITION(CONDITION_LEG_CHANGE));
	late = rules_late_node(context);
	if (late == NODE_NONE && recording_is_awaited(context))
		return explain(mirror, status, CONDITION(CONDITION_UNRECORDED));
	if (late != NODE_NONE && node_set_has(progress_hung_nodes(context, ALL_LEGS), late))
		return explain(mirror, status, CONDITION(CONDITION_HUNG_VOTER, .node = late));
	return explain(mirror, status,
		       CONDITION(late == NODE_NONE ? CONDITION_LEG_CHANGE : CONDITION_LATE_VOTER,
				 .node = late));
}

/*
 * Reports another node that has stopped all its writes to the mirror after a fault. Such a node can hold up a
 * rebuild: the rebuild ends only when the regions that each node had marked are resynced, and that node
 * cannot resync its own.
 */
bool explain_stopped_node(const struct mirror *mirror, struct status_mirror *status)
{
	const struct context *context = mirror_context(mirror);
	node_id_t node = node_set_first(standing_nodes(context, STANDING_HALTED) & nodes_others(context));

	return node != NODE_NONE && explain(mirror, status, CONDITION(CONDITION_STOPPED_NODE, .node = node));
}
