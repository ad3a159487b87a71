/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Finding external logs in the status of a daemon. */
#ifndef DAEMON_CTL_EXTERNAL_H
#define DAEMON_CTL_EXTERNAL_H

#include <json-c/json.h>

#include "common/printable.h"
#include "common/types.h"

#define LOG_KEY_BYTES (2 * PRINTABLE_BYTES(LOG_UUID_BYTES))

/* True if `word` is the UUID of the log or the name of one of its devices, either raw or as the status shows it.
 * `log` may also be an element of "leg_events". */
bool log_is_called(struct json_object *log, const char *word);

/* The first such log, borrowed from `status`; NULL if there is none. A refused table comes last. */
struct json_object *status_log(struct json_object *status, const char *word);

/* Tells an element of "logs" from one of "mirrors". */
bool is_external_log(struct json_object *mirror);

/* Returns the number of regions of either kind of mirror. */
uint64_t mirror_regions(struct json_object *mirror);

/* The name of the log's device, or its UUID if no table has been resumed yet. */
const char *log_title(struct json_object *log);

/* Tells the elements of "logs" apart: the UUID, and for a refused table also a space and its name. Returns `ret_key`. */
const char *log_key(struct json_object *log, char ret_key[LOG_KEY_BYTES]);

/* If `name` is an external table and not a managed mirror, complain that the command does not apply to it. */
bool complain_if_external(struct json_object *status, const char *name);

#endif
