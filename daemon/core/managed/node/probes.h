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
 * Starts a probe, which asks fencing whether the node is idle (dead, or without any managed mirror). It does
 * nothing without quorum, for a member of the group, or if the node is already being probed or known to be
 * idle.
 */
void probes_start(struct host *host, node_id_t node);

/*
 * Records that the probe with this serial number has found the node idle (dead, or without any managed
 * mirror). The answer to a cancelled probe is ignored.
 */
void probes_answer(struct host *host, node_id_t node, uint64_t serial);

/*
 * Records that an administrator has confirmed that a node outside the CPG group is dead or uses no managed
 * mirror.
 */
void probes_confirm(struct host *host, node_id_t node);

/*
 * Discards the probes and results for nodes that have joined the group, or for all nodes if quorum is lost.
 * Call it after each EVENT_VIEW.
 */
void probes_invalidate(struct host *host);

/*
 * These two record how a node is fenced, such as by DLM or by a fence program. probes_set_modes() replaces
 * what is known with the fencing mode that the node has broadcast. probes_add_modes() adds modes that were
 * found otherwise, such as in heartbeats. If that changes whether fencing can prove the node dead or without
 * a mirror, it discards the pending request for that proof, and any result.
 */
void probes_set_modes(struct host *host, node_id_t node, fencing_set_t announced);
void probes_add_modes(struct host *host, node_id_t node, struct known_modes found);

bool probes_is_pending(const struct host *host, node_id_t node);

void probes_check_invariants(const struct host *host);

#endif
