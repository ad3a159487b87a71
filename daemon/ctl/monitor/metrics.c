/* SPDX-License-Identifier: GPL-2.0-or-later */
#include <inttypes.h>
#include <string.h>

#include "common/disk_name.h"
#include "daemon/ctl/client/leg_status.h"
#include "daemon/ctl/client/members.h"
#include "daemon/ctl/monitor/watch.h"

/* What a metric describes: the status as a whole, each of its "mirrors", or each of its "logs". */
enum scope { NODE, MANAGED, EXTERNAL };

/* How a member of the status becomes the value of a metric. */
enum conversion {
	NUMBER, /* a number, a flag or the length of an array */
	FLAG,
	ONE, /* the information is in the label */
	MILLISECONDS,
	REGION_BYTES,
	IS_FAILED,
	IS_DEAD,
	IS_COMPLETE,
	IS_VERIFYING,
	IS_WRITER,
	IS_USABLE,
	NODE_HEALTH,
	MIRROR_HEALTH,
	LEGS_IN_SYNC,
	LEG_NAMES, /* like ONE, with the labels "device" and "wwid" */
	LEG_IS_UP,
	LEG_HAS_FAILED,
	LEG_HAS_RETURNED,
	LEG_IS_SLOW,
	LEG_IS_INCOMPLETE,
	LEG_READ_FAILED,
	LEG_WRITE_FAILED,
	LEG_COPY_FAILED,
};

struct metric {
	enum scope scope;
	const char *name; /* without "mirrorlogd_" */
	const char *type;
	const char *pointer; /* JSON pointer (RFC 6901) into the object of the scope */
	enum conversion conversion;
	/* A key of that object that becomes a label, or NULL. "leg" makes a series of each element of an array. */
	const char *label;
	const char *help;
};

