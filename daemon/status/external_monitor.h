/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Reports the state of external tables: in the JSON status, in the daemon's log and to the service manager. */
#ifndef DAEMON_STATUS_EXTERNAL_MONITOR_H
#define DAEMON_STATUS_EXTERNAL_MONITOR_H

#include <json-c/json.h>

#include "daemon/core/external/status.h"
#include "daemon/port/cluster/cluster.h"
#include "daemon/port/kernel/netlink.h"
#include "daemon/status/history.h"

#define MONITOR_SUMMARY_BYTES 320

/* The daemon at one moment. */
struct monitor_input {
	const struct external_status *external; /* NULL while the daemon is starting */
	node_id_t node;
	enum fencing fencing;
	uint64_t boot;
	struct leg_namer namer;
	struct netlink_counts netlink;
	uint64_t now_ns, wall_s;
};

/*
 * Diagnose each log and update the history. Extends `status`, the result of managed_status_json(), unless it is NULL.
 * `ret_summary` becomes "NAME: problem" for a log that needs attention; otherwise empty.
 */
void monitor_update(struct history *history, const struct monitor_input *input, struct json_object *status,
		    char ret_summary[MONITOR_SUMMARY_BYTES]);

/* Correct a node's problem, which the core for managed mirrors describes only from its own view: it never counts a
 * node with an ID above SLOTS_MAX as connected, and it reports that writes continue without quorum. */
void monitor_correct_node(struct core_status *status, const struct external_status *external);

#endif
