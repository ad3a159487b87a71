/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Reads /etc/default/mirrorlogd by the rules of EnvironmentFile= in systemd.exec(5). */
#ifndef DAEMON_PORT_SYSTEM_DEFAULTS_FILE_H
#define DAEMON_PORT_SYSTEM_DEFAULTS_FILE_H

#include <limits.h>

#define DEFAULTS_FILE "/etc/default/mirrorlogd"

/* The value of a variable, or "" if it is not set. The caller frees it. */
char *defaults_file_get(const char *path, const char *name);

/* Cuts off a word as systemd does for $NAME in a command line. NULL at the end. */
char *defaults_file_take_word(char **rest);

/* The directory that the daemon gets from its option of this name, which may be abbreviated or repeated. */
void defaults_file_directory(const char *path, const char *name, const char *fallback,
			     char ret_path[PATH_MAX]);

/* Puts all variables into the environment. */
void defaults_file_export(const char *path);

/* `text` is printable, and has the path, the line, the cause and the fix. `line` is 0 for a fault of the whole file. */
typedef void defaults_fault_fn(void *context, unsigned line, const char *text);

/* Reports what systemd ignores, or reads differently than its author probably meant. A missing file is no fault. */
void defaults_file_check(const char *path, defaults_fault_fn *fault_fn, void *context);

#endif