static const struct metric metrics[] = {
    {NODE, "info", "gauge", "/version", ONE, "version", "Version of the daemon."},
    {NODE, "ready", "gauge", "/connected", FLAG, NULL, "The daemon is connected to the cluster."},
    {NODE, "quorate", "gauge", "/quorate", FLAG, NULL, "This node has quorum."},
    {NODE, "copy_paused", "gauge", "/copy_paused", FLAG, NULL, "An administrator has paused resync."},
    {NODE, "node_health", "gauge", "", NODE_HEALTH, NULL,
     "What `mirrorlogctl check` says of the node itself: 0 OK, 1 WARNING."},

    {MANAGED, "size_bytes", "gauge", "/size_bytes", NUMBER, NULL, "Size of the mirror."},
    {MANAGED, "health", "gauge", "", MIRROR_HEALTH, NULL,
     "What `mirrorlogctl check` says of the mirror: 0 OK, 1 WARNING, 2 CRITICAL."},
    {MANAGED, "usable", "gauge", "", IS_USABLE, NULL,
     "The mirror's device exists and works on this node or, for a standby, exists on a writer."},
    {MANAGED, "writer", "gauge", "/role", IS_WRITER, NULL,
     "This node can write to the mirror; 0 on a standby."},
    {MANAGED, "out_of_sync_bytes", "gauge", "/dirty_regions", REGION_BYTES, NULL,
     "How much remains to be resynced, by any node."},
    {MANAGED, "crash_resync_bytes", "gauge", "/own_marked_regions", REGION_BYTES, NULL,
     "How much a crash of this node would add to that."},
    {MANAGED, "routed_bytes", "gauge", "/own_routed_regions", REGION_BYTES, NULL,
     "How much this node can write to without the daemon."},
    {MANAGED, "legs_in_sync", "gauge", "", LEGS_IN_SYNC, NULL,
     "Legs that are good, and whose disks work. Redundancy needs two."},
    {MANAGED, "leg_info", "gauge", "/legs", LEG_NAMES, "leg",
     "The leg's disk, as this node has last seen it."},
    {MANAGED, "leg_up", "gauge", "/legs", LEG_IS_UP, "leg", "The leg is good, and its disk works."},
    {MANAGED, "leg_failed", "gauge", "/legs", LEG_HAS_FAILED, "leg",
     "The leg's disk is out, or has a fault on this node. 0 during a rebuild, and without a disk."},
    {MANAGED, "leg_returned", "gauge", "/legs", LEG_HAS_RETURNED, "leg",
     "The leg is out, but this node can read its disk, so it may be re-added."},
    {MANAGED, "leg_wait_seconds", "gauge", "/leg_wait_ms", MILLISECONDS, "leg",
     "How long the leg's disk has not answered this node."},
    {MANAGED, "leg_slow", "gauge", "/legs", LEG_IS_SLOW, "leg",
     "The leg is several times slower than another, on all nodes."},
    {MANAGED, "leg_heartbeat_seconds", "gauge", "/leg_heartbeat_ms", MILLISECONDS, "leg",
     "How long a heartbeat of this node takes on the leg's disk."},
    {MANAGED, "failed", "gauge", "/state", IS_FAILED, NULL,
     "I/O on this node fails, or has waited for 10 seconds."},
    {MANAGED, "lost_writes_timestamp_seconds", "gauge", "/lost_writes_s", NUMBER, NULL,
     "When writes may have been lost with a cache; 0 if not, or once that is accepted."},
    {MANAGED, "mismatched_regions", "gauge", "/mismatched_regions", NUMBER, NULL,
     "Regions that the last verify found different and did not repair."},
    {MANAGED, "unreadable_regions", "gauge", "/unreadable_regions", NUMBER, NULL,
     "Regions in which a verify could read no leg."},
    {MANAGED, "verifying", "gauge", "/verifying", IS_VERIFYING, NULL, "Some node is comparing the legs."},
    {MANAGED, "last_verify_timestamp_seconds", "gauge", "/last_verify/ended_s", NUMBER, NULL,
     "When the last verify ended; 0 if none has."},
    {MANAGED, "last_verify_complete", "gauge", "/last_verify/result", IS_COMPLETE, NULL,
     "That verify was neither cancelled nor interrupted."},
    {MANAGED, "last_verify_different_regions", "gauge", "/last_verify/different_regions", NUMBER, NULL,
     "Regions that it found different, and that still are."},
    {MANAGED, "last_complete_verify_timestamp_seconds", "gauge", "/last_verify/complete_s", NUMBER, NULL,
     "When the last complete verify ended; 0 if none has."},
    {MANAGED, "usable_spares", "gauge", "/usable_spares", NUMBER, NULL,
     "Spares that this node could use now."},
    {MANAGED, "unusable_spares", "gauge", "/unusable_spares", NUMBER, NULL,
     "Spares that it could not use, or does not see."},
    {MANAGED, "spare_info", "gauge", "/spare_text", ONE, "spare_text",
     "The first unusable spare, and why it is unusable; empty if there is none."},
    {MANAGED, "oldest_wait_seconds", "gauge", "/oldest_wait_ms", MILLISECONDS, NULL,
     "How long the oldest I/O of this node has waited."},
    {MANAGED, "write_backlog_seconds", "gauge", "/write_backlog_ms", MILLISECONDS, NULL,
     "How long writes of this node queue behind others while the disks work."},
    {MANAGED, "stranded_seconds", "gauge", "/stranded_s", NUMBER, NULL,
     "How long I/O has hung or been suspended here while another node serves the mirror."},
    {MANAGED, "waiting", "gauge", "/waiting_requests", NUMBER, "reason",
     "Requests of this node's kernel that wait, and why."},
    {MANAGED, "resynced_bytes_total", "counter", "/copied_bytes", NUMBER, NULL,
     "How much this daemon has copied."},

    {NODE, "connected", "gauge", "/connected", NUMBER, NULL, "The daemon is connected to the cluster."},
    {NODE, "logs", "gauge", "/logs", NUMBER, NULL, "External logs that have a table on this node."},
    {NODE, "awaited_nodes", "gauge", "/external/awaited_nodes", NUMBER, NULL,
     "Absent nodes that external tables wait for."},
    {NODE, "repair_paused", "gauge", "/repair_paused", NUMBER, NULL,
     "Repair of external tables is paused on this node."},
    {NODE, "requests_total", "counter", "/requests", NUMBER, NULL, "Kernel requests for external tables."},
    {NODE, "requests_dropped_total", "counter", "/queues/requests_dropped", NUMBER, NULL,
     "Waiting requests that the kernel superseded by sending them again."},
    {NODE, "messages_sent_total", "counter", "/messages_sent", NUMBER, NULL,
     "Multicasts sent for external tables."},
    {NODE, "messages_delivered_total", "counter", "/messages_delivered", NUMBER, NULL,
     "Multicasts delivered for external tables."},
    {NODE, "records_waiting", "gauge", "/queues/records_waiting", NUMBER, NULL,
     "Records that have not been delivered yet."},
    {NODE, "device_writes_total", "counter", "/device_writes", NUMBER, NULL, "Writes to log devices."},
    {NODE, "device_write_bytes_total", "counter", "/device_write_bytes", NUMBER, NULL,
     "Bytes written to log devices."},
    {NODE, "netlink_requests_total", "counter", "/counters/netlink_requests", NUMBER, NULL,
     "Datagrams received from the kernel."},
    {NODE, "netlink_replies_total", "counter", "/counters/netlink_replies", NUMBER, NULL,
     "Replies sent to the kernel."},
    {NODE, "netlink_malformed_total", "counter", "/counters/netlink_malformed", NUMBER, NULL,
     "Malformed datagrams."},
    {NODE, "netlink_overflows_total", "counter", "/counters/netlink_overflows", NUMBER, NULL,
     "Overflows of the receive buffer."},
    {NODE, "netlink_former_total", "counter", "/counters/netlink_former", NUMBER, NULL,
     "Requests to the previous daemon that the kernel was told to repeat."},
    {NODE, "netlink_dropped_total", "counter", "/counters/netlink_dropped", NUMBER, NULL,
     "Replies that could not be sent."},
    {NODE, "netlink_listeners", "gauge", "/listeners/sockets", NUMBER, NULL,
     "Sockets of other programs that subscribe to the kernel's log requests."},
    {NODE, "netlink_failed_requests_total", "counter", "/listeners/failed_requests", NUMBER, NULL,
     "Log requests that have failed in the kernel."},
    {NODE, "control_clients_dropped_total", "counter", "/counters/control_clients_dropped", NUMBER, NULL,
     "Idle clients of the control socket that were dropped for others."},

    {EXTERNAL, "log_regions", "gauge", "/region_count", NUMBER, NULL, "Regions of the mirror."},
    {EXTERNAL, "log_synced_regions", "gauge", "/synced_regions", NUMBER, NULL,
     "Regions that need no resync."},
    {EXTERNAL, "log_unsynced_regions", "gauge", "/unsynced_regions", NUMBER, NULL,
     "Regions that the kernel has yet to copy."},
    {EXTERNAL, "log_repair_regions", "gauge", "/repair_regions", NUMBER, NULL,
     "Regions that the daemon has yet to copy."},
    {EXTERNAL, "log_blocked_regions", "gauge", "/blocked_regions", NUMBER, NULL,
     "Regions whose resync waits for the reload of a failed table."},
    {EXTERNAL, "log_held_regions", "gauge", "/held_regions", NUMBER, NULL,
     "Regions marked by this node's kernel."},
    {EXTERNAL, "log_lingering_regions", "gauge", "/lingering_regions", NUMBER, NULL,
     "Regions kept marked after the kernel cleared them."},
    {EXTERNAL, "log_members", "gauge", "/members", NUMBER, NULL, "Nodes that have a resumed table."},
    {EXTERNAL, "log_repair_rate_bytes", "gauge", "/repair_rate", NUMBER, NULL,
     "Limit per second for this daemon's copies; 0 is no limit."},
    {EXTERNAL, "log_repaired_regions_total", "counter", "/repaired_regions", NUMBER, NULL,
     "Regions copied by this daemon."},
    {EXTERNAL, "log_waiting_requests", "gauge", "/waiting_requests", NUMBER, NULL,
     "Requests of this node's kernel that wait."},
    {EXTERNAL, "log_info", "gauge", "/name", ONE, "name", "The name of the log's device on this node."},
    {EXTERNAL, "log_health", "gauge", "", MIRROR_HEALTH, NULL,
     "What `mirrorlogctl check` says of the table: 0 OK, 1 WARNING, 2 CRITICAL."},
    {EXTERNAL, "log_usable", "gauge", "", IS_USABLE, NULL, "The table is resumed, and works."},
    {EXTERNAL, "log_failed", "gauge", "/state", IS_FAILED, NULL,
     "This node's table has failed, or its I/O has waited for 10 seconds."},
    {EXTERNAL, "log_device_info", "gauge", "/device", ONE, "device",
     "The number of the log device; empty for a core log."},
    {EXTERNAL, "log_device_dead", "gauge", "/health", IS_DEAD, NULL, "The log device has failed."},
    {EXTERNAL, "log_oldest_wait_seconds", "gauge", "/oldest_wait_ms", MILLISECONDS, NULL,
     "How long this node's oldest request or I/O has waited."},
    {EXTERNAL, "log_waiting", "gauge", "/waiting_requests", NUMBER, "reason",
     "Requests of this node's kernel that wait, and why."},
    {EXTERNAL, "log_leg_info", "gauge", "/leg_states", LEG_NAMES, "leg",
     "The leg's device, as this node has last seen it."},
    {EXTERNAL, "log_leg_wait_seconds", "gauge", "/leg_wait_ms", MILLISECONDS, "leg",
     "How long the leg has not answered this node."},
    {EXTERNAL, "log_leg_incomplete", "gauge", "/leg_states", LEG_IS_INCOMPLETE, "leg",
     "The leg lacks data that another leg has."},
    {EXTERNAL, "log_leg_read_failed", "gauge", "/leg_states", LEG_READ_FAILED, "leg",
     "A read from the leg has failed on this node since the table was loaded."},
    {EXTERNAL, "log_leg_write_failed", "gauge", "/leg_states", LEG_WRITE_FAILED, "leg",
     "A write or flush to the leg has failed on this node since the table was loaded."},
    {EXTERNAL, "log_leg_copy_failed", "gauge", "/leg_states", LEG_COPY_FAILED, "leg",
     "A copy from or to the leg has failed on this node since the table was loaded."},
    {EXTERNAL, "log_pvmove", "gauge", "/pvmove", FLAG, NULL, "The table belongs to a pvmove."},
};

