/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The daemon's DLM lockspace (libdlm): this node's own locks, and requests for the locks of other nodes.
 *
 * Calls to libdlm block while the lockspace is stopped for recovery, so a separate thread makes them. The functions here
 * are for the thread of the loop. They queue a message, and only dlm_lockspace_close() waits.
 */
#ifndef DAEMON_PORT_CLUSTER_DLM_LOCKSPACE_H
#define DAEMON_PORT_CLUSTER_DLM_LOCKSPACE_H

#include "daemon/port/cluster/cluster.h"

#define DLM_PORT_LOCKSPACE "mirrorlogd"

struct dlm_lockspace;

/* The lock of another node. */
struct dlm_peer_lock {
	enum fence_lock kind;
	node_id_t node;
	uint64_t boot;
	bool probe; /* the node may simply be idle */
};

/* Called in the loop. */
struct dlm_lockspace_calls {
	/* This node holds its lock. `sequence` is that of the dlm_lockspace_hold() call. */
	void (*held)(void *context, enum fence_lock kind, uint64_t sequence);
	/* A watched lock was granted, so its node does not hold it. Repeats until the watch is ended. */
	void (*granted)(void *context, const struct dlm_peer_lock *lock);
	void *context;
};

/* Start the thread. Returns 0 or a negative errno. */
int dlm_lockspace_open(const struct port_config *config, node_id_t node,
		       const struct dlm_lockspace_calls *calls, struct dlm_lockspace **ret_lockspace);

/* The thread opens the lockspace only after this call. To join it, it also needs quorum. */
void dlm_lockspace_allow_join(struct dlm_lockspace *space);
void dlm_lockspace_set_quorate(struct dlm_lockspace *space, bool quorate);

/* Acquire or release one of this node's own locks. */
void dlm_lockspace_hold(struct dlm_lockspace *space, enum fence_lock kind, uint64_t sequence);
void dlm_lockspace_release(struct dlm_lockspace *space, enum fence_lock kind);

/* Start or stop requesting the lock of another node. */
void dlm_lockspace_set_watch(struct dlm_lockspace *space, const struct dlm_peer_lock *lock, bool watched);

/* What the thread is waiting for, as a static sentence for the status; NULL: nothing. */
const char *dlm_lockspace_problem(struct dlm_lockspace *space);

/* Stop the thread, which leaves the lockspace unless this node holds a lock. `leaving` allows the longer
 * timeout that this needs. */
void dlm_lockspace_close(struct dlm_lockspace *space, bool leaving);

#endif
