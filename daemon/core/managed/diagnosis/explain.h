/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Puts a condition into the status. Each function in explain_*.c looks for some conditions, and returns true if it has found one. */
#ifndef DAEMON_CORE_MANAGED_EXPLAIN_H
#define DAEMON_CORE_MANAGED_EXPLAIN_H

#include "daemon/core/managed/mirror/mirror.h"

/* Always returns true. */
bool explain(const struct mirror *mirror, struct status_mirror *status, struct condition condition);

void explain_append(char text[STATUS_TEXT_BYTES], const char *format, ...)
    __attribute__((format(printf, 2, 3)));

#endif
