/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Probes of nodes outside the group: is such a node idle, that is, dead or without any managed mirror (hazard A11, a
 * user of the missing disk)?
 *
 * A node can only activate a mirror as a member of the quorate group. A result therefore holds until the node joins, or
 * until this node loses quorum and could miss that.
 */
#ifndef DAEMON_CORE_MANAGED_NODE_PROBES_H
#define DAEMON_CORE_MANAGED_NODE_PROBES_H

#include "daemon/core/managed/node/host.h"

/* Does nothing without quorum, for a member, or if the node is being probed or known to be idle. */
void probes_start(struct host *host, node_id_t node);

/* The result of the probe with this serial number: the node is idle. Cancelled probes are ignored. */
void probes_answer(struct host *host, node_id_t node, uint64_t serial);

/* An administrator confirms that a node outside the group is idle. */
void probes_confirm(struct host *host, node_id_t node);

/* Call after each EVENT_VIEW. */
void probes_invalidate(struct host *host);

/* A member's announcement replaces what is known of its fencing mode. Heartbeats add to that, which can void a probe. */
void probes_set_modes(struct host *host, node_id_t node, fencing_set_t announced);
void probes_add_modes(struct host *host, node_id_t node, struct known_modes found);

bool probes_is_pending(const struct host *host, node_id_t node);

void probes_check_invariants(const struct host *host);

#endif
