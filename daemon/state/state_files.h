/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The state directory: node records, the debts of external logs and the results of their verify runs, the
 * fencing modes of other nodes, and the record of incidents. It may lie on a disk that hangs, so only threads touch it.
 */
#ifndef DAEMON_STATE_STATE_FILES_H
#define DAEMON_STATE_STATE_FILES_H

#include <json-c/json.h>

#include "daemon/core/external/external.h"
#include "daemon/port/port.h"
#include "protocol/node_record.h"

struct state_files;

/* `dir` is borrowed, and created by the first write. Returns 0 or a negative errno. */
int state_files_open(const struct port_config *config, const char *dir, struct state_files **ret_files);

/* Waits a moment for the remaining writes. NULL is allowed. */
void state_files_close(struct state_files *files);

struct stored_state {
	struct stored_record {
		char name[UUID_TEXT_BYTES];
		time_t written_s;
		bool is_live; /* it is readable, and its mirror was not destroyed or released */
		uint8_t sector[SECTOR_BYTES]; /* zeroes where the file could not be read */
		struct last_names names;
	} records
	    [NODE_RECORDS_MAX]; /* the live ones take precedence, and then those that were written last */
	size_t record_count;
	size_t omitted_count; /* live records that found no place */
	struct node_fencing nodes[EXTERNAL_NODES_MAX];
	size_t node_count;
	struct stored_debt *debts; /* the caller frees it */
	size_t debt_count;
	struct json_object *incidents, *verify; /* NULL if none could be read; the caller frees them */
};

/*
 * It is empty if the directory does not answer in time, which is short if I/O waits for this daemon. The debts then follow as
 * EVENT_DEBT_FOUND. The caller frees it.
 */
struct stored_state *state_files_load(struct state_files *files, bool is_urgent);

/* EFFECT_STORE, EFFECT_DEBT and EFFECT_REMEMBER_FENCING. */
void state_files_perform(struct state_files *files, const struct effect *effect);

/* Replaces INCIDENTS_FILE or VERIFY_FILE, and takes over the caller's reference to `json`. */
void state_files_store_json(struct state_files *files, const char *name, struct json_object *json);

/*
 * Returns true if the record of incidents could not be written, as on a full file system, and it is time to
 * store it again. `now_ns` is a time of CLOCK_BOOTTIME. `files` may be NULL.
 */
bool state_files_incidents_are_due(const struct state_files *files, uint64_t now_ns);

#endif
