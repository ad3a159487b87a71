/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The IDs and names of all nodes in corosync's configuration (libcmap), whether or not they are running, and its timeouts. */
#ifndef DAEMON_PORT_NODE_LIST_H
#define DAEMON_PORT_NODE_LIST_H

#include "daemon/port/port.h"

#define NODE_LIST_MAX 128 /* CPG_MEMBERS_MAX */

#define NODE_NAME_BYTES 256

struct listed_nodes {
	node_id_t ids[NODE_LIST_MAX];
	char *names[NODE_LIST_MAX]; /* or the first address; NULL: it has neither */
	size_t count;
	bool has_short_timeouts; /* corosync detects a death too soon for local and spread reads */
};

/* The copy owns its names. Its previous contents are freed. */
void listed_nodes_copy(struct listed_nodes *copy, const struct listed_nodes *nodes);
void listed_nodes_clear(struct listed_nodes *nodes);

typedef void node_list_fn(void *context, const struct listed_nodes *nodes);

struct node_list;

/*
 * A thread reads the list, and reads it again after it has changed or corosync has restarted. The loop calls
 * read_fn each time. An incomplete list is never reported. Returns 0 or a negative errno.
 */
int node_list_open(qb_loop_t *loop, node_list_fn *read_fn, void *context, struct node_list **ret_list);

/* Waits up to a second for corosync. NULL is allowed. */
void node_list_close(struct node_list *list);

#endif
