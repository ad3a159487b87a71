/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The phases active and holding: watching for events that end the incarnation, and suspending the mirror for the next one. */
#ifndef DAEMON_CORE_MANAGED_MIRROR_SERVE_H
#define DAEMON_CORE_MANAGED_MIRROR_SERVE_H

#include "daemon/core/managed/mirror/mirror.h"

bool serve_advance(struct mirror *mirror);

#endif
