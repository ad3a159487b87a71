/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/ctl/log_metrics.h"

#include <inttypes.h>
#include <string.h>

#include "daemon/ctl/members.h"
#include "daemon/port/control/deprecated.h"

static const struct metric node_metrics[] = {
    {"connected", "gauge", "/connected", "The daemon is connected to the cluster."},
    {"logs", "gauge", "/logs", "External logs that have a table on this node."},
    {"awaited_nodes", "gauge", "/external/awaited_nodes", "Absent nodes that external tables wait for."},
    {"repair_paused", "gauge", "/repair_paused", "Repair of external tables is paused on this node."},
    {"requests_total", "counter", "/requests", "Kernel requests for external tables."},
    {"requests_dropped_total", "counter", "/queues/requests_dropped",
     "Waiting requests that the kernel superseded by sending them again."},
    {"messages_sent_total", "counter", "/messages_sent", "Multicasts sent for external tables."},
    {"messages_delivered_total", "counter", "/messages_delivered",
     "Multicasts delivered for external tables."},
    {"records_waiting", "gauge", "/queues/records_waiting", "Records that have not been delivered yet."},
    {"device_writes_total", "counter", "/device_writes", "Writes to log devices."},
    {"device_write_bytes_total", "counter", "/device_write_bytes", "Bytes written to log devices."},
    {"netlink_requests_total", "counter", "/counters/netlink_requests",
     "Datagrams received from the kernel."},
    {"netlink_replies_total", "counter", "/counters/netlink_replies", "Replies sent to the kernel."},
    {"netlink_malformed_total", "counter", "/counters/netlink_malformed", "Malformed datagrams."},
    {"netlink_overflows_total", "counter", "/counters/netlink_overflows", "Overflows of the receive buffer."},
    {"netlink_former_total", "counter", "/counters/netlink_former",
     "Requests to the previous daemon that the kernel was told to repeat."},
    {"netlink_dropped_total", "counter", "/counters/netlink_dropped", "Replies that could not be sent."},
    {"netlink_listeners", "gauge", "/listeners/sockets",
     "Sockets of other programs that subscribe to the kernel's log requests."},
    {"netlink_failed_requests_total", "counter", "/listeners/failed_requests",
     "Log requests that have failed in the kernel."},
    {"control_clients_dropped_total", "counter", "/counters/control_clients_dropped",
     "Idle clients of the control socket that were dropped for others."},
    {NULL, NULL, NULL, NULL},
};

static const struct metric log_metrics[] = {
    {"log_regions", "gauge", "/region_count", "Regions of the mirror."},
    {"log_synced_regions", "gauge", "/synced_regions", "Regions that need no resync."},
    {"log_unsynced_regions", "gauge", "/unsynced_regions", "Regions that the kernel has yet to copy."},
    {"log_repair_regions", "gauge", "/repair_regions", "Regions that the daemon has yet to copy."},
    {"log_blocked_regions", "gauge", "/blocked_regions",
     "Regions whose resync waits for the reload of a failed table."},
    {"log_held_regions", "gauge", "/held_regions", "Regions marked by this node's kernel."},
    {"log_lingering_regions", "gauge", "/lingering_regions",
     "Regions kept marked after the kernel cleared them."},
    {"log_members", "gauge", "/members", "Nodes that have a resumed table."},
    {"log_repair_rate_bytes", "gauge", "/repair_rate",
     "Limit per second for this daemon's copies; 0 is no limit."},
    {"log_repaired_regions_total", "counter", "/repaired_regions", "Regions copied by this daemon."},
    {"log_waiting_requests", "gauge", "/waiting_requests", "Requests of this node's kernel that wait."},
    {NULL, NULL, NULL, NULL},
};

static void print_head(FILE *out, const struct metric *metric)
{
	fprintf(out, "# HELP mirrorlogd_%s %s\n# TYPE mirrorlogd_%s %s\n", metric->name, metric->help,
		metric->name, metric->type);
}

/* The daemon has already replaced control characters, newlines included. */
static void print_label(FILE *out, struct json_object *log, const char *key)
{
	fprintf(out, "%s=\"", key);
	for (const char *text = member_text(log, key); *text != '\0'; text++) {
		if (*text == '\\' || *text == '"')
			fputc('\\', out);
		fputc(*text, out);
	}
	fputc('"', out);
}

