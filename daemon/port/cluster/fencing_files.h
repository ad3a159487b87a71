/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Fencing modes for the next daemon. Each file has one byte, a fencing_set_t. */
#ifndef DAEMON_PORT_CLUSTER_FENCING_FILES_H
#define DAEMON_PORT_CLUSTER_FENCING_FILES_H

#include "daemon/core/external/external.h"
#include "daemon/port/cluster/cluster.h"

#define FENCING_NODE_FILE "fencing.%u"

/* Others judge this node by its mode while it holds that lock, so the next daemon must keep the mode. */
void fencing_pin(const char *run_dir, enum fence_lock lock, enum fencing mode);
void fencing_unpin(const char *run_dir, enum fence_lock lock);

/* Returns false, and leaves `ret_mode` alone, if none is pinned. */
bool fencing_is_pinned(const char *run_dir, enum fence_lock lock, enum fencing *ret_mode);

/* Reads the modes that other nodes have last broadcast, and returns their number. */
size_t fencing_recall_nodes(const char *state_dir, struct node_fencing ret_nodes[EXTERNAL_NODES_MAX]);

#endif
