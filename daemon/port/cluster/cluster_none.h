/* SPDX-License-Identifier: GPL-2.0-or-later */
/* --cluster=none: a group of this node alone, without corosync. It always has quorum. */
#ifndef DAEMON_PORT_CLUSTER_NONE_H
#define DAEMON_PORT_CLUSTER_NONE_H

#include "daemon/port/port.h"

#define CLUSTER_NONE_NODE ((node_id_t)1)

struct cluster_none;

/* One EVENT_VIEW follows from the loop. Returns 0 or a negative errno. */
int cluster_none_open(const struct port_config *config, struct cluster_none **ret_cluster);

/* EFFECT_SEND: EVENT_DELIVER follows from the loop. */
void cluster_none_send(struct cluster_none *cluster, const struct effect *effect);

/* A frame that is not delivered yet is lost. NULL is allowed. */
void cluster_none_close(struct cluster_none *cluster);

#endif
