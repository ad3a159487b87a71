/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "tests/unit/unit.h"

#include "tests/unit/monitored_node.h"

#include <stdio.h>
#include <stdlib.h>

#include "daemon/ctl/monitor/status_text.h"
#include "daemon/status/managed_json.h"

#define NOON 1766059200 /* 2025-12-18 12:00 UTC */

static struct monitored_node the_node;

static void on_line(int priority, const char *line)
{
	size_t size = strlen(the_node.logged);

	(void)priority;
	(void)snprintf(the_node.logged + size, sizeof(the_node.logged) - size, "%s\n", line);
}

static const char *find_path(void *context, struct device_id device)
{
	(void)context;
	if (device.major != 8)
		return NULL;
	return device.minor == 0 ? "/dev/sda" : "/dev/sdb";
}

static const char *find_wwid(void *context, struct device_id device)
{
	(void)context;
	return device.major == 8 && device.minor == 16 ? "naa.b" : NULL;
}

int node_set_up(void **state)
{
	struct monitored_node *node = &the_node;

	(void)setenv("TZ", "UTC", 1);
	*node = (struct monitored_node){
	    .managed = {.node = 1, .connected = true, .quorate = true, .members = {1, 2}, .member_count = 2},
	    .external = {.connected = true,
			 .quorate = true,
			 .checkpointed = true,
			 .members = {1, 2},
			 .member_count = 2,
			 .logs = &node->log,
			 .log_count = 1},
	    .log = {.uuid = "m-log",
		    .disk = true,
		    .device = {253, 4},
		    .length_sectors = 2097152,
		    .region_sectors = 1024,
		    .regions = 2048,
		    .known = true,
		    .synced_regions = 2048,
		    .leader = 2,
		    .members = node->members,
		    .member_count = 2,
		    .tables = node->tables,
		    .table_count = 1},
	    .tables = {{.luid = 1,
			.name = "m",
			.state = "resumed",
			.membership = "member",
			.leg_count = 2,
			.handle_errors = true,
			.legs = {{.device = {8, 0}}, {.device = {8, 16}}}},
		       {.luid = 2, .state = "constructed", .membership = "idle"}},
	    .members = {{.node = 1, .tables = 1}, {.node = 2, .tables = 1}},
	    .history = history_new(on_line),
	};
	*state = node;
	return 0;
}

int node_tear_down(void **state)
{
	struct monitored_node *node = *state;

	history_free(node->history);
	json_object_put(node->status);
	json_object_put(node->events.seen);
	return 0;
}

struct json_object *node_look(struct monitored_node *node)
{
	const struct monitor_input input = {.external = &node->external,
					    .node = node->managed.node,
					    .fencing = node->fencing,
					    .namer = {.path_fn = find_path, .wwid_fn = find_wwid},
					    .boot = 0xb007,
					    .now_ns = (100 + node->seconds) * CORE_NS_PER_S,
					    .wall_s = NOON + node->seconds};
	struct json_tokener *tokener = json_tokener_new();
	struct json_object *sent;

	node->seconds++;
	monitor_correct_node(&node->managed, &node->external);
	sent = managed_status_json(&node->managed);
	monitor_update(node->history, &input, sent, node->summary);
	json_object_put(node->status);
	json_tokener_set_flags(tokener, JSON_TOKENER_STRICT | JSON_TOKENER_VALIDATE_UTF8);
	node->status = json_tokener_parse_ex(tokener, json_object_to_json_string(sent), -1);
	assert_non_null(node->status);
	json_tokener_free(tokener);
	json_object_put(sent);
	return node->status;
}

static FILE *print_begin(struct monitored_node *node)
{
	FILE *out = fmemopen(node->printed, sizeof(node->printed), "w");

	assert_non_null(out);
	node->printed[0] = '\0';
	(void)node_look(node);
	return out;
}

static const char *print_end(struct monitored_node *node, FILE *out)
{
	assert_int_equal(fclose(out), 0);
	return node->printed;
}

const char *node_text(struct monitored_node *node)
{
	FILE *out = print_begin(node);

	status_text_print(out, node->status, NOON);
	return print_end(node, out);
}

const char *node_check(struct monitored_node *node, const char *name)
{
	FILE *out = print_begin(node);

	node->health = check_print(out, node->status, name, true);
	return print_end(node, out);
}

const char *node_metrics(struct monitored_node *node)
{
	FILE *out = print_begin(node);

	metrics_print(out, node->status);
	return print_end(node, out);
}

const char *node_events(struct monitored_node *node)
{
	FILE *out = print_begin(node);

	events_print(&node->events, out, node->status);
	return print_end(node, out);
}

const char *node_member(struct monitored_node *node, const char *pointer)
{
	struct json_object *value = NULL;

	if (json_pointer_get(node_look(node), pointer, &value) != 0)
		fail_msg("the status has no %s", pointer);
	return json_object_to_json_string_ext(value, JSON_C_TO_STRING_PLAIN);
}

void assert_contains(const char *text, const char *part)
{
	if (strstr(text, part) == NULL)
		fail_msg("'%s' is not in:\n%s", part, text);
}

void assert_lacks(const char *text, const char *part)
{
	if (strstr(text, part) != NULL)
		fail_msg("'%s' is in:\n%s", part, text);
}
