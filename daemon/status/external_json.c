/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/status/external_json.h"

#include "common/duration.h"
#include "daemon/port/control/json_add.h"
#include "daemon/status/external_entries.h"
#include "daemon/status/problem.h"
#include "protocol/fields.h"

static struct json_object *object_append(struct json_object *array)
{
	struct json_object *element = json_object_new_object();

	json_object_array_add(array, element);
	return element;
}

/* --- logs --- */

static int compare_nodes(const void *a, const void *b)
{
	int64_t first = json_object_get_int64(*(struct json_object *const *)a);
	int64_t second = json_object_get_int64(*(struct json_object *const *)b);

	return (first > second) - (first < second);
}

static void add_members(struct json_object *object, const struct external_log_status *log)
{
	struct json_object *nodes = array_add(object, "active_nodes"),
			   *members = array_add(object, "members");

	for (size_t i = 0; i < log->member_count; i++) {
		struct json_object *member = object_append(members);

		json_object_array_add(nodes, json_object_new_uint64(log->members[i].node));
		node_add(member, "node", log->members[i].node);
		number_add(member, "resumed", log->members[i].tables);
		number_add(member, "marks", log->members[i].marked_regions);
		flag_add(member, "failed", log->members[i].failed);
	}
	json_object_array_sort(nodes, compare_nodes);
}

static void add_table(struct json_object *object, const struct external_table_status *table)
{
	struct json_object *failures;

	hex_add(object, "luid", table->luid);
	text_add(object, "name", table->name);
	text_add(object, "state", table->state);
	text_add(object, "membership", table->membership);
	number_add(object, "leg_count", table->leg_count);
	failures = array_add(object, "failures");
	for (unsigned bit = 1; bit != 0; bit <<= 1)
		if ((table->failures & bit) != 0)
			json_object_array_add(failures, json_object_new_string(diagnosis_failure_name(bit)));
	number_add(object, "held_regions", table->held_regions);
	number_add(object, "lingering_regions", table->lingering_regions);
	number_add(object, "waiting_requests", table->waiting_requests);
	text_add(object, "wait", diagnosis_wait_name(table->wait));
	node_add(object, "waits_for_node", table->wait_node);
	number_add(object, "oldest_wait_ms", table->wait_ns / NS_PER_MS);
}

static void add_tables(struct json_object *object, const struct external_log_status *log)
{
	struct json_object *tables = array_add(object, "tables");
	uint64_t held = 0, lingering = 0, waiting = 0;

	for (size_t i = 0; i < log->table_count; i++) {
		add_table(object_append(tables), &log->tables[i]);
		held += log->tables[i].held_regions;
		lingering += log->tables[i].lingering_regions;
		waiting += log->tables[i].waiting_requests;
	}
	number_add(object, "held_regions", held);
	number_add(object, "lingering_regions", lingering);
	number_add(object, "waiting_requests", waiting);
}

static void add_leg(struct json_object *object, const struct external_leg_status *leg, const char *path)
{
	text_add(object, "path", path);
	flag_add(object, "incomplete", leg->is_incomplete);
	flag_add(object, "read_failed", (leg->errors & LEG_ERROR_READ) != 0);
	flag_add(object, "write_failed", (leg->errors & LEG_ERROR_WRITE) != 0);
	flag_add(object, "copy_failed", (leg->errors & LEG_ERROR_COPY) != 0);
	if ((leg->errors & LEG_ERROR_COPY) == 0)
		return;
	number_add(object, "sector", leg->sector);
	flag_add(object, "sector_exact", leg->is_sector_exact);
}

/* The key "legs" is not available, because clients tell managed mirrors by it. */
static void add_legs(struct json_object *object, const struct external_table_status *table,
		     const struct leg_namer *namer)
{
	struct json_object *devices = array_add(object, "leg_devices"),
			   *waits = array_add(object, "leg_wait_ms"),
			   *states = array_add(object, "leg_states");
	char device[32];

	for (const struct external_leg_status *leg = table->legs; leg < table->legs + table->leg_count;
	     leg++) {
		const char *wwid = namer->wwid_fn != NULL ? namer->wwid_fn(namer->context, leg->device)
							  : NULL;
		struct json_object *state = object_append(states);

		(void)snprintf(device, sizeof(device), "%u:%u", leg->device.major, leg->device.minor);
		json_object_array_add(devices, json_object_new_string(device));
		json_object_array_add(waits, json_object_new_uint64(leg->wait_ns / NS_PER_MS));
		add_leg(state, leg, leg_path(namer, leg->device).text);
		text_add(state, "wwid", wwid != NULL ? wwid : "");
	}
}

static void add_device_names(struct json_object *object, const struct external_log_status *log)
{
	for (const struct external_table_status *table = log->tables; table < log->tables + log->table_count;
	     table++) {
		struct json_object *names;

		if (!table->rival.is_by_name)
			continue;
		names = array_add(object, "device_names");
		for (unsigned i = 0; i <= table->leg_count; i++)
			json_object_array_add(names, json_object_new_string(table->device_names[i]));
		return;
	}
}

