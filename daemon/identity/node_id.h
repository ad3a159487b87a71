/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Finds the ID of this node when the daemon starts. */
#ifndef DAEMON_IDENTITY_NODE_ID_H
#define DAEMON_IDENTITY_NODE_ID_H

#include "daemon/options.h"
#include "daemon/port/port.h"

struct node_id_search {
	qb_loop_t *loop;
	const struct options *options;
	/* Called once. `node` is valid if `error` is 0; otherwise that is a negative errno. */
	void (*done_fn)(void *context, int error, node_id_t node);
	void *context;
	/* private */
	uint64_t wait_ns, waited_ns;
	bool is_idle;
};

/* Ask corosync until it replies, or use the ID that the previous daemon stored. May call done_fn before it returns.
 * `search` must live as long as the loop runs. */
void node_id_find(struct node_id_search *search);

#endif
