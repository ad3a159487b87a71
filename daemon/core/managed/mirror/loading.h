/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The second phase of an activation. It proves that no other machine uses this node's slot, and then loads
 * the slot.
 */
#ifndef DAEMON_CORE_MANAGED_MIRROR_LOADING_H
#define DAEMON_CORE_MANAGED_MIRROR_LOADING_H

#include "daemon/core/managed/mirror/mirror.h"

bool loading_advance(struct mirror *mirror);

/*
 * Restarts the activation from the search for its disks. Returns false, and does nothing, if the mirror is
 * not in PHASE_LOADING or while I/O of that phase is in flight.
 */
bool loading_restart(struct mirror *mirror);

#endif
