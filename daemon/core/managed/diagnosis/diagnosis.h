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
 * Fills in `status->trouble`, and sets `status->state` to the healthiest state that a mirror with this
 * problem can have. The other fields of `status` must be set already.
 */
void diagnose_mirror(const struct mirror *mirror, uint64_t now_ns, struct status_mirror *status);
void diagnose_node(const struct host *host, struct core_status *status);

/*
 * True until the daemon's helper process has created the device-mapper devices that this node should have,
 * and udev has seen them. A mirror counts as active, and a node as its writer, before that.
 */
bool diagnosis_awaits_device(const struct mirror *mirror);

#endif
