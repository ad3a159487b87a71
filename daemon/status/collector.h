/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Collects the status of the running daemon from both cores and the ports. */
#ifndef DAEMON_STATUS_COLLECTOR_H
#define DAEMON_STATUS_COLLECTOR_H

#include "daemon/core/managed/core.h"
#include "daemon/core/managed/device_damage.h"
#include "daemon/core/external/status.h"
#include "daemon/port/cluster/cluster.h"
#include "daemon/port/kernel/netlink.h"
#include "daemon/status/external_legs.h"
#include "daemon/status/incidents.h"
#include "daemon/status/listener_watch.h"

struct collector;

/* The parts of the daemon at one moment. All are borrowed. */
struct status_source {
	struct core *core;	/* NULL until the node ID is known */
	bool serving;		/* the cores know which mirrors and tables exist */
	inspect_fn *inspect_fn; /* NULL with a fake kernel */
	/* Returns a new status of the external tables, or NULL while the daemon is starting. */
	struct external_status *(*external_fn)(void *context);
	void *context;
	struct cluster *cluster;
	struct netlink *netlink;
	struct listener_watch *listeners;
	bool is_tracing;
	node_id_t node;
	enum fencing fencing, wanted_fencing; /* in effect, and on the command line */
	uint64_t boot, now_ns, wall_s;
};

struct collector *collector_new(void);
void collector_free(struct collector *collector); /* NULL is allowed */

/* The record of incidents, which each of the following calls updates. It belongs to the collector. */
struct incidents *collector_incidents(const struct collector *collector);

/* Gives the paths of the legs of external tables. It borrows the collector. */
struct leg_namer collector_leg_namer(const struct collector *collector);

/* The status of the node and its managed mirrors, for core_status_free(). NULL when memory is short. */
struct core_status *collector_status(struct collector *collector, const struct status_source *source);

/* That status as a new JSON object, with the external tables, the listeners and the control socket's counter. */
struct json_object *collector_json(struct collector *collector, const struct status_source *source,
				   const struct core_status *status, uint64_t clients_dropped);

/* Call once a second: logs the problems that last, and updates the status line of the service manager. */
void collector_poll(struct collector *collector, const struct status_source *source);

#endif
