/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The flight recorder: the last lines of the log, debug messages too, in a file of text.
 *
 * The file is mapped and lies in memory, so a line costs a copy and never waits. It outlives a daemon that is
 * killed, and the next one goes on in it. Lines go round; the first NUL follows the newest one.
 */
#ifndef DAEMON_PORT_RECORDER_H
#define DAEMON_PORT_RECORDER_H

#include <stddef.h>
#include <stdio.h>

#define RECORDER_FILE  "recorder" /* in the run directory */
#define RECORDER_BYTES ((size_t)1 << 20)

struct recorder {
	char *text; /* NULL: closed */
	size_t end; /* of the newest line */
};

/* Returns 0 or a negative errno. */
int recorder_open(struct recorder *recorder, const char *path);

/* `line` has no line feed. */
void recorder_write(struct recorder *recorder, const char *line);

void recorder_close(struct recorder *recorder);

/* Print the lines of a file, the oldest one first, also while a daemon writes to it. Returns 0 or a negative errno. */
int recorder_print(const char *path, FILE *out);

#endif
