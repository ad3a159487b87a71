/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Checks the invariants of a whole mirror. Each module states the invariants of its own data. The checks
 * change nothing.
 */
#ifndef DAEMON_CORE_MANAGED_MIRROR_INVARIANTS_H
#define DAEMON_CORE_MANAGED_MIRROR_INVARIANTS_H

#include "daemon/core/managed/mirror/mirror.h"

/* Call this after each step of the mirror, including the last one, which finds nothing to do. */
void mirror_check_invariants(const struct mirror *mirror);

/*
 * Call this when no module can take a step. It checks that all unfinished work waits for an event or a timer.
 */
void mirror_check_waits(const struct mirror *mirror);

#endif
