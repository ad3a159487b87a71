/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Deactivates a mirror on this node. A deactivation removes the devices, clears this node's marks, records in
 * the node's slot that it is no longer in use, and writes the last heartbeats. metadata/phase.h describes
 * these phases.
 */
#ifndef DAEMON_CORE_MANAGED_MIRROR_DEACTIVATE_H
#define DAEMON_CORE_MANAGED_MIRROR_DEACTIVATE_H

#include "daemon/core/managed/mirror/mirror.h"

/*
 * Begins `deactivate`. Returns NULL if `command` has been or will be answered; otherwise the reason why it is
 * refused.
 */
const char *deactivate_start(struct mirror *mirror, bool force, uint64_t command);

/* Takes the next step of the deactivation. Returns true if it has made progress. */
bool deactivate_advance(struct mirror *mirror);
void deactivate_flushed(struct mirror *mirror, const int errors[LEGS]);

/*
 * Ends an activation that has no devices yet, if it has permanently lost its disks to another host with this
 * node's ID. Returns true if it has done so.
 */
bool deactivate_if_contended(struct mirror *mirror);

#endif
