/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Follows the node, its managed mirrors and its external logs over time: since when a problem has lasted, and how fast
 * resync proceeds. A problem that lasts gets one line in the daemon's log, and another when it ends. A loss of redundancy
 * is an error, and ends when all legs are in sync.
 *
 * Update it once a second, and before a status is shown. `now_ns` never goes back; `wall_s` is for people.
 */
#ifndef DAEMON_STATUS_HISTORY_H
#define DAEMON_STATUS_HISTORY_H

#include "daemon/core/managed/status.h"
#include "daemon/status/external_diagnosis.h"
#include "daemon/status/incidents.h"

struct history;

/* Takes a line for the log; `priority` as in syslog(3). */
typedef void history_say_fn(int priority, const char *line);

/* This and the updates end the process when there is no memory. */
struct history *history_new(history_say_fn *say_fn);
void history_free(struct history *history); /* NULL is allowed */

/* The record of incidents, which belongs to the history and follows its updates. */
struct incidents *history_incidents(const struct history *history);

/* Record the node and all its managed mirrors, and fill in their `since_s` and `copy_bytes_per_s`. */
void history_update_managed(struct history *history, struct core_status *status, uint64_t now_ns,
			    uint64_t wall_s);

/* The same for one entry of an external log. */
void history_update_external(struct history *history, const struct external_log_status *log,
			     struct diagnosis *diagnosis, uint64_t now_ns, uint64_t wall_s);

/* An error on a leg of an external table, with what can be found out only soon after it. */
struct leg_event {
	struct external_leg_event error;
	uint64_t at_s;
	struct leg_text path, text;
};

struct leg_events {
	struct leg_event items[EXTERNAL_LEG_EVENTS]; /* oldest first */
	size_t count;
};

/* Keep the events that are new in this status; the core has logged them. They outlast their tables. */
void history_update_leg_events(struct history *history, const struct external_status *status,
			       const struct leg_namer *namer, uint64_t now_ns, uint64_t wall_s);
const struct leg_events *history_leg_events(const struct history *history);

/* Forget the external logs that were not updated since the previous call. */
void history_prune_external(struct history *history);

#endif
