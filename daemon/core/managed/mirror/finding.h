/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The first phase of an activation: chooses the disks, and decides whether a missing one can be done without. */
#ifndef DAEMON_CORE_MANAGED_MIRROR_FINDING_H
#define DAEMON_CORE_MANAGED_MIRROR_FINDING_H

#include "daemon/core/managed/mirror/mirror.h"

bool finding_advance(struct mirror *mirror);

/* Returns false if the caller must close the disks. */
bool finding_search_ended(struct mirror *mirror, const struct event *event);

#endif
