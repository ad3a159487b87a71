/* SPDX-License-Identifier: GPL-2.0-or-later */
#include <string.h>
#include <time.h>

#include "common/printable.h"
#include "common/types.h"
#include "daemon/ctl/client/members.h"
#include "daemon/ctl/monitor/watch.h"
#include "protocol/settings.h"

/* A change of one of these, or of a setting, is an event. Counters change all the time. */
static const char *const node_members[] = {"connected",	      "quorate",       "reason",
					   "members",	      "silent_nodes",  "copy_paused",
					   "copy_rate_bytes", "repair_paused", NULL};
static const char *const mirror_members[] = {"uuid",
					     "state",
					     "active",
					     "reason",
					     "waits_for_node",
					     "legs",
					     "size_bytes",
					     "verifying",
					     "active_nodes",
					     "io_errors",
					     "mismatched_regions",
					     "unreadable_regions",
					     "last_verify",
					     "lost_writes_s",
					     NULL};
static const char *const log_members[] = {"name",	"state",  "reason",	  "waits_for_node", "health",
					  "size_bytes", "leader", "active_nodes", "repair_rate",    NULL};

#define NODE_KEY       ""  /* no mirror has this name */
#define LOG_KEY_PREFIX '/' /* nor one that begins with this; the UUID of an external log follows */

/* Takes over `object`; NULL: the event has none. */
static void line_print(FILE *out, const char *event, const char *key, struct json_object *object)
{
	struct json_object *line = json_object_new_object();
	time_t now = time(NULL);
	char text[32];
	struct tm utc;

	(void)strftime(text, sizeof(text), "%FT%TZ", gmtime_r(&now, &utc));
	json_object_object_add(line, "time", json_object_new_string(text));
	json_object_object_add(line, "event", json_object_new_string(event));
	if (object != NULL)
		json_object_object_add(line, key, object);
	fprintf(out, "%s\n", json_object_to_json_string_ext(line, JSON_C_TO_STRING_NOSLASHESCAPE));
	json_object_put(line);
}

static struct json_object *values_of(struct json_object *object, const char *const *keys)
{
	struct json_object *values = json_object_new_array();

	for (; *keys != NULL; keys++)
		json_object_array_add(values, json_object_get(member(object, *keys)));
	for (unsigned number = 0; number < SETTINGS_KNOWN; number++)
		json_object_array_add(values, json_object_get(member(object, setting_table[number].key)));
	return values;
}

/* Print the object when it is new, or differs from what was seen. */
static void look(FILE *out, struct json_object *seen, const char *name, const char *key,
		 struct json_object *object, const char *const *keys)
{
	struct json_object *before = member(seen, name), *now = values_of(object, keys);

	if (before == NULL || !json_object_equal(before, now))
		line_print(out, before == NULL ? "state" : "change", key, json_object_get(object));
	json_object_object_add(seen, name, now);
}

/* The status without its mirrors and logs, which have lines of their own. */
static struct json_object *node_of(struct json_object *status)
{
	struct json_object *node = json_object_new_object();

	json_object_object_foreach(status, key, value)
	{
		if (strcmp(key, "mirrors") != 0 && strcmp(key, "logs") != 0)
			json_object_object_add(node, key, json_object_get(value));
	}
	return node;
}

static bool has_log(struct json_object *status, const char *uuid)
{
	struct json_object *logs = member(status, "logs");

	for (size_t i = 0; i < array_count(logs); i++)
		if (strcmp(member_text(json_object_array_get_idx(logs, i), "uuid"), uuid) == 0)
			return true;
	return false;
}

static void look_at_logs(FILE *out, struct json_object *seen, struct json_object *logs)
{
	for (size_t i = 0; i < array_count(logs); i++) {
		struct json_object *log = json_object_array_get_idx(logs, i);
		char key[PRINTABLE_BYTES(LOG_UUID_BYTES) + 1];

		(void)snprintf(key, sizeof(key), "%c%s", LOG_KEY_PREFIX, member_text(log, "uuid"));
		look(out, seen, key, "log", log, log_members);
	}
}

static void look_for_gone(FILE *out, struct json_object *seen, struct json_object *status)
{
	json_object_object_foreach(seen, name, value)
	{
		bool is_log = name[0] == LOG_KEY_PREFIX;

		(void)value;
		if (strcmp(name, NODE_KEY) == 0 ||
		    (is_log ? has_log(status, name + 1) : status_mirror(status, name) != NULL))
			continue;
		line_print(out, is_log ? "log-gone" : "gone", is_log ? "uuid" : "name",
			   json_object_new_string(is_log ? name + 1 : name));
		json_object_object_del(seen, name); /* json-c allows it for the member that the loop is at */
	}
}

void events_print(struct events *events, FILE *out, struct json_object *status)
{
	struct json_object *mirrors = member(status, "mirrors"), *node;

	if (status == NULL) {
		if (!events->no_daemon)
			line_print(out, "no-daemon", NULL, NULL);
		events->no_daemon = true;
		json_object_put(events->seen);
		events->seen = NULL;
		return;
	}
	events->no_daemon = false;
	if (events->seen == NULL)
		events->seen = json_object_new_object();
	node = node_of(status);
	look(out, events->seen, NODE_KEY, "node", node, node_members);
	json_object_put(node);
	for (size_t i = 0; i < array_count(mirrors); i++) {
		struct json_object *mirror = json_object_array_get_idx(mirrors, i);

		look(out, events->seen, member_text(mirror, "name"), "mirror", mirror, mirror_members);
	}
	look_at_logs(out, events->seen, member(status, "logs"));
	look_for_gone(out, events->seen, status);
}
