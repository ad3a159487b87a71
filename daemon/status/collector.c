/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/status/collector.h"

#include <stdio.h>
#include <stdlib.h>

#include "common/memory.h"
#include "daemon/core/managed/status.h"
#include "daemon/port/control/json_add.h"
#include "daemon/port/disk/traits.h"
#include "daemon/port/system/log.h"
#include "daemon/port/system/service_manager.h"
#include "daemon/port/system/sysfs.h"
#include "daemon/status/external_monitor.h"
#include "daemon/status/leg_paths.h"
#include "daemon/status/managed_disk_warnings.h"
#include "daemon/status/managed_json.h"

struct collector {
	struct history *history;
	struct disk_warnings *disk_warnings;
	struct leg_paths *leg_paths;
	char external_summary[MONITOR_SUMMARY_BYTES];
	node_set_t members, missed; /* the second had to be waited for, and are not back */
};

static void log_line(int priority, const char *line)
{
	log_write(priority, "%s", line);
}

struct collector *collector_new(void)
{
	struct collector *collector = memory_new(sizeof(*collector));

	collector->history = history_new(log_line);
	collector->disk_warnings = disk_warnings_new();
	collector->leg_paths = leg_paths_new();
	return collector;
}

void collector_free(struct collector *collector)
{
	if (collector == NULL)
		return;
	history_free(collector->history);
	disk_warnings_free(collector->disk_warnings);
	leg_paths_free(collector->leg_paths);
	free(collector);
}

struct leg_namer collector_leg_namer(const struct collector *collector)
{
	return leg_paths_namer(collector->leg_paths);
}

struct incidents *collector_incidents(const struct collector *collector)
{
	return history_incidents(collector->history);
}

/* What the core cannot know: why the daemon is not serving yet, a changed node ID, and fencing. */
static void explain_ports(const struct status_source *source, struct core_status *status)
{
	struct status_trouble *trouble = &status->trouble;
	const char *fencing = NULL;
	node_id_t new_id = source->serving ? cluster_new_node_id(source->cluster) : NODE_NONE;

	status->starting = !source->serving;
	if (status->starting)
		status->fencing = source->fencing;
	if (source->serving && trouble->reason == REASON_NONE)
		fencing = cluster_fencing_trouble(source->cluster);
	if (source->core == NULL) {
		status_explain(trouble, REASON_COROSYNC, "waiting for corosync");
		status_help(trouble, "systemctl start corosync");
	} else if (status->starting) {
		status_explain(trouble, REASON_TABLES, "waiting for device-mapper");
		status_help(trouble, "dmsetup version");
	} else if (new_id != NODE_NONE) {
		status_explain(trouble, REASON_COROSYNC,
			       "the node ID has changed from %u to %u, so this daemon cannot join the others",
			       source->node, new_id);
		status_help(trouble, "restore the nodeid in corosync.conf, and restart corosync. Or "
				     "deactivate all mirrors here, then: systemctl restart mirrorlogd");
	} else if (fencing != NULL) {
		status_explain(trouble, REASON_FENCING, "%s", fencing);
	}
	listener_watch_explain(source->listeners, source->now_ns, trouble);
}

static node_set_t set_of(const node_id_t *nodes, unsigned count)
{
	node_set_t set = 0;

	for (unsigned i = 0; i < count; i++)
		set |= node_bit(nodes[i]);
	return set;
}

struct core_status *collector_status(struct collector *collector, const struct status_source *source)
{
	struct core_status *status;

	if (source->serving) {
		core_forget_stale_paths(source->core, sysfs_disk_is_gone);
		if (source->inspect_fn != NULL)
			core_inspect_devices(source->core, NULL, source->inspect_fn);
		core_refresh_spares(source->core, sysfs_disk_is_gone, traits_refresh);
	}
	status = source->serving ? core_status_new(source->core, source->now_ns) : calloc(1, sizeof(*status));
	if (status == NULL)
		return NULL;
	if (status->trouble.reason != REASON_NONE) {
		struct external_status *external = source->external_fn(source->context);

		monitor_correct_node(status, external);
		external_status_free(external);
	}
	collector->members = set_of(status->members, status->member_count);
	collector->missed = (collector->missed | set_of(status->silent, status->silent_count)) &
			    ~collector->members;
	explain_ports(source, status);
	disk_warnings_add(collector->disk_warnings, status);
	history_update_managed(collector->history, status, source->now_ns, source->wall_s);
	return status;
}

