/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Reads the command line of mirrorlogctl, without a look at the daemon or the disks. */
#ifndef DAEMON_CTL_COMMAND_LINE_H
#define DAEMON_CTL_COMMAND_LINE_H

#include "daemon/ctl/input/command_table.h"

/*
 * Complains of wrong usage, and answers --help and --version; `ret_command` is NULL after those. It is set after a complaint too,
 * if the command is known. `arguments` borrows from `argv`.
 */
enum exit_status command_line_read(int argc, char *argv[], struct arguments *arguments,
				   const struct command **ret_command);

#endif
