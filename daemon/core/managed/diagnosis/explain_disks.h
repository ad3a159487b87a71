/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Explains in the status what is wrong with the disk of a leg that still belongs to the mirror (is not out).
 */
#ifndef DAEMON_CORE_MANAGED_EXPLAIN_DISKS_H
#define DAEMON_CORE_MANAGED_EXPLAIN_DISKS_H

#include "daemon/core/managed/diagnosis/explain.h"

bool explain_conflict(const struct mirror *mirror, struct status_mirror *status);
bool explain_isolation(const struct mirror *mirror, struct status_mirror *status);
bool explain_doubt(const struct mirror *mirror, struct status_mirror *status);
bool explain_hung_leg(const struct mirror *mirror, struct status_mirror *status);
bool explain_hanging_disk(const struct mirror *mirror, uint64_t now_ns, struct status_mirror *status);
bool explain_rejected_data(const struct mirror *mirror, struct status_mirror *status);
bool explain_rejected_leg(const struct mirror *mirror, struct status_mirror *status);
bool explain_misfit(const struct mirror *mirror, struct status_mirror *status);
bool explain_lost_source(const struct mirror *mirror, struct status_mirror *status);
bool explain_disk(const struct mirror *mirror, struct status_mirror *status);
bool explain_small_disk(const struct mirror *mirror, struct status_mirror *status);
bool explain_unreadable(const struct mirror *mirror, struct status_mirror *status);
bool explain_errors(const struct mirror *mirror, struct status_mirror *status);

#endif