static bool is_word(struct json_object *value, const char *word)
{
	return value != NULL && strcmp(json_object_get_string(value), word) == 0;
}

static leg_set_t select_legs(struct json_object *mirror, leg_set_t (*select_fn)(const struct legs *legs))
{
	const struct legs legs = legs_decode(mirror);

	return select_fn(&legs);
}

/* Until a superblock is read, the status has no regions, and two legs that stand for nothing. */
static unsigned count_legs_in_sync(struct json_object *mirror)
{
	return member_number(mirror, "regions") == 0 ? 0 : leg_set_count(select_legs(mirror, legs_in_sync));
}

static bool leg_is_slow(struct json_object *mirror, size_t number)
{
	const struct legs legs = legs_decode(mirror);

	return number < legs.count && legs.items[number].is_slow;
}

/* `leg` is the place of `value` in its array, if the metric has a series for each leg. */
static uint64_t convert(enum conversion conversion, struct json_object *object, struct json_object *value,
			size_t leg)
{
	uint64_t number = json_object_get_uint64(value);

	switch (conversion) {
	case NUMBER: return json_object_is_type(value, json_type_array) ? array_count(value) : number;
	case FLAG:
	case MILLISECONDS: break;
	case ONE:
	case LEG_NAMES: return 1;
	case REGION_BYTES: return number * member_number(object, "region_bytes");
	case IS_FAILED: return is_word(value, "failed");
	case IS_DEAD: return is_word(value, "D");
	case IS_COMPLETE: return is_word(value, "complete") || is_word(value, "repaired");
	case IS_VERIFYING: return number != 0 || member(object, "verifying_node") != NULL;
	case IS_WRITER: return !is_standby(object);
	case IS_USABLE: return check_is_usable(object);
	case NODE_HEALTH: return check_node_health(object);
	case MIRROR_HEALTH: return check_mirror_health(object);
	case LEGS_IN_SYNC: return count_legs_in_sync(object);
	case LEG_IS_UP: return leg < LEGS && leg_set_has(select_legs(object, legs_in_sync), (unsigned)leg);
	case LEG_HAS_FAILED:
		return leg < LEGS && leg_set_has(select_legs(object, legs_failed), (unsigned)leg);
	case LEG_HAS_RETURNED: return member(value, "returned_as") != NULL;
	case LEG_IS_SLOW: return leg_is_slow(object, leg);
	case LEG_IS_INCOMPLETE: return member_flag(value, "incomplete");
	case LEG_READ_FAILED: return member_flag(value, "read_failed");
	case LEG_WRITE_FAILED: return member_flag(value, "write_failed");
	case LEG_COPY_FAILED: return member_flag(value, "copy_failed");
	}
	return number;
}

