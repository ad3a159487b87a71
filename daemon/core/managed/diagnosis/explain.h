/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Puts a condition (a problem or wait of a mirror, with its explanation and remedy) into the status. Each
 * function in explain_*.c looks for certain conditions. If it finds one, it puts that condition into the
 * status and returns true.
 */
#ifndef DAEMON_CORE_MANAGED_EXPLAIN_H
#define DAEMON_CORE_MANAGED_EXPLAIN_H

#include "daemon/core/managed/mirror/mirror.h"

/*
 * Puts the problem or wait `condition` into `status`, with its explanation and advice, and sets the mirror's
 * state accordingly. Always returns true.
 */
bool explain(const struct mirror *mirror, struct status_mirror *status, struct condition condition);

void explain_append(char text[STATUS_TEXT_BYTES], const char *format, ...)
    __attribute__((format(printf, 2, 3)));

#endif
