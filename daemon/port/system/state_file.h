/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Changes one file of the state directory, and blocks until that is durable. All functions return 0 or a negative errno. */
#ifndef DAEMON_PORT_SYSTEM_STATE_FILE_H
#define DAEMON_PORT_SYSTEM_STATE_FILE_H

#include <stddef.h>

#define STATE_DIR_DEFAULT "/var/lib/mirrorlogd"
#define INCIDENTS_FILE	  "incidents"
#define VERIFY_FILE	  "verify"

/* Overwrites the start of the file. */
int state_file_write(const char *dir, const char *name, const void *bytes, size_t size);

/* Replaces the whole file in one step, so that a reader or a crash finds the old content or the new one. */
int state_file_replace(const char *dir, const char *name, const void *bytes, size_t size);

int state_file_erase(const char *dir, const char *name);

#endif
