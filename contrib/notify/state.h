/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What one run leaves for the next: a JSON object for each topic. */
#ifndef CONTRIB_NOTIFY_STATE_H
#define CONTRIB_NOTIFY_STATE_H

#include <json-c/json.h>

/* Waits for another run to end. The lock lasts as long as the process. Logs a failure. */
bool state_lock(void);

/* The result has the object "told". A missing or damaged file counts as empty. */
struct json_object *state_load(const char *topic);

/* The state is kept in /run, so that a full disk does not repeat messages. A durable one also survives a reboot, and so does
 * one that finds no room there. If neither place has room, it goes to /dev/shm. */
void state_save(const char *topic, struct json_object *state, bool is_durable);

#endif