static void print_head(FILE *out, const char *name, const char *type, const char *help)
{
	fprintf(out, "# HELP mirrorlogd_%s %s\n# TYPE mirrorlogd_%s %s\n", name, help, name, type);
}

/* The daemon has already replaced control characters, newlines included. */
static void print_label(FILE *out, char separator, const char *name, const char *text)
{
	fprintf(out, "%c%s=\"", separator, name);
	for (; *text != '\0'; text++) {
		if (*text == '\\' || *text == '"')
			fputc('\\', out);
		fputc(*text, out);
	}
	fputc('"', out);
}

/* A name can change, so the series of a managed leg have none, and the rules look it up in leg_info. */
static void print_disk_labels(FILE *out, const struct metric *metric, struct json_object *leg)
{
	struct disk_name disk = {member_text(leg, metric->scope == MANAGED ? "device" : "path"),
				 member_text(leg, "wwid")};
	struct last_name last;

	if (member(leg, "last_seen_as") != NULL) {
		(void)snprintf(last.text, sizeof(last.text), "%s", member_text(leg, "last_seen_as"));
		disk = last_name_split(&last);
	}
	if (metric->conversion == LEG_NAMES || member(leg, "path") != NULL)
		print_label(out, ',', "device", disk.path);
	if (metric->conversion == LEG_NAMES)
		print_label(out, ',', "wwid", disk.wwid);
}

