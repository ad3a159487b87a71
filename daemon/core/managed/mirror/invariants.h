/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What holds for a whole mirror. Each module states the invariants of its own data. The checks change nothing. */
#ifndef DAEMON_CORE_MANAGED_MIRROR_INVARIANTS_H
#define DAEMON_CORE_MANAGED_MIRROR_INVARIANTS_H

#include "daemon/core/managed/mirror/mirror.h"

/* After each step, including the last one, which finds nothing to do. */
void mirror_check_invariants(const struct mirror *mirror);

/* When no module can take a step: whatever is unfinished must wait for an event or a timer. */
void mirror_check_waits(const struct mirror *mirror);

#endif
