/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Removes a node from the cluster (libcfg, libvotequorum). Its corosync exits, and it is then fenced like any
 * node that is lost. dlm_controld does the same to a node whose state it cannot accept.
 */
#ifndef DAEMON_PORT_CLUSTER_EXPEL_H
#define DAEMON_PORT_CLUSTER_EXPEL_H

#include "daemon/core/core.h"

/* Does nothing if the node is no member, or if the others would lose quorum. Does not block, and logs the outcome. */
void expel_node(node_id_t node);

#endif
