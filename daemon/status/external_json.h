/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The members of the JSON status that describe external tables. protocol/JSON documents them. */
#ifndef DAEMON_STATUS_EXTERNAL_JSON_H
#define DAEMON_STATUS_EXTERNAL_JSON_H

#include <json-c/json.h>

#include "daemon/port/kernel/netlink.h"
#include "daemon/status/history.h"

/* Extend the result of managed_status_json(), and give it an empty array "logs". */
void external_json_add_node(struct json_object *status, const struct external_status *external,
			    const struct netlink_counts *netlink, uint64_t boot);

/* Append an entry of a log to that array. */
void external_json_add_log(struct json_object *status, const struct external_log_status *log,
			   const struct diagnosis *diagnosis, const struct leg_namer *namer);

void external_json_add_leg_events(struct json_object *status, const struct leg_events *events);

#endif
