/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The help of mirrorlogctl. contrib/completion/ reads the indented lines, which are commands or options. */
#ifndef DAEMON_CTL_HELP_H
#define DAEMON_CTL_HELP_H

#include <stdio.h>

#include "daemon/ctl/input/command_table.h"

void help_print_general(void);
void help_print_command(const struct command *command);
void help_print_usage(FILE *out, const struct command *command);

/* List the commands that begin with this word, such as "spare". Returns false if there is none. */
bool help_print_family(const char *first);

#endif
