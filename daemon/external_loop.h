/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Connects the core for external tables to the daemon: implements its ports, and feeds it the events of the
 * cluster, the disks and the clock. loop.c decides which kernel requests come here. All functions are for the
 * thread of the loop.
 */
#ifndef DAEMON_EXTERNAL_LOOP_H
#define DAEMON_EXTERNAL_LOOP_H

#include "daemon/core/external/status.h"
#include "daemon/options.h"
#include "daemon/port/cluster/cluster.h"
#include "daemon/port/kernel/netlink.h"

struct external_loop;

/* Everything that this points to must outlive the external_loop. */
struct external_loop_config {
	const struct options *options;
	const struct port_config *ports; /* its sink is used only as the context of refused_fn */
	node_id_t node;
	uint64_t seed;
	uint64_t daemon; /* identifies this daemon's I/O locks (io_lock.h) */
	struct netlink *netlink;
	struct cluster *managed_cluster;   /* its DLM lockspace is shared */
	void (*refused_fn)(void *context); /* as in struct cluster_config */
};

/* Create the core and join the group. Returns 0 or a negative errno. */
int external_loop_open(const struct external_loop_config *config, struct external_loop **ret_loop);

/* Restore the tables of the previous daemon. `listing` is the table helper's answer to "standing". Call once,
 * before the first request. */
void external_loop_start(struct external_loop *loop, const char *listing);

void external_loop_request(struct external_loop *loop, const struct ulog_request *request);

/* The core, for status and commands. NULL if `loop` is NULL or has not been started. */
struct external *external_loop_core(const struct external_loop *loop);

/* The core's status, with the names that the devices have now: the owner may rename them. NULL as above. */
struct external_status *external_loop_status(const struct external_loop *loop);

/* Call after every command that was given to the core directly: it may have changed the core's deadline. */
void external_loop_rearm(struct external_loop *loop);

/* Announce the exit to the group, then close the ports and free the core. Table files stay. NULL is allowed. */
void external_loop_close(struct external_loop *loop);

#endif
