/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The status of a daemon for programs that watch it: monitoring, Prometheus, scripts. */
#ifndef DAEMON_CTL_WATCH_H
#define DAEMON_CTL_WATCH_H

#include <stdio.h>

#include <json-c/json.h>

/* Exit status of a monitoring plugin. */
enum health { HEALTH_OK = 0, HEALTH_WARNING = 1, HEALTH_CRITICAL = 2, HEALTH_UNKNOWN = 3 };

const char *health_word(enum health health);

/* What check_print() finds and says of one mirror or external log. */
enum health check_mirror_health(struct json_object *mirror);
void check_mirror_print(FILE *out, struct json_object *mirror);

/* The same for the node itself, from the whole status. A node that is OK prints nothing. */
enum health check_node_health(struct json_object *status);
void check_node_print(FILE *out, struct json_object *status);

/* The mirror or external table passes I/O through its device on this node or, for a standby, on a writer. */
bool check_is_usable(struct json_object *mirror);

/*
 * Print one line for monitoring. With a `name`, that mirror or external table has to be usable; NULL: any may be,
 * or none. `is_recorded` says that this node has a record of a managed mirror with that name.
 */
enum health check_print(FILE *out, struct json_object *status, const char *name, bool is_recorded);

/* Print the text format of Prometheus. */
void metrics_print(FILE *out, struct json_object *status);

/* The same when no daemon answers. `is_stopped` means that this is on purpose; see absence.h. */
void metrics_absence_print(FILE *out, bool is_stopped);

/* What was printed so far; begins as zeroes. The caller ends it with json_object_put(seen). */
struct events {
	struct json_object *seen;
	bool no_daemon;
};

/* Print what has changed since the last call, as lines of JSON; at first everything. `status` is NULL when no daemon
 * answers. */
void events_print(struct events *events, FILE *out, struct json_object *status);

#endif
