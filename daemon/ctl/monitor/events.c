/* SPDX-License-Identifier: GPL-2.0-or-later */
#include <string.h>
#include <time.h>

#include "daemon/ctl/client/external.h"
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
					     "role",
					     "writers",
					     "io_errors",
					     "mismatched_regions",
					     "unreadable_regions",
					     "last_verify",
					     "lost_writes_s",
					     NULL};
static const char *const log_members[] = {"name",	 "state",      "reason",    "waits_for_node",
					  "health",	 "size_bytes", "leader",    "active_nodes",
					  "repair_rate", "leg_states", "verifying", "last_verify",
					  NULL};

#define NODE_KEY	   ""  /* no mirror has this name */
#define LOG_KEY_PREFIX	   '/' /* nor one that begins with this; the key of an external log follows */
#define REFUSED_KEY_PREFIX '!' /* instead, for a refused table */
#define LEG_EVENTS_KEY	   ":"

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

/* The status without its mirrors, logs and leg events, which have lines of their own, and without past incidents. */
static struct json_object *node_of(struct json_object *status)
{
	struct json_object *node = json_object_new_object();

	json_object_object_foreach(status, key, value)
	{
		if (strcmp(key, "mirrors") != 0 && strcmp(key, "logs") != 0 &&
		    strcmp(key, "leg_events") != 0 && strcmp(key, "incidents") != 0)
			json_object_object_add(node, key, json_object_get(value));
	}
	return node;
}

static const char *seen_key(struct json_object *log, char ret_key[LOG_KEY_BYTES + 1])
{
	ret_key[0] = member_flag(log, "refused") ? REFUSED_KEY_PREFIX : LOG_KEY_PREFIX;
	(void)log_key(log, ret_key + 1);
	return ret_key;
}

static bool has_log(struct json_object *status, const char *key)
{
	struct json_object *logs = member(status, "logs");
	char other[LOG_KEY_BYTES + 1];

	for (size_t i = 0; i < array_count(logs); i++)
		if (strcmp(seen_key(json_object_array_get_idx(logs, i), other), key) == 0)
			return true;
	return false;
}

static void look_at_logs(FILE *out, struct json_object *seen, struct json_object *logs)
{
	for (size_t i = 0; i < array_count(logs); i++) {
		struct json_object *log = json_object_array_get_idx(logs, i);
		char key[LOG_KEY_BYTES + 1];

		look(out, seen, seen_key(log, key), "log", log, log_members);
	}
}

static bool contains(struct json_object *array, struct json_object *item)
{
	for (size_t i = 0; i < array_count(array); i++)
		if (json_object_equal(json_object_array_get_idx(array, i), item))
			return true;
	return false;
}

static void look_at_leg_events(FILE *out, struct json_object *seen, struct json_object *leg_events)
{
	for (size_t i = 0; i < array_count(leg_events); i++) {
		struct json_object *event = json_object_array_get_idx(leg_events, i);

		if (!contains(member(seen, LEG_EVENTS_KEY), event))
			line_print(out, "leg-error", "leg", json_object_get(event));
	}
	json_object_object_add(seen, LEG_EVENTS_KEY, json_object_get(leg_events));
}

static void look_for_gone(FILE *out, struct json_object *seen, struct json_object *status)
{
	json_object_object_foreach(seen, name, value)
	{
		bool is_log = name[0] == LOG_KEY_PREFIX || name[0] == REFUSED_KEY_PREFIX;

		(void)value;
		if (strcmp(name, NODE_KEY) == 0 || strcmp(name, LEG_EVENTS_KEY) == 0 ||
		    (is_log ? has_log(status, name) : status_mirror(status, name) != NULL))
			continue;
		if (name[0] == REFUSED_KEY_PREFIX)
			line_print(out, "refused-gone", "name",
				   json_object_new_string(name + strcspn(name, " ") + 1));
		else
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
	look_at_leg_events(out, events->seen, member(status, "leg_events"));
	look_at_logs(out, events->seen, member(status, "logs"));
	look_for_gone(out, events->seen, status);
}