/* Rounded down, so that 100 means that nothing is left to copy. */
static void add_percent(struct json_object *object, const struct external_log_status *log)
{
	unsigned hundredths = log->regions == 0 ? 0 : (unsigned)(log->synced_regions * 10000 / log->regions);
	char text[16];

	(void)snprintf(text, sizeof(text), "%u.%02u", hundredths / 100, hundredths % 100);
	json_object_object_add(object, "synced_percent", json_object_new_double_s(hundredths / 100.0, text));
}

static void add_regions(struct json_object *object, const struct external_log_status *log)
{
	number_add(object, "size_bytes", log->length_sectors * SECTOR_BYTES);
	number_add(object, "region_count", log->regions);
	number_add(object, "region_size_sectors", log->region_sectors);
	flag_add(object, "known", log->known);
	add_percent(object, log);
	number_add(object, "synced_regions", log->synced_regions);
	number_add(object, "unsynced_regions", log->unsynced_regions);
	number_add(object, "repair_regions", log->repair_regions);
	number_add(object, "blocked_regions", log->blocked_regions);
	number_add(object, "claimed_regions", log->claimed_regions);
	json_object_object_add(object, "first_claimed_region",
			       log->claimed_regions == 0 ? NULL : json_object_new_uint64(log->first_claimed));
	number_add(object, "repaired_regions", log->repaired_regions);
	number_add(object, "repair_rate", log->repair_rate_bytes);
}

void external_json_add_log(struct json_object *status, const struct external_log_status *log,
			   const struct diagnosis *diagnosis, const struct leg_namer *namer)
{
	struct json_object *object = object_append(json_object_object_get(status, "logs"));
	char device[32] = "";

	if (log->disk)
		(void)snprintf(device, sizeof(device), "%u:%u", log->device.major, log->device.minor);
	text_add(object, "uuid", log->uuid);
	text_add(object, "name", diagnosis->name);
	text_add(object, "state", diagnosis->state);
	problem_add(object, external_problem(diagnosis));
	number_add(object, "oldest_wait_ms", diagnosis->wait_ns / NS_PER_MS);
	flag_add(object, "refused", external_entry_is_refused(log));
	flag_add(object, "pvmove", diagnosis->table->is_pvmove);
	add_legs(object, diagnosis->table, namer);
	add_device_names(object, log);
	flag_add(object, "disk", log->disk);
	text_add(object, "device", device);
	text_add(object, "health", log->device_failed ? "D" : "A");
	add_regions(object, log);
	number_add(object, "copy_bytes_per_s", diagnosis->copy_bytes_per_s);
	node_add(object, "leader", log->leader);
	hex_add(object, "digest", log->digest);
	add_members(object, log);
	add_tables(object, log);
}

/* --- the node --- */

void external_json_add_leg_events(struct json_object *status, const struct leg_events *events)
{
	struct json_object *array = array_add(status, "leg_events");

	for (const struct leg_event *event = events->items; event < events->items + events->count; event++) {
		struct json_object *object = object_append(array);

		number_add(object, "at_s", event->at_s);
		text_add(object, "uuid", event->error.uuid);
		text_add(object, "name", event->error.name);
		number_add(object, "leg", event->error.position);
		add_leg(object, &event->error.leg, event->path.text);
		text_add(object, "text", event->text.text);
	}
}

static void add_counters(struct json_object *status, const struct external_status *external,
			 const struct netlink_counts *netlink)
{
	struct json_object *counters = json_object_object_get(status, "counters");
	struct json_object *queues = json_object_new_object();

	number_add(counters, "netlink_requests", netlink->requests);
	number_add(counters, "netlink_replies", netlink->replies);
	number_add(counters, "netlink_malformed", netlink->malformed);
	number_add(counters, "netlink_overflows", netlink->overflows);
	number_add(counters, "netlink_former", netlink->former);
	number_add(counters, "netlink_dropped", netlink->dropped);
	number_add(status, "requests", external->requests);
	number_add(status, "messages_sent", external->frames_sent);
	number_add(status, "messages_delivered", external->frames_delivered);
	number_add(status, "device_writes", external->device_writes);
	number_add(status, "device_write_bytes", external->device_write_bytes);
	number_add(queues, "requests_dropped", external->requests_dropped);
	number_add(queues, "records_waiting", external->queued_records);
	number_add(queues, "bytes_waiting", external->queued_bytes);
	json_object_object_add(status, "queues", queues);
}

void external_json_add_node(struct json_object *status, const struct external_status *external,
			    const struct netlink_counts *netlink, uint64_t boot)
{
	struct json_object *group = json_object_new_object();

	/* The core for managed mirrors lists only the nodes that can use one. */
	for (unsigned i = 0; i < external->member_count; i++)
		if (external->members[i] > SLOTS_MAX)
			json_object_array_add(json_object_object_get(status, "members"),
					      json_object_new_uint64(external->members[i]));
	hex_add(status, "boot_id", boot);
	flag_add(status, "repair_paused", external->repair_paused);
	add_counters(status, external, netlink);
	nodes_add(group, "members", external->members, external->member_count);
	nodes_add(group, "awaited_nodes", external->awaited, external->awaited_count);
	flag_add(group, "checkpointed", external->connected && external->checkpointed);
	number_add(group, "views", external->views);
	json_object_object_add(status, "external", group);
	(void)array_add(status, "logs");
}
