/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What this node knows of each other node, from its slot header, its broadcasts and fencing. */
#ifndef DAEMON_CORE_MANAGED_METADATA_NODES_H
#define DAEMON_CORE_MANAGED_METADATA_NODES_H

#include "daemon/core/managed/metadata/context.h"

/* The lowest member that can lead a leg change; NODE_NONE if there is none. */
node_id_t nodes_leader(const struct context *context);

/* The highest generation of this epoch that a member with at least that role follows; 0 if there is none. */
uint64_t nodes_highest_ballot(const struct context *context, enum member_role least);

/* This node's superblock is old, or a member that can lead follows a later proposal. */
bool nodes_are_ahead(const struct context *context);

/* The boot in the node's slot header is known to be dead, or its incarnation to be over. */
bool nodes_is_dead(const struct context *context, node_id_t node);

/* The first node from `first` on that uses the mirror, but is neither a member nor known to be dead; NODE_NONE if there is none. */
node_id_t nodes_unreachable(const struct context *context, node_id_t first);

/*
 * The node has broadcast that the incarnation in its slot header neither writes nor resyncs any more. Its write-intent bits
 * and its range lock are then ignored, because it may be unable to remove them.
 */
bool nodes_has_stopped(const struct context *context, node_id_t node);

/* The node has stopped or is dead. */
bool nodes_is_finished(const struct context *context, node_id_t node);

/* The node's slot was recovered. This node's own recovery counts even before it is on the disks. */
bool nodes_is_recovered(const struct context *context, node_id_t node);

/* Another node has recovered this node's slot, although this node is alive. */
bool nodes_self_is_declared_dead(const struct context *context);

/* Another member has broadcast that it uses the mirror. */
bool nodes_others_are_present(const struct context *context);

/* Another member has not stopped, so it writes or may write again. */
bool nodes_others_are_running(const struct context *context);

/* Such a member uses the newest superblock, and reaches a leg that has all data. */
bool nodes_others_can_serve(const struct context *context);

/* A stopped member waits to lead a leg change, because it was told to give up a disk. */
bool nodes_stopped_one_would_lead(const struct context *context);

/*
 * Corosync takes seconds to notice that a member is lost, and delivers nothing meanwhile. So the view is current only when a new
 * report of this node has come back. The first function sends one, and returns the ticket for the second.
 */
uint64_t nodes_check_view(const struct context *context);
bool nodes_view_is_checked(const struct context *context, uint64_t ticket);

/* Another node whose range lock overlaps the window; NODE_NONE if there is none. */
node_id_t nodes_locking(const struct context *context, struct window window);

/* False if the range lock in that slot header, whatever it is, need not hold up a write. */
bool nodes_may_be_copying(const struct context *context, node_id_t node);

/* This node's current write-intent bits, or those that another has broadcast; NULL if it has none that count. */
const struct region_set *nodes_marks(const struct context *context, node_id_t node);

/* A node, this one included, for which nodes_marks() overlaps the window; NODE_NONE if there is none. */
node_id_t nodes_marking(const struct context *context, struct window window);

/*
 * By the slot headers that were read last, the legs in sync may differ in the window even where no running node has a mark. Only a
 * mirror with more than two legs can rule that out.
 */
bool nodes_may_owe_resync(const struct context *context, struct window window);

#endif
