/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Conditions of reduced redundancy: failed legs, resync, rebuild and replacement. */
#ifndef DAEMON_CORE_MANAGED_EXPLAIN_LEGS_H
#define DAEMON_CORE_MANAGED_EXPLAIN_LEGS_H

#include "daemon/core/managed/diagnosis/explain.h"

bool explain_out(const struct mirror *mirror, struct status_mirror *status);
bool explain_copying(const struct mirror *mirror, struct status_mirror *status);
bool explain_building(const struct mirror *mirror, struct status_mirror *status);
void explain_replacement(const struct mirror *mirror, struct status_mirror *status);

/* Sets `out_text` and `returned_path` of each failed leg in the status. */
void explain_each_leg_out(const struct mirror *mirror, struct status_mirror *status);

#endif