/* `label` is a key of the log that becomes a second label, or NULL. */
static void print_series(FILE *out, const struct metric *metric, struct json_object *log, const char *label)
{
	fprintf(out, "mirrorlogd_%s{", metric->name);
	print_label(out, log, "uuid");
	if (label != NULL) {
		fputc(',', out);
		print_label(out, log, label);
	}
	fputs("} ", out);
}

static struct json_object *find_value(struct json_object *object, const struct metric *metric)
{
	struct json_object *value;

	return json_pointer_get(object, metric->pointer, &value) == 0 ? value : NULL;
}

static void print_number(FILE *out, struct json_object *value)
{
	fprintf(out, "%" PRIu64 "\n",
		json_object_is_type(value, json_type_array) ? (uint64_t)array_count(value)
							    : json_object_get_uint64(value));
}

static void print_one(FILE *out, struct json_object *value)
{
	(void)value;
	fputs("1\n", out);
}

static void print_milliseconds(FILE *out, struct json_object *value)
{
	uint64_t ms = json_object_get_uint64(value);

	fprintf(out, "%" PRIu64 ".%03" PRIu64 "\n", ms / 1000, ms % 1000);
}

static void print_is_failed(FILE *out, struct json_object *state)
{
	fprintf(out, "%d\n", state != NULL && strcmp(json_object_get_string(state), "failed") == 0);
}

static void print_is_dead(FILE *out, struct json_object *health)
{
	fprintf(out, "%d\n", health != NULL && strcmp(json_object_get_string(health), "D") == 0);
}

typedef void print_value_fn(FILE *out, struct json_object *value);

static const struct {
	struct metric metric;
	const char *label;
	print_value_fn *print_fn;
} derived_metrics[] = {
    {{"log_info", "gauge", "/name", "The name of the log's device on this node."}, "name", print_one},
    {{"log_failed", "gauge", "/state", "This node's table has failed, or its I/O has waited for 10 seconds."},
     NULL,
     print_is_failed},
    {{"log_device_dead", "gauge", "/health", "The log device has failed."}, NULL, print_is_dead},
    {{"log_oldest_wait_seconds", "gauge", "/oldest_wait_ms",
      "How long this node's oldest request or I/O has waited."},
     NULL,
     print_milliseconds},
    {{"log_waiting", "gauge", "/waiting_requests", "Requests of this node's kernel that wait, and why."},
     "reason",
     print_number},
};

static void print_for_logs(FILE *out, struct json_object *logs, const struct metric *metric,
			   const char *label, print_value_fn *print_fn)
{
	print_head(out, metric);
	for (size_t i = 0; i < array_count(logs); i++) {
		struct json_object *log = json_object_array_get_idx(logs, i);

		print_series(out, metric, log, label);
		print_fn(out, find_value(log, metric));
	}
}

static void print_leg_waits(FILE *out, struct json_object *logs)
{
	static const struct metric metric = {"log_leg_wait_seconds", "gauge", "/leg_wait_ms",
					     "How long the leg has not answered this node."};

	print_head(out, &metric);
	for (size_t i = 0; i < array_count(logs); i++) {
		struct json_object *log = json_object_array_get_idx(logs, i),
				   *waits = find_value(log, &metric);

		for (size_t leg = 0; leg < array_count(waits); leg++) {
			fprintf(out, "mirrorlogd_%s{", metric.name);
			print_label(out, log, "uuid");
			fprintf(out, ",leg=\"%zu\"} ", leg);
			print_milliseconds(out, json_object_array_get_idx(waits, leg));
		}
	}
}

static void print_lists(FILE *out, struct json_object *status, const struct metric *of_node,
			const struct metric *of_logs)
{
	for (const struct metric *metric = of_node; metric->name != NULL; metric++) {
		struct json_object *value = find_value(status, metric);

		if (value == NULL)
			continue;
		print_head(out, metric);
		fprintf(out, "mirrorlogd_%s ", metric->name);
		print_number(out, value);
	}
	for (const struct metric *metric = of_logs; metric->name != NULL; metric++)
		print_for_logs(out, member(status, "logs"), metric, NULL, print_number);
}

void log_metrics_print(FILE *out, struct json_object *status)
{
	print_lists(out, status, node_metrics, log_metrics);
	for (size_t i = 0; i < sizeof(derived_metrics) / sizeof(derived_metrics[0]); i++)
		print_for_logs(out, member(status, "logs"), &derived_metrics[i].metric,
			       derived_metrics[i].label, derived_metrics[i].print_fn);
	print_leg_waits(out, member(status, "logs"));
	print_lists(out, status, deprecated_node_metrics, deprecated_log_metrics);
}
