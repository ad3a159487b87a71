/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Reports the state of external tables: in the JSON status, in the daemon's log and to the service manager. */
#ifndef DAEMON_ADMIN_MONITOR_H
#define DAEMON_ADMIN_MONITOR_H

#include <json-c/json.h>

#include "daemon/core/external/status.h"
#include "daemon/status/history.h"
#include "daemon/port/cluster/cluster.h"
#include "daemon/port/kernel/netlink.h"

#define MONITOR_SUMMARY_BYTES 320

struct monitor;

/* The daemon at one moment. */
struct monitor_input {
	const struct external_status *external; /* NULL while the daemon is starting */
	node_id_t node;
	enum fencing fencing;
	uint64_t boot;
	struct netlink_counts netlink;
	uint64_t now_ns, wall_s;
};

struct monitor *monitor_new(history_say_fn *say_fn);
void monitor_free(struct monitor *monitor); /* NULL is allowed */

/* Call once a second, and for each status request. Extends `status`, the result of control_status_json(), unless it
 * is NULL. */
void monitor_update(struct monitor *monitor, const struct monitor_input *input, struct json_object *status);

/* "NAME: problem" for a log that needed attention at the last update; otherwise empty. */
const char *monitor_summary(const struct monitor *monitor);

/* Correct a node's problem, which the core for managed mirrors describes only from its own view: it never counts a
 * node with an ID above AREAS_MAX as connected, and it reports that writes continue without quorum. */
void monitor_correct_node(struct core_status *status, const struct external_status *external);

#endif
