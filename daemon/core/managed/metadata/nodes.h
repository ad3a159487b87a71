/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What this node knows of each other node, from its slot header, its broadcasts and its state (standing.h).
 */
#ifndef DAEMON_CORE_MANAGED_METADATA_NODES_H
#define DAEMON_CORE_MANAGED_METADATA_NODES_H

#include "daemon/core/managed/metadata/standing.h"

/* --- sets of nodes. This node is included according to its last delivered broadcast --- */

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

/* The members that use the mirror, and so have broadcast their state for it (context_report()). */
static inline node_set_t nodes_using(const struct context *context)
{
	return context->reports->users;
}

/*
 * The members that request a leg change, including those whose request is outdated. change_nodes_failing() in
 * change.h lists the ways to narrow this set.
 */
static inline node_set_t nodes_requesting(const struct context *context)
{
	return context->reports->leg_requests;
}

/* The nodes among `users` that report this node's epoch. `users` must be a subset of nodes_using(). */
node_set_t nodes_in_epoch(const struct context *context, node_set_t users);

/*
 * The members that have stopped writing until they reactivate the mirror (nodes_resigned()), and have not
 * read the newest epoch. They may never read it, so they can keep broadcasting an outdated request for a leg
 * change.
 */
node_set_t nodes_left_behind(const struct context *context);

/*
 * Other nodes that have broadcast no state for this mirror, but whose slot may have regions to resync. Those
 * regions stay unknown until another node takes over the slot, or its own node broadcasts again.
 */
node_set_t nodes_unreported(const struct context *context);

/*
 * The other nodes outside the group, except those that fencing has shown to be dead or to use no managed
 * mirror (node/probes.h). They may have begun to use this mirror, even if the disks do not show that.
 */
node_set_t nodes_unaccounted(const struct context *context);

/* The members that use the mirror and report this role, for example that of the writer. */
node_set_t nodes_reporting_role(const struct context *context, enum role role);

/*
 * The nodes that may have /dev/mapper/NAME by the last read of the slot headers: their slot is in use, and is
 * not marked as that of a standby, which lacks the device. A node is omitted if another has taken over its
 * slot, or if it reports that it has removed its devices for good.
 */
node_set_t nodes_writing_by_header(const struct context *context);

/*
 * The other members that have or may create /dev/mapper/NAME, according to both their broadcasts and their
 * slot headers. Either alone could be out of date.
 */
node_set_t nodes_other_writers(const struct context *context);

/*
 * The nodes that may have the mirror's device. A node is judged by what it has broadcast about the mirror, or
 * by its slot header if it has broadcast nothing.
 */
node_set_t nodes_writing(const struct context *context);

/* --- questions --- */

/* The member with the lowest node ID among those that can lead a leg change; NODE_NONE if there is none. */
node_id_t nodes_leader(const struct context *context);

/*
 * The newest ballot of this epoch that any of `users` reports, as the generation (sequence number) of its
 * superblock; 0 if there is none.
 */
uint64_t nodes_highest_ballot(const struct context *context, node_set_t users);

/*
 * True if this node's superblock is outdated, or a member that can lead a ballot reports a later proposal for
 * a leg change.
 */
bool nodes_are_ahead(const struct context *context);

/*
 * True if the node's slot was recovered: another node has taken over its bitmaps. A recovery by this node
 * counts even before it is on the disks.
 */
bool nodes_is_recovered(const struct context *context, node_id_t node);

/* Another member has broadcast that it uses the mirror. */
bool nodes_others_are_present(const struct context *context);

/*
 * True if another member uses the mirror and has not reported the end of its writes, so it writes or may
 * write again.
 */
bool nodes_others_are_running(const struct context *context);

/*
 * True if another running member knows the newest epoch, and reports that it can lead a ballot. A node
 * reports that only while it reaches a leg that has all data.
 */
bool nodes_others_can_serve(const struct context *context);

/*
 * True if another member could continue if this node halted, that is, stopped writing until it reactivates
 * the mirror. That member either reaches a leg with all data (nodes_others_can_serve()), or waits to lead the
 * ballot of `activate --degraded`.
 */
bool nodes_others_gain_by_stop(const struct context *context);

/*
 * Confirm that this node's list of the group's members is current. Corosync takes seconds to notice a lost
 * member, and delivers nothing meanwhile, so the delivery of a new broadcast of this node is the proof.
 * nodes_check_view() causes such a broadcast, and returns the ticket for nodes_view_is_checked().
 */
uint64_t nodes_check_view(const struct context *context);
bool nodes_view_is_checked(const struct context *context, uint64_t ticket);

/*
 * Another node among `nodes` that has locked some of the window's regions for resync; NODE_NONE if there is
 * none.
 */
node_id_t nodes_locking_among(const struct context *context, node_set_t nodes, struct window window);

static inline node_id_t nodes_locking(const struct context *context, struct window window)
{
	return nodes_locking_among(context, ALL_NODES, window);
}

/* False if the node cannot be resyncing, so that writes may ignore any resync lock in its slot header. */
bool nodes_may_be_copying(const struct context *context, node_id_t node);

/*
 * The marks of `node`: the current ones for this node, and the broadcast ones for any other. Returns NULL if
 * that other node has broadcast nothing for the mirror. Also returns NULL if it has ended its activation's
 * writes with none in flight, because its marks are then ignored.
 */
const struct region_set *nodes_marks(const struct context *context, node_id_t node);

/*
 * A node, possibly this one, that has marked one of the window's regions for writing, according to
 * nodes_marks(); NODE_NONE if there is none.
 */
node_id_t nodes_marking(const struct context *context, struct window window);

/*
 * True if, by the last read of the slot headers, some node may still have to resync one of the window's
 * regions between the legs in sync. Those legs may then differ there even where no running node has a mark.
 * The headers say which regions await a resync only if the mirror has more than two legs.
 */
bool nodes_may_owe_resync(const struct context *context, struct window window);

/*
 * Request the periodic read of the slot headers. An active node omits it while a leg change is proposed,
 * because legs/follow.c reads the headers then.
 */
void nodes_poll_headers(const struct context *context);

#endif
