/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Whether a command has changed anything, and the --json of the commands that print no JSON themselves. A command that succeeds
 * counts as a change unless it has called unchanged().
 */
#ifndef DAEMON_CTL_OUTCOME_H
#define DAEMON_CTL_OUTCOME_H

#include <json-c/json.h>

#include "daemon/ctl/client/connection.h"
#include "daemon/ctl/input/command_table.h"

/* Prints "unchanged: " and the state that the command has found to hold already. Returns STATUS_GOOD. */
[[gnu::format(printf, 1, 2)]] enum exit_status unchanged(const char *format, ...);

/*
 * Prints the daemon's answer to a change, frees it, and returns its status. If the result held already,
 * `subject`, which may be empty, and `state` describe it.
 */
enum exit_status outcome_of_answer(struct answer *answer, const char *subject, const char *state);

/* The object that --json will print, to which a command can add members. It is borrowed. */
struct json_object *outcome_members(void);

/* Runs the command. With --json, its text becomes a member of one object, or goes to stderr if the command fails. */
enum exit_status outcome_run(const struct command *command, command_fn *run_fn,
			     const struct arguments *arguments);

#endif
