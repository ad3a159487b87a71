/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Explains in the status why a mirror waits for the cluster, or for another node. */
#ifndef DAEMON_CORE_MANAGED_EXPLAIN_NODES_H
#define DAEMON_CORE_MANAGED_EXPLAIN_NODES_H

#include "daemon/core/managed/diagnosis/explain.h"

bool explain_unreadable_header(const struct mirror *mirror, struct status_mirror *status);
bool explain_second_writer(const struct mirror *mirror, struct status_mirror *status);
bool explain_group(const struct mirror *mirror, struct status_mirror *status);
bool explain_leg_change(const struct mirror *mirror, struct status_mirror *status);
bool explain_stopped_node(const struct mirror *mirror, struct status_mirror *status);

#endif
