/* SPDX-License-Identifier: GPL-2.0-or-later */
#ifndef DAEMON_CTL_LOG_METRICS_H
#define DAEMON_CTL_LOG_METRICS_H

#include <stdio.h>

#include <json-c/json.h>

/* Print the metrics of external logs, and the daemon's counters. Those that the daemon does not report are omitted. */
void log_metrics_print(FILE *out, struct json_object *status);

#endif
