/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The second phase of an activation: proves that no other machine uses this node's slot, and takes it over. */
#ifndef DAEMON_CORE_MANAGED_MIRROR_LOADING_H
#define DAEMON_CORE_MANAGED_MIRROR_LOADING_H

#include "daemon/core/managed/mirror/mirror.h"

bool loading_advance(struct mirror *mirror);

/* Starts again from the search. Returns false in another phase, and while I/O of this one is in flight. */
bool loading_restart(struct mirror *mirror);

#endif
