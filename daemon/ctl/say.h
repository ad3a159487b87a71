/* SPDX-License-Identifier: GPL-2.0-or-later */
/* How mirrorlogctl ends, and what it writes to stderr. */
#ifndef DAEMON_CTL_SAY_H
#define DAEMON_CTL_SAY_H

#include "common/printable.h"
#include "common/size_text.h"

enum exit_status {
	STATUS_GOOD = 0,
	STATUS_FAILED = 1,
	STATUS_USAGE = 2,
	STATUS_NO_DAEMON = 3, /* no daemon runs, it does not answer, or it cannot tell the result yet */
	STATUS_MISMATCH = 4,  /* verify --fail-on-mismatch */
	STATUS_TIMEOUT = 5,   /* wait --timeout */
};

struct shown_path {
	char text[PRINTABLE_BYTES(256)];
};

/* A path as printf(3) may print it. The functions below, unchanged() and tables escape their text themselves. */
struct shown_path shown_path(const char *path);

/* The last message that was written, without the program's name; empty if there was none. */
const char *last_complaint(void);

/* Write "mirrorlogctl: ...". Returns STATUS_FAILED. */
enum exit_status complain(const char *format, ...) __attribute__((format(printf, 1, 2)));

/* The same, and name --help. Returns STATUS_USAGE. */
enum exit_status complain_usage(const char *format, ...) __attribute__((format(printf, 1, 2)));

/* Only name --help. Returns STATUS_USAGE. */
enum exit_status say_try_help(void);

/* From now on, name the help of this command. The text is borrowed. */
void say_set_command(const char *name);

#endif
