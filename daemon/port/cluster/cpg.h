/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The process group of all mirrorlogd (libcpg), with quorum for its ring.
 *
 * CPG knows processes, the core knows nodes, and CPG tells one change of the ring in several steps. So a
 * view is told when its ring is complete (hazard B14, one ring change in several callbacks). A node that
 * left and came back within one change has missed messages, and a daemon that replaces one that cannot
 * finish exiting knows nothing: the core sees a view without such a node first.
 */
#ifndef DAEMON_PORT_CPG_H
#define DAEMON_PORT_CPG_H

#include "daemon/port/cluster/cluster.h"

#define CPG_PORT_GROUP		"mirrorlogd"
#define CPG_PORT_EXTERNAL_GROUP "mirrorlogd-external"

struct cpg_port;

struct cpg_port_config {
	node_id_t node;	   /* own node id */
	const char *group; /* NULL: CPG_PORT_GROUP */
	/* In the loop, with the context of the sink: another daemon of this node is in the group, so
	 * this one must not go on. Nothing is told afterwards. */
	void (*refused_fn)(void *context);
	/* In the loop: other nodes are in corosync's ring now. NULL is allowed. */
	void (*ring_fn)(void *ring_context);
	/* In the loop, with `ring_context`, before each EVENT_VIEW. NULL is allowed. */
	void (*quorum_fn)(void *ring_context, bool quorate);
	void *ring_context;
	uint64_t delivery_ns; /* a frame that is not delivered within this time is lost; 0: as totem.h says */
};

/* Ask corosync which node this is. Blocks as long as corosync takes. Returns 0, -ENOTCONN when corosync
 * does not run or is not ready, or another negative errno. Any thread. */
int cpg_port_node_id(node_id_t *ret_node);

/* Join the group, and join again when the connection breaks, once a second for ever. EVENT_VIEW and
 * EVENT_DELIVER come from the loop. Returns 0 or a negative errno. */
int cpg_port_open(const struct port_config *config, const struct cpg_port_config *cpg_config,
		  struct cpg_port **ret_cpg);

/* EFFECT_SEND. Never blocks: corosync gets the frame as soon as it takes it. A frame that is not
 * delivered in the view in which it was sent is delivered to nobody. */
void cpg_port_send(struct cpg_port *cpg, const struct effect *effect);

/* If corosync has refused the last frame for now, offer it again until it is accepted. Blocks for up to a second. */
void cpg_port_flush(struct cpg_port *cpg);

/* True when corosync runs here, and its ring does not have that node. */
bool cpg_port_is_without(const struct cpg_port *cpg, node_id_t node);

/* True if the node is in corosync's ring, but not in the group. */
bool cpg_port_lacks_daemon_of(const struct cpg_port *cpg, node_id_t node);

struct departures cpg_port_departures(const struct cpg_port *cpg);

/* See cluster_new_node_id(). */
node_id_t cpg_port_new_id(const struct cpg_port *cpg);

/* Leave the group and disconnect. Waits two seconds at most for corosync. NULL is allowed. */
void cpg_port_close(struct cpg_port *cpg);

#endif
