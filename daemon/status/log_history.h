/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Follows external logs over time, as history.h does for managed mirrors: since when a reason has applied, and how
 * fast resync proceeds. A problem that lasts gets one line in the daemon's log, and another when it ends.
 */
#ifndef DAEMON_ADMIN_LOG_HISTORY_H
#define DAEMON_ADMIN_LOG_HISTORY_H

#include "daemon/status/external_diagnosis.h"
#include "daemon/status/history.h"

struct log_history;

struct log_history *log_history_new(history_say_fn *say_fn);
void log_history_free(struct log_history *history); /* NULL is allowed */

/* Record one log's diagnosis, and fill in its `since_s` and `copy_bytes_per_s`. */
void log_history_update(struct log_history *history, const struct external_log_status *log,
			struct diagnosis *diagnosis, uint64_t now_ns, uint64_t wall_s);

/* Forget the logs that were not updated since the previous call. */
void log_history_prune(struct log_history *history);

#endif
