/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The cluster as the core for external tables sees it: its group, its lock, probes, and corosync's node list. */
#ifndef DAEMON_PORT_EXTERNAL_CLUSTER_H
#define DAEMON_PORT_EXTERNAL_CLUSTER_H

#include "daemon/port/cluster/cluster.h"
#include "daemon/port/cluster/node_list.h"

struct external_cluster;

/*
 * config->sink gets EVENT_VIEW, EVENT_DELIVER and EVENT_FENCE_HELD as described in cluster.h, and an
 * EVENT_NODE_DEAD for each probe that completes. `nodes_fn` gets the node list, with the sink's context.
 * cluster_config->managed must be set. Returns 0 or a negative errno.
 */
int external_cluster_open(const struct port_config *config, const struct cluster_config *cluster_config,
			  node_list_fn *nodes_fn, struct external_cluster **ret_cluster);

/* As in struct external_ports. */
void external_cluster_send(struct external_cluster *cluster, const uint8_t *bytes, size_t size_bytes);
void external_cluster_hold(struct external_cluster *cluster);
void external_cluster_release(struct external_cluster *cluster);
void external_cluster_probe(struct external_cluster *cluster, node_id_t node);
void external_cluster_cancel_probes(struct external_cluster *cluster);

/* Hands the last frame to corosync, then leaves the group. NULL is allowed. */
void external_cluster_close(struct external_cluster *cluster);

#endif