/* `status` is NULL for the periodic update. */
static void update_external(struct collector *collector, const struct status_source *source,
			    struct json_object *status)
{
	struct external_status *external = source->external_fn(source->context);
	const struct monitor_input input = {.external = external,
					    .node = source->node,
					    .fencing = source->fencing,
					    .boot = source->boot,
					    .namer = leg_paths_namer(collector->leg_paths),
					    .netlink = netlink_count(source->netlink),
					    .now_ns = source->now_ns,
					    .wall_s = source->wall_s};

	if (external != NULL)
		collector->missed |= set_of(external->awaited, external->awaited_count);
	monitor_update(collector->history, &input, status, collector->external_summary);
	/* Only now, because a new event may name a leg that has left with its table. */
	if (external != NULL)
		leg_paths_follow(collector->leg_paths, external);
	external_status_free(external);
}

static void add_node_list(struct json_object *object, const struct cluster *cluster)
{
	const struct listed_nodes *nodes = cluster != NULL ? cluster_listed_nodes(cluster) : NULL;
	struct json_object *list = array_add(object, "node_list");

	for (size_t i = 0; nodes != NULL && i < nodes->count; i++) {
		struct json_object *item = json_object_new_object();

		node_add(item, "node", nodes->ids[i]);
		text_add(item, "name", nodes->names[i]);
		json_object_array_add(list, item);
	}
}

static void add_set(struct json_object *object, const char *key, node_set_t nodes)
{
	struct json_object *list = array_add(object, key);

	NODE_FOREACH (node, nodes)
		json_object_array_add(list, json_object_new_uint64(node));
}

static void add_departures(struct json_object *object, const struct collector *collector,
			   const struct cluster *cluster)
{
	const struct departures left = cluster != NULL ? cluster_departures(cluster) : (struct departures){0};

	add_set(object, "lost_nodes", (left.down | (left.ended & collector->missed)) & ~collector->members);
	add_set(object, "stopped_nodes", left.ended & ~collector->missed & ~collector->members);
}

static void add_incidents(struct json_object *object, const struct incidents *incidents,
			  const struct core_status *status)
{
	struct json_object *mirrors = json_object_object_get(object, "mirrors");

	json_object_object_add(object, "incidents", incidents_json(incidents));
	for (size_t i = 0; i < status->mirror_count; i++)
		incidents_add_last(incidents, status->mirrors[i].name, json_object_array_get_idx(mirrors, i));
}

struct json_object *collector_json(struct collector *collector, const struct status_source *source,
				   const struct core_status *status, uint64_t clients_dropped)
{
	struct json_object *object = managed_status_json(status);

	number_add(json_object_object_get(object, "counters"), "control_clients_dropped", clients_dropped);
	if (source->wanted_fencing != source->fencing)
		text_add(object, "pending_fencing", FENCING_NAMES[source->wanted_fencing]);
	add_node_list(object, source->cluster);
	update_external(collector, source, object);
	/* Until the daemon serves, it may not have read the stored incidents. */
	if (source->serving)
		add_incidents(object, collector_incidents(collector), status);
	add_departures(object, collector, source->cluster);
	flag_add(object, "tracing", source->is_tracing);
	listener_watch_add_json(source->listeners, object);
	return object;
}

static void tell_service_manager(const struct core_status *status, const char *external_trouble)
{
	char text[STATUS_TEXT_BYTES + MIRROR_NAME_BYTES + 4];

	(void)snprintf(text, sizeof(text), "%s",
		       status->trouble.reason != REASON_NONE ? status->trouble.text
		       : *external_trouble != '\0'	     ? external_trouble
							     : "serving");
	for (size_t i = 0; i < status->mirror_count && status->trouble.reason == REASON_NONE; i++)
		if (status->mirrors[i].trouble.reason != REASON_NONE)
			(void)snprintf(text, sizeof(text), "%s: %s", status->mirrors[i].name,
				       status->mirrors[i].trouble.text);
	service_manager_set_status(text);
}

void collector_poll(struct collector *collector, const struct status_source *source)
{
	struct core_status *status = collector_status(collector, source);

	update_external(collector, source, NULL);
	if (status != NULL)
		tell_service_manager(status, collector->external_summary);
	core_status_free(status);
}
