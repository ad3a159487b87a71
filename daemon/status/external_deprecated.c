/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/status/external_deprecated.h"

#include <stdlib.h>
#include <string.h>

#include "daemon/port/control/json_add.h"

static struct json_object *get(struct json_object *object, const char *key)
{
	return json_object_object_get(object, key);
}

static void alias_add(struct json_object *object, const char *old_key, const char *key)
{
	json_object_object_add(object, old_key, json_object_get(get(object, key)));
}

/* "instances" counted tables in any state. Other nodes now announce only their resumed tables. */
static void member_keys_add(struct json_object *member, struct json_object *log, struct json_object *own_node)
{
	text_add(member, "state", "member");
	if (json_object_equal(get(member, "node"), own_node))
		number_add(member, "instances", json_object_array_length(get(log, "tables")));
	else
		alias_add(member, "instances", "resumed");
}

static void log_keys_add(struct json_object *log, struct json_object *own_node)
{
	struct json_object *members = get(log, "members");

	alias_add(log, "ghost_regions", "repair_regions");
	alias_add(log, "failed_regions", "blocked_regions");
	alias_add(log, "repair_region", "first_claimed_region");
	alias_add(log, "writer", "leader");
	alias_add(log, "recoverer", "leader");
	alias_add(log, "waits_for", "text");
	for (size_t i = 0; i < json_object_array_length(members); i++)
		member_keys_add(json_object_array_get_idx(members, i), log, own_node);
}

/* Daemons no longer exchange boot IDs for external tables, so that of another node is 0. */
static void nodes_append(struct json_object *status, struct json_object *ids, const char *state)
{
	for (size_t i = 0; i < json_object_array_length(ids); i++) {
		struct json_object *id = json_object_array_get_idx(ids, i), *node = json_object_new_object();

		json_object_object_add(node, "node", json_object_get(id));
		text_add(node, "state", state);
		if (json_object_equal(id, get(status, "node")))
			json_object_object_add(node, "boot_id", json_object_get(get(status, "boot_id")));
		else
			hex_add(node, "boot_id", 0);
		json_object_array_add(get(status, "nodes"), node);
	}
}

void deprecated_keys_add(struct json_object *status)
{
	struct json_object *external = get(status, "external"), *logs = get(status, "logs");
	struct json_object *queues = get(status, "queues");
	bool ready = json_object_get_boolean(get(external, "checkpointed"));
	uint64_t digest = 0;

	flag_add(status, "ready", ready);
	flag_add(status, "active", ready && json_object_get_boolean(get(status, "quorate")));
	number_add(status, "epoch", json_object_get_uint64(get(external, "views")));
	alias_add(status, "waits_for", "text");
	(void)array_add(status, "nodes");
	nodes_append(status, get(external, "members"), ready ? "ready" : "joining");
	nodes_append(status, get(external, "awaited_nodes"), "undecided");
	number_add(queues, "records_dropped", 0);
	number_add(queues, "backlog_bytes", 0);
	number_add(queues, "backlog_overflows", 0);
	for (size_t i = 0; i < json_object_array_length(logs); i++) {
		struct json_object *log = json_object_array_get_idx(logs, i);

		log_keys_add(log, get(status, "node"));
		digest += strtoull(json_object_get_string(get(log, "digest")), NULL, 16);
	}
	hex_add(status, "digest", digest);
}
