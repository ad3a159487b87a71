/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Brings the devices of a managed mirror (table_lines.h) into the state that a plan describes. */
#ifndef DAEMON_TABLES_APPLY_H
#define DAEMON_TABLES_APPLY_H

#include "protocol/local/table_plan.h"

/* Starts from whatever exists, so it also completes the work of a helper that was killed. The caller must hold the
 * mirror's lock file and block all signals. Returns 0, or a negative errno with a message in failure.h. */
int apply_plan(const struct table_plan *plan);

#endif
