/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Keeps the UUIDs and names of this node's mirrors unique. A command gives only one of the two, so a clash shows when the disks
 * have been found. The functions return NULL, or a refusal that lives as long as the effects of this step.
 */
#ifndef DAEMON_CORE_MIRROR_RIVAL_H
#define DAEMON_CORE_MIRROR_RIVAL_H

#include "daemon/core/managed/private.h"

/* Before the mirror has a UUID: these disks belong to a mirror that this node has already. */
const char *rival_has_disks(const struct mirror *mirror, const struct found_disk *disks, size_t count);

/* After the mirror has got its superblock: another one has the name in it. */
const char *rival_has_name(const struct mirror *mirror);

#endif
