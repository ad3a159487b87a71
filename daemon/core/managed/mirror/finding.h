/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The first phase of an activation. It chooses the disks, and decides whether the mirror may start without a
 * missing one.
 */
#ifndef DAEMON_CORE_MANAGED_MIRROR_FINDING_H
#define DAEMON_CORE_MANAGED_MIRROR_FINDING_H

#include "daemon/core/managed/mirror/mirror.h"

bool finding_advance(struct mirror *mirror);

/*
 * Handles the result of a search for the mirror's disks. Returns false if the mirror has not taken the disks,
 * so that the caller must close them.
 */
bool finding_search_ended(struct mirror *mirror, const struct event *event);

#endif
