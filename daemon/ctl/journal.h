/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Logs one line for each command that may change something, with its result. Only the queries of the command table are exempt, so a
 * new command is logged by default.
 */
#ifndef DAEMON_CTL_JOURNAL_H
#define DAEMON_CTL_JOURNAL_H

#include "daemon/ctl/input/command_table.h"

/* With these arguments the command only shows something. */
bool journal_is_query(const struct command *command, const struct arguments *arguments);

/* Call it before the parser reorders or changes the words. */
void journal_remember(int argc, char *argv[]);

/* Runs the command through `run_fn`. The line is written when it returns, or when a signal ends the process. */
enum exit_status journal_run(const struct command *command, command_fn *run_fn,
			     const struct arguments *arguments);

#endif
