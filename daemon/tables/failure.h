/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The message that the table helper prints with an error. The last one that was set is used. */
#ifndef DAEMON_TABLES_FAILURE_H
#define DAEMON_TABLES_FAILURE_H

#include <stdarg.h>

#define FAILURE_BYTES 256

/* Returns `error`. */
int failure_set(int error, const char *format, ...) __attribute__((format(printf, 2, 3)));
void failure_vset(const char *format, va_list arguments) __attribute__((format(printf, 1, 0)));

const char *failure_text(void);

#endif
