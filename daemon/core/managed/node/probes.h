/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A probe asks the fencing mechanism to prove that a node outside the CPG group is idle, which means dead or
 * without any managed mirror. A mirror is activated with a disk missing only after that proof, because a node
 * outside the group could be using the missing disk (hazard A11).
 *
 * A node can activate a mirror only as a member of the CPG group that has quorum. The proof therefore holds
 * until the node joins the group, or until this node loses quorum and could miss that join.
 */
#ifndef DAEMON_CORE_MANAGED_NODE_PROBES_H
#define DAEMON_CORE_MANAGED_NODE_PROBES_H

#include "daemon/core/managed/node/host.h"

/*
 * Asks the fencing mechanism to prove that `node` is dead or has no managed mirror. Does nothing if this node
 * lacks quorum, if `node` is in the CPG group, or if that proof is already requested or known.
 */
void probes_start(struct host *host, node_id_t node);

/*
 * Records that fencing has proved `node` to be dead or without any managed mirror. `serial` identifies the
 * request from probes_start(). The answer to a cancelled request is ignored.
 */
void probes_answer(struct host *host, node_id_t node, uint64_t serial);

/*
 * Records that an administrator has confirmed that a node outside the CPG group is dead or uses no managed
 * mirror.
 */
void probes_confirm(struct host *host, node_id_t node);

/*
 * Discards the proofs that nodes are dead or have no managed mirror, and the pending requests for such
 * proofs, where they no longer hold: for nodes that have joined the CPG group, and for all nodes if this one
 * has lost quorum. Call it after each change of membership or quorum (EVENT_VIEW).
 */
void probes_invalidate(struct host *host);

bool probes_is_pending(const struct host *host, node_id_t node);

void probes_check_invariants(const struct host *host);

#endif
