/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The cluster as the core sees it: EVENT_VIEW, EVENT_DELIVER, EVENT_NODE_DEAD and EVENT_FENCE_HELD. It is
 * corosync, with or without DLM, or this node alone.
 *
 * Nothing here ends the daemon while it waits: corosync, dlm_controld and quorum are tried again for ever.
 *
 * An EVENT_VIEW with other members than the one before begins a new view, in the same place of the order on
 * all nodes. An EVENT_VIEW with the same members only tells of quorum. A frame is delivered in the view in
 * which it was sent, or to nobody.
 */
#ifndef DAEMON_PORT_CLUSTER_H
#define DAEMON_PORT_CLUSTER_H

#include "daemon/port/cluster/fencer.h"
#include "daemon/port/port.h"
#include "protocol/node_set.h"

/* Which of a node's two DLM locks is meant. */
enum fence_lock { FENCE_LOCK_MANAGED, FENCE_LOCK_EXTERNAL, FENCE_LOCKS };

struct cluster;

struct cluster_config {
	bool corosync; /* false: this node is alone */
	enum fencing fencing;
	struct fencer_config fencer; /* for FENCING_PROGRAM */
	node_id_t node;		     /* own node id */
	/* In the loop, with the context of the sink: this daemon must not go on, because another one of
	 * this node is in the cluster. The log says so. */
	void (*refused_fn)(void *context);
	/* NULL for the group of managed mirrors. Otherwise this is the group for external tables, which has its own
	 * views, frames and lock, and also posts EVENT_NODE_LIST. It borrows the DLM lockspace of `managed`, and must be
	 * closed first. */
	struct cluster *managed;
};

/* Own node id. Blocks as long as corosync takes to answer. Returns 0, -ENOTCONN: corosync does not run
 * or is not ready; -EOPNOTSUPP: corosync is not built in; or another negative errno. */
int cluster_node_id(bool corosync, node_id_t *ret_node);

/* The same without blocking: a thread asks corosync. Returns -EINPROGRESS during its first attempt, and -ENOTCONN
 * after one has failed: call again later. */
int cluster_node_id_poll(bool corosync, node_id_t *ret_node);

/* True if corosync has two_node. Blocks as long as corosync takes to answer. Any thread. */
bool cluster_has_two_node(void);

/* Connect. Events come from the loop. Returns 0 or a negative errno; the log says why. */
int cluster_open(const struct port_config *config, const struct cluster_config *cluster_config,
		 struct cluster **ret_cluster);

/* EFFECT_SEND, EFFECT_EXPEL, EFFECT_FENCE_*. A release takes back a hold that is not answered yet. Without DLM or a program a
 * hold is answered at once, and a watch only with FENCING_ASSUME. In every mode, a probe is answered if the node is neither
 * in corosync's node list nor in its ring. */
void cluster_perform(struct cluster *cluster, const struct effect *effect);

/* The other ID that corosync now gives this node, which keeps it out of the group; otherwise NODE_NONE. */
node_id_t cluster_new_node_id(const struct cluster *cluster);

/* What fencing waits for, a sentence that is valid until the next event; NULL: nothing. */
const char *cluster_fencing_trouble(const struct cluster *cluster);

/* True if corosync runs on that node, and its daemon is not in the group. */
bool cluster_lacks_daemon_of(const struct cluster *cluster, node_id_t node);

/* How each node has last left the group: with its corosync, or because only its daemon ended. It may be back. */
struct departures {
	node_set_t down, ended;
};
struct departures cluster_departures(const struct cluster *cluster);

/* Corosync's node list as it was last read, or an empty one. Only for the group of managed mirrors. */
const struct listed_nodes *cluster_listed_nodes(const struct cluster *cluster);

/* Waits some seconds at most. The group for external tables first hands its last frame to corosync. NULL is allowed. */
void cluster_close(struct cluster *cluster);

#endif
