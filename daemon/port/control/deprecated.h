/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * JSON keys and metric names of release 9b1b5da for mechanisms that no longer exist. Each one is derived from the
 * current members of the status. mirrorlogctl(8) lists them under DEPRECATED NAMES.
 */
#ifndef DAEMON_PORT_DEPRECATED_H
#define DAEMON_PORT_DEPRECATED_H

#include <json-c/json.h>

#include "daemon/port/control/metric.h"

/* Add the keys to a complete status, its logs and their members. */
void deprecated_keys_add(struct json_object *status);

extern const struct metric deprecated_node_metrics[], deprecated_log_metrics[];

#endif
