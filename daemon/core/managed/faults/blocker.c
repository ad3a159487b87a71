/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/faults/blocker.h"

#include <syslog.h>

#include "common/invariant.h"
#include "daemon/core/managed/discovery/recording.h"
#include "daemon/core/managed/legs/conversion.h"
#include "daemon/core/managed/legs/rules.h"
#include "daemon/core/managed/metadata/change.h"
#include "daemon/core/managed/metadata/disk_io.h"
#include "daemon/core/managed/metadata/disks.h"
#include "daemon/core/managed/metadata/heartbeat.h"
#include "daemon/core/managed/metadata/liveness.h"
#include "daemon/core/managed/metadata/nodes.h"
#include "daemon/core/managed/metadata/progress.h"
#include "daemon/core/timers.h"

/* --- finding the blocker --- */

/*
 * Returns the node that the leader waits for before it can act, or else the leader itself. The leader needs
 * the checkpoint of every member. A member that runs an unsupported version of the daemon is not blamed.
 */
static node_id_t leader_or_its_blocker(const struct context *context)
{
	node_id_t node = node_set_first(replica_incomplete(&context->host->replica));

	if (node != NODE_NONE)
		return context->host->replica.nodes[node - 1].unsupported ? NODE_NONE : node;
	/*
	 * A mirror that still has the old superblocks (disk format 1) cannot hold its first ballot while a
	 * node outside the group may run an old daemon, which knows no ballots. Such a node is the one to
	 * blame.
	 */
	return conversion_obstacle(context) != NODE_NONE ? conversion_obstacle(context)
							 : nodes_leader(context);
}

/*
 * Returns the node that holds up a requested or proposed leg change, or NODE_NONE. This node blames another
 * only when it has done its own part.
 */
static node_id_t leg_change_blocker(const struct context *context)
{
	const struct leg_change *proposal = &context->superblock.proposal;

	if (!proposal->wanted)
		return change_failure_is_pending(context) && rules_failing_legs(context) != 0
			   ? leader_or_its_blocker(context)
			   : NODE_NONE;
	if (recording_is_awaited(context))
		return NODE_NONE;
	/*
	 * A missing vote holds up only a proposal to fail a leg. The leader aborts any other proposal that
	 * lacks a vote.
	 */
	if (proposal->state != LEG_OUT)
		return leader_or_its_blocker(context);
	if (!rules_has_voted(context, context->node))
		return NODE_NONE;
	return rules_missing_voter(context) != NODE_NONE ? rules_missing_voter(context)
							 : leader_or_its_blocker(context);
}

static uint64_t heartbeat_count(const struct context *context, node_id_t node, unsigned leg)
{
	const struct heartbeats *disk = heartbeat_disk(context, leg);

	return disk == NULL ? 0 : disk->nodes[node - 1].newest.count;
}

/*
 * True if the node has a resync lock in force, and could be fenced for not releasing it. A node outside the
 * CPG group qualifies only if it is known to write heartbeats. Without those, a slow resync on that node
 * could not be told from a stuck one.
 */
static bool lock_blocks(const struct context *context, node_id_t node)
{
	return standing_is(context, node, STANDING_AWAITED) &&
	       peers_header(context->peers, node)->lock.count > 0 &&
	       (heartbeat_count(context, node, context->superblock.source) > 0 ||
		replica_has_reported(&context->host->replica, node));
}

/*
 * True if the leg has not failed, no ballot proposes to change it, and its disk works on this node. Only on
 * such a disk do missing heartbeats show that another node is stuck. On any other disk, the heartbeats may
 * fail to be written, or this node may fail to read them.
 */
static bool stays_and_works(const struct context *context, unsigned leg)
{
	return context->superblock.legs[leg].state != LEG_OUT &&
	       !leg_set_has(leg_change_legs(&context->superblock.proposal), leg) && disks_works(context, leg);
}

static bool heartbeats_have_advanced(const struct blocker *blocker)
{
	const struct context *context = blocker->context;

	for (unsigned leg = 0; leg < LEGS; leg++)
		if (stays_and_works(context, leg) &&
		    heartbeat_count(context, blocker->node, leg) == blocker->heartbeats[leg])
			return false;
	return true;
}

