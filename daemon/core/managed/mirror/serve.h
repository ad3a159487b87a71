/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Handles two phases. In PHASE_ACTIVE it watches for events that end the incarnation. In PHASE_HOLDING it
 * waits until the mirror is suspended, so that a new incarnation can begin.
 */
#ifndef DAEMON_CORE_MANAGED_MIRROR_SERVE_H
#define DAEMON_CORE_MANAGED_MIRROR_SERVE_H

#include "daemon/core/managed/mirror/mirror.h"

bool serve_advance(struct mirror *mirror);

#endif
