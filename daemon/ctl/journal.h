/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Logs one line for each command that may change something, with its result. Only the queries that journal.c lists are exempt, so a
 * new command is logged by default.
 */
#ifndef DAEMON_CTL_JOURNAL_H
#define DAEMON_CTL_JOURNAL_H

#include "daemon/ctl/commands.h"

/* Call it before the parser reorders or changes the words. */
void journal_remember(int argc, char *argv[]);

/* Runs the command that is called `name`. The line is written when it returns, or when a signal ends the process. */
enum exit_status journal_run(const char *name, command_fn *run_fn, const struct arguments *arguments);

#endif
