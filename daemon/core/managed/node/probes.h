/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A probe asks fencing whether a node outside the CPG group is idle, which means dead or without any managed
 * mirror. An activation without a disk needs that proof, because such a node could be using the missing disk
 * (hazard A11).
 *
 * A node can activate a mirror only as a member of the quorate group. A result therefore holds until the node
 * joins, or until this node loses quorum and could miss that join.
 */
#ifndef DAEMON_CORE_MANAGED_NODE_PROBES_H
#define DAEMON_CORE_MANAGED_NODE_PROBES_H

#include "daemon/core/managed/node/host.h"

/*
 * Starts a probe of the node. It does nothing without quorum, for a member of the group, or if the node is
 * already being probed or known to be idle.
 */
void probes_start(struct host *host, node_id_t node);

/*
 * Records that the probe with this serial number has found the node idle. The answer to a cancelled probe is
 * ignored.
 */
void probes_answer(struct host *host, node_id_t node, uint64_t serial);

/* Records that an administrator has confirmed that a node outside the group is idle. */
void probes_confirm(struct host *host, node_id_t node);

/*
 * Discards the probes and results for nodes that have joined the group, or for all nodes if quorum is lost.
 * Call it after each EVENT_VIEW.
 */
void probes_invalidate(struct host *host);

/*
 * probes_set_modes() replaces what is known of a member's fencing mode with the mode that it has broadcast.
 * probes_add_modes() adds modes that were found otherwise, such as in heartbeats. It discards the node's
 * probe if that changes whether fencing can prove the node idle.
 */
void probes_set_modes(struct host *host, node_id_t node, fencing_set_t announced);
void probes_add_modes(struct host *host, node_id_t node, struct known_modes found);

bool probes_is_pending(const struct host *host, node_id_t node);

void probes_check_invariants(const struct host *host);

#endif