/* `label_text` is the value of the metric's own label, if it has one. `leg` is the array's element, or NULL. */
static void print_sample(FILE *out, const struct metric *metric, struct json_object *object,
			 const char *label_text, struct json_object *leg, uint64_t number)
{
	fprintf(out, "mirrorlogd_%s", metric->name);
	if (metric->scope == MANAGED)
		print_label(out, '{', "mirror", member_text(object, "name"));
	else if (metric->scope == EXTERNAL)
		print_label(out, '{', "uuid", member_text(object, "uuid"));
	/* A refused table can have the UUID of a running mirror, and two series must not have the same labels. */
	if (metric->scope == EXTERNAL && member_flag(object, "refused"))
		print_label(out, ',', "refused", member_text(object, "name"));
	if (metric->label != NULL)
		print_label(out, metric->scope == NODE ? '{' : ',', metric->label, label_text);
	print_disk_labels(out, metric, leg);
	if (metric->scope != NODE || metric->label != NULL)
		fputc('}', out);
	if (metric->conversion == MILLISECONDS)
		fprintf(out, " %" PRIu64 ".%03" PRIu64 "\n", number / 1000, number % 1000);
	else
		fprintf(out, " %" PRIu64 "\n", number);
}

static struct json_object *find_value(struct json_object *object, const struct metric *metric)
{
	struct json_object *value;

	return json_pointer_get(object, metric->pointer, &value) == 0 ? value : NULL;
}

static void print_samples(FILE *out, const struct metric *metric, struct json_object *object)
{
	struct json_object *value = find_value(object, metric);
	char leg[24];

	if (metric->label == NULL) {
		print_sample(out, metric, object, "", NULL, convert(metric->conversion, object, value, 0));
	} else if (strcmp(metric->label, "leg") != 0) {
		print_sample(out, metric, object, member_text(object, metric->label), NULL,
			     convert(metric->conversion, object, value, 0));
	} else {
		for (size_t i = 0; i < array_count(value); i++) {
			struct json_object *item = json_object_array_get_idx(value, i);

			(void)snprintf(leg, sizeof(leg), "%zu", i);
			print_sample(out, metric, object, leg, item,
				     convert(metric->conversion, object, item, i));
		}
	}
}

static void print_metric(FILE *out, const struct metric *metric, struct json_object *status)
{
	struct json_object *objects = member(status, metric->scope == MANAGED ? "mirrors" : "logs");

	print_head(out, metric->name, metric->type, metric->help);
	if (metric->scope == NODE)
		print_samples(out, metric, status);
	else
		for (size_t i = 0; i < array_count(objects); i++)
			print_samples(out, metric, json_object_array_get_idx(objects, i));
}

static void print_presence(FILE *out, bool is_up, bool is_stopped)
{
	print_head(out, "up", "gauge", "The daemon answers.");
	fprintf(out, "mirrorlogd_up %d\n", is_up);
	print_head(out, "stopped", "gauge", "The daemon was stopped on purpose, and no mirror needs it.");
	fprintf(out, "mirrorlogd_stopped %d\n", is_stopped);
}

void metrics_print(FILE *out, struct json_object *status)
{
	print_presence(out, true, false);
	for (size_t i = 0; i < sizeof(metrics) / sizeof(metrics[0]); i++)
		print_metric(out, &metrics[i], status);
}

void metrics_absence_print(FILE *out, bool is_stopped)
{
	print_presence(out, false, is_stopped);
}
