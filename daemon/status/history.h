/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What one look at the status cannot tell: since when something is wrong, and how fast copying gets on.
 *
 * The log gets a line when a trouble has lasted for a while, with what it is and what helps, and one when it is over.
 */
#ifndef DAEMON_HISTORY_H
#define DAEMON_HISTORY_H

#include "daemon/core/managed/status.h"

struct history;

/* Takes a line for the log; `priority` as in syslog(3). */
typedef void history_say_fn(int priority, const char *line);

/* Ends the process when there is no memory, as history_look() does. */
struct history *history_new(history_say_fn *say_fn);
void history_free(struct history *history); /* NULL is allowed */

/* Look at the status: once a second, and before anybody gets it. Fills in `since_s` of each trouble and
 * `copy_bytes_per_s` of each mirror. `now_ns` never goes back, `wall_s` is for people. */
void history_look(struct history *history, struct core_status *status, uint64_t now_ns, uint64_t wall_s);

#endif
