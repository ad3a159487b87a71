/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A text file with one line for each abort of the daemon. After too many, a last line says why it refuses to start. */
#ifndef DAEMON_PORT_SYSTEM_ABORT_FILE_H
#define DAEMON_PORT_SYSTEM_ABORT_FILE_H

#include <stdbool.h>

#define ABORT_FILE	 "aborts"
#define ABORT_REFUSAL	 "mirrorlogd refuses to start" /* that line begins with this */
#define ABORT_LINE_BYTES 1024

struct abort_file {
	unsigned lines;
	char last_line[ABORT_LINE_BYTES];
};

/* Returns false, and no lines, if the file cannot be opened. */
bool abort_file_read(const char *dir, struct abort_file *ret_file);

bool abort_file_has_refusal(const struct abort_file *file);

/* Creates the file if needed, and reserves space for its lines. */
void abort_file_reserve(const char *dir);

/* Allocates no memory and takes no lock. */
void abort_file_append(const char *dir, const char *line);

#endif
