/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What this node knows of each other node, from its slot header, its broadcasts and its standing. */
#ifndef DAEMON_CORE_MANAGED_METADATA_NODES_H
#define DAEMON_CORE_MANAGED_METADATA_NODES_H

#include "daemon/core/managed/metadata/standing.h"

/* --- sets of nodes. This node is included according to its last delivered report --- */

/* All nodes except this one. */
static inline node_set_t nodes_others(const struct context *context)
{
	return ~node_bit(context->node);
}

/* The nodes with a lower ID than this node. */
static inline node_set_t nodes_lower(const struct context *context)
{
	return node_set_up_to(context->node - 1);
}

/* The nodes for which the mirror has a slot. */
static inline node_set_t nodes_with_slot(const struct context *context)
{
	return node_set_up_to(context->superblock.slots);
}

/* The members of the group. */
static inline node_set_t nodes_members(const struct context *context)
{
	return context->host->replica.members;
}

/* The members that use the mirror, or have begun to join it. */
static inline node_set_t nodes_announced(const struct context *context)
{
	return replica_announced(context->reports);
}

/* The members that use the mirror, and so have a report. */
static inline node_set_t nodes_using(const struct context *context)
{
	return context->reports->users;
}

/* The members that request a leg change. change.h explains whose requests count for which purpose. */
static inline node_set_t nodes_requesting(const struct context *context)
{
	return context->reports->leg_requests;
}

/* The nodes among `users` that report this node's epoch. Each of `users` must have a report. */
node_set_t nodes_in_epoch(const struct context *context, node_set_t users);

/*
 * The halted members of nodes_resigned() that have not read the newest epoch. They may never read it, so
 * their reports can keep an outdated change request.
 */
node_set_t nodes_left_behind(const struct context *context);

/*
 * Other nodes that have no report, but whose slot may have regions to resync. Those regions stay unknown
 * until the slot is recovered or its node reports again.
 */
node_set_t nodes_unreported(const struct context *context);

/*
 * Other nodes outside the group that no probe (node/probes.h) has found idle. They may have begun to use the
 * mirror, even if the disks do not show that.
 */
node_set_t nodes_unaccounted(const struct context *context);

/* The members that use the mirror and report this role. */
node_set_t nodes_reporting_role(const struct context *context, enum role role);

/*
 * The nodes whose slot is in use and not marked as a standby's, by the last read of the headers. A node is
 * omitted if its slot was recovered, or if it reports that it has removed its devices for good.
 */
node_set_t nodes_writing_by_header(const struct context *context);

/*
 * The other members that are writers by both their reports and their slot headers. Either source alone could
 * be out of date.
 */
node_set_t nodes_other_writers(const struct context *context);

/*
 * The nodes that may have the mirror's device. A node is judged by its report, or by its slot header if it
 * has no report.
 */
node_set_t nodes_writing(const struct context *context);

/* --- questions --- */

/* The lowest member that can lead a leg change; NODE_NONE if there is none. */
node_id_t nodes_leader(const struct context *context);

/* The highest generation of this epoch that any of `users` reports; 0 if there is none. */
uint64_t nodes_highest_ballot(const struct context *context, node_set_t users);

/* True if this node's superblock is outdated, or a member that can lead reports a later proposal. */
bool nodes_are_ahead(const struct context *context);

/* True if the node's slot was recovered. A recovery by this node counts even before it is on the disks. */
bool nodes_is_recovered(const struct context *context, node_id_t node);

/* Another member has broadcast that it uses the mirror. */
bool nodes_others_are_present(const struct context *context);

/* True if another member uses the mirror and has not halted, so it writes or may write again. */
bool nodes_others_are_running(const struct context *context);

/* True if another running member can lead in the newest epoch, and so reaches a leg that has all data. */
bool nodes_others_can_serve(const struct context *context);

/*
 * True if a halt of this node would let another member continue: one that can serve
 * (nodes_others_can_serve()), or one that waits to lead `activate --degraded`.
 */
bool nodes_others_gain_by_stop(const struct context *context);

/*
 * Confirm that the view of the group is current. Corosync takes seconds to notice a lost member, and delivers
 * nothing meanwhile, so the delivery of a new report of this node is the proof. nodes_check_view() causes
 * such a report, and returns the ticket for nodes_view_is_checked().
 */
uint64_t nodes_check_view(const struct context *context);
bool nodes_view_is_checked(const struct context *context, uint64_t ticket);

/* Another node among `nodes` whose range lock overlaps the window; NODE_NONE if there is none. */
node_id_t nodes_locking_among(const struct context *context, node_set_t nodes, struct window window);

static inline node_id_t nodes_locking(const struct context *context, struct window window)
{
	return nodes_locking_among(context, ALL_NODES, window);
}

/* False if the node cannot be resyncing, so that writes may ignore any range lock in its slot header. */
bool nodes_may_be_copying(const struct context *context, node_id_t node);

/*
 * The marks of `node`: the current ones for this node, and the broadcast ones for any other. Returns NULL if
 * that other node has no report, or has drained so that its marks are ignored.
 */
const struct region_set *nodes_marks(const struct context *context, node_id_t node);

/* A node, this one included, for which nodes_marks() overlaps the window; NODE_NONE if there is none. */
node_id_t nodes_marking(const struct context *context, struct window window);

/*
 * True if a pending resync may cover the window, by the last read of the slot headers. The legs in sync may
 * then differ there even where no running node has a mark. Only a mirror with more than two legs can rule
 * that out.
 */
bool nodes_may_owe_resync(const struct context *context, struct window window);

/*
 * Request the periodic read of the slot headers. An active node omits it during a proposal, because
 * legs/follow.c reads the headers then.
 */
void nodes_poll_headers(const struct context *context);

#endif
