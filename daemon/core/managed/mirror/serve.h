/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Handles two phases. In PHASE_ACTIVE it watches for events that end this node's activation, such as being
 * declared dead. In PHASE_HOLDING it waits until the mirror's I/O is suspended, so that the mirror can be
 * activated anew.
 */
#ifndef DAEMON_CORE_MANAGED_MIRROR_SERVE_H
#define DAEMON_CORE_MANAGED_MIRROR_SERVE_H

#include "daemon/core/managed/mirror/mirror.h"

bool serve_advance(struct mirror *mirror);

#endif
