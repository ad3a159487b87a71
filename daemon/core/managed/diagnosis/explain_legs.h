/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Explains reduced redundancy in the status: failed legs, resync, rebuild and replacement. */
#ifndef DAEMON_CORE_MANAGED_EXPLAIN_LEGS_H
#define DAEMON_CORE_MANAGED_EXPLAIN_LEGS_H

#include "daemon/core/managed/diagnosis/explain.h"

bool explain_out(const struct mirror *mirror, struct status_mirror *status);
bool explain_copying(const struct mirror *mirror, struct status_mirror *status);
bool explain_building(const struct mirror *mirror, struct status_mirror *status);
void explain_replacement(const struct mirror *mirror, struct status_mirror *status);

/*
 * For each failed leg in the status, sets why it is out (`out_text`), and the path at which `re-add` would
 * find its disk, if any (`returned_path`).
 */
void explain_each_leg_out(const struct mirror *mirror, struct status_mirror *status);

#endif