/*
 * Returns how long this node's own I/O may be pending before that I/O, and not another node, could be the
 * reason why writes wait.
 */
static uint64_t own_delay_ns(const struct context *context)
{
	return context->host->config.fence_timeout_ns / 4;
}

/*
 * True if a disk that stays in use hangs for this node. That disk may also hold up the node for which writes
 * wait, which is then not to blame.
 */
static bool own_disk_hangs(const struct context *context)
{
	for (unsigned leg = 0; leg < LEGS; leg++)
		if (stays_and_works(context, leg) && disk_io_is_silent(context, leg, own_delay_ns(context)))
			return true;
	return false;
}

/*
 * True if this node's read of the slot headers has been pending for too long. The node for which writes wait
 * may have voted, or released its lock, in the meantime.
 */
static bool headers_are_outdated(const struct context *context)
{
	uint64_t begun_ns = disk_io_begun_ns(context, FOR_HEADERS, leg_bit(disks_read_leg(context)));

	return begun_ns != NEVER_NS && context->host->now_ns - begun_ns >= own_delay_ns(context);
}

/*
 * True if the node's slot header is readable, or something else shows that the node uses the mirror: its
 * heartbeat, or its broadcast that it uses or is joining the mirror.
 */
static bool is_known_user(const struct context *context, node_id_t node)
{
	return !peers_unreadable(context->peers, node) || node_set_has(nodes_announced(context), node) ||
	       heartbeat_shows_active(context, node);
}

/*
 * True if the slot belongs to an unreachable node whose ID another machine, or a later boot, now has. Fencing
 * that ID would hit the successor instead of the node that holds up the writes.
 */
static bool has_successor(const struct context *context, node_id_t node)
{
	return standing_is(context, node, STANDING_ABSENT) && !peers_unreadable(context->peers, node) &&
	       (node_set_has(nodes_members(context), node) || liveness_is_replaced(context, node));
}

/*
 * True if this node could continue once the node for which it waits is gone. That normally needs the newest
 * superblock, but not if the wait is for a resync lock (`by_lock`). Each ballot makes this node's superblock
 * lag for a moment, which must not restart the timeout for such a lock.
 */
static bool can_go_on(const struct context *context, bool by_lock)
{
	return context_is_active(context) && disks_can_serve(context) &&
	       (by_lock || !nodes_are_ahead(context));
}

/* --- expelling the blocker --- */

static void restart(struct blocker *blocker, node_id_t node)
{
	blocker->node = node;
	blocker->since_ns = blocker->context->host->now_ns;
	blocker->view_ticket = 0;
	blocker->was_loading = false;
	for (unsigned leg = 0; leg < LEGS && node != NODE_NONE; leg++)
		blocker->heartbeats[leg] = heartbeat_count(blocker->context, node, leg);
}

/*
 * Returns the nodes that restart --fence-timeout whenever they complete some of their in-flight writes,
 * because the wait is then making progress (LEG-CHANGES 6.4). That is normally only the node for which this
 * one waits. For a proposed leg change other than a failure, it is every node in the CPG group, because the
 * leader keeps such a proposal open while any node makes progress. For a wait on a resync lock it is no node,
 * because the release of a lock does not wait for writes.
 */
static node_set_t excusing_nodes(const struct blocker *blocker, bool by_lock)
{
	const struct context *context = blocker->context;
	const struct leg_change *proposal = &context->superblock.proposal;

	if (by_lock)
		return 0;
	if (!proposal->wanted)
		return node_bit(blocker->node);
	return proposal->state == LEG_OUT ? node_bit(blocker->node) : nodes_members(context);
}

/*
 * Returns when this node requests the fencing (expulsion) of the node that holds up its writes. The waiting
 * nodes act in turn, by ID, so that each one's check of the quorum sees the membership that the previous
 * expulsion has left.
 */
static uint64_t due_ns(const struct blocker *blocker)
{
	const struct context *context = blocker->context;
	unsigned rank = node_set_count(nodes_using(context) & nodes_lower(context) &
				       ~node_bit(blocker->node));
	uint64_t at_ns = blocker->since_ns + context->host->config.fence_timeout_ns + rank * REACTION_NS;

	/*
	 * Allow more time if the blamed node was still loading its slot from the disks. It cannot report
	 * progress until that is done, and on a slow disk the loading takes as long as a ballot.
	 */
	if (blocker->was_loading)
		at_ns += BALLOT_HEARTBEATS * progress_pace_ns(context);
	return at_ns > context->host->expel_ns ? at_ns : context->host->expel_ns;
}

