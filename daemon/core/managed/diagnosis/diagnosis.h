/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Explains why a mirror or the node is not healthy, and names the command that helps. The first reason that
 * applies is reported.
 */
#ifndef DAEMON_CORE_MANAGED_DIAGNOSIS_H
#define DAEMON_CORE_MANAGED_DIAGNOSIS_H

#include "daemon/core/managed/mirror/mirror.h"
#include "daemon/core/managed/status.h"

/*
 * Describes the mirror's most important problem, if any, in `status->trouble`, and sets `status->state` to
 * the healthiest state that a mirror with that problem can have. The other fields of `status` must be set
 * already.
 */
void diagnose_mirror(const struct mirror *mirror, uint64_t now_ns, struct status_mirror *status);
void diagnose_node(const struct host *host, struct core_status *status);

/*
 * True until the daemon's helper process has created the mirror's device-mapper devices on this node, and
 * udev has seen them. The daemon already counts the mirror as active, and this node as its writer if it is to
 * be one, before those devices exist.
 */
bool diagnosis_awaits_device(const struct mirror *mirror);

#endif