static void expel(struct blocker *blocker, const char *what)
{
	const struct context *context = blocker->context;
	struct host *host = context->host;

	INVARIANT(host->now_ns - blocker->since_ns >= host->config.fence_timeout_ns &&
		  host->now_ns >= host->expel_ns);
	INVARIANT(blocker->view_ticket != 0 &&
		  context_report(context, context->node)->record.stamp >= blocker->view_ticket);
	log_mirror(context, LOG_ERR, "writes have waited for node %u for %llu s, because it %s",
		   blocker->node, (unsigned long long)((host->now_ns - blocker->since_ns) / CORE_NS_PER_S),
		   what);
	effect_add(&host->effects, EFFECT_EXPEL, 0)->fence.node = blocker->node;
	host->expel_ns = host->now_ns + FENCED_NS;
	restart(blocker, blocker->node);
}

static const char *lock_text(const struct context *context, node_id_t node)
{
	return peers_unreadable(context->peers, node) ? "does not rewrite its slot header"
						      : "does not finish resyncing a window";
}

/*
 * True if --fence-timeout keeps running against a node that does not release its resync lock, although a
 * ballot has now proposed a leg change. That applies to a proposal that fails no leg in use. Such a proposal
 * can time out and be repeated, and must not restart --fence-timeout each time.
 */
static bool outlasts_proposal(const struct blocker *blocker, node_id_t locked_by)
{
	const struct leg_change *proposal = &blocker->context->superblock.proposal;

	return proposal->wanted && blocker->node == locked_by && !heartbeats_have_advanced(blocker) &&
	       (leg_change_failing(proposal) & superblock_members(&blocker->context->superblock)) == 0;
}

void blocker_advance(struct blocker *blocker, node_id_t locked_by)
{
	const struct context *context = blocker->context;
	node_id_t node = leg_change_blocker(context);
	bool by_lock = lock_blocks(context, locked_by) &&
		       (node == NODE_NONE || outlasts_proposal(blocker, locked_by));

	if (by_lock)
		node = locked_by;
	if (node == NODE_NONE || node == context->node || !is_known_user(context, node) ||
	    has_successor(context, node) || context->host->config.fence_timeout_ns == NEVER_NS ||
	    !context->host->quorate || !can_go_on(context, by_lock) || own_disk_hangs(context)) {
		blocker->node = NODE_NONE;
		return;
	}
	if (node != blocker->node || (by_lock && heartbeats_have_advanced(blocker)))
		restart(blocker, node);
	if (progress_since_ns(context, excusing_nodes(blocker, by_lock), 0) > blocker->since_ns)
		restart(blocker, node);
	blocker->was_loading |= node_set_has(nodes_members(context) & ~nodes_using(context), node);
	if (!context_is_due(context, due_ns(blocker)) || headers_are_outdated(context))
		return;
	if (nodes_are_ahead(context))
		return;
	if (blocker->view_ticket == 0)
		blocker->view_ticket = nodes_check_view(context);
	if (nodes_view_is_checked(context, blocker->view_ticket))
		expel(blocker, by_lock ? lock_text(context, node) : "holds up a leg change");
}

/* --- invariants --- */

/*
 * Check that this node blames another for waiting writes only while it could itself continue without that
 * node (LEG-CHANGES 6.3).
 */
void blocker_check_waits(const struct blocker *blocker)
{
	const struct context *context = blocker->context;

	if (blocker->node == NODE_NONE || !context_is_in_use(context))
		return;
	INVARIANT(blocker->node != context->node && context->host->config.fence_timeout_ns != NEVER_NS);
	INVARIANT(context_is_active(context) && context->host->quorate);
	INVARIANT(disks_serving(context) != 0);
	INVARIANT(!nodes_are_ahead(context) || peers_header(context->peers, blocker->node)->lock.count > 0);
	INVARIANT(context->superblock.proposal.wanted || nodes_requesting(context) != 0 ||
		  peers_header(context->peers, blocker->node)->lock.count > 0);
}
