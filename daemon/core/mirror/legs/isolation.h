/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Detects that this node blocks the others because it cannot reach a disk. It must then stop. */
#ifndef DAEMON_CORE_MIRROR_LEGS_ISOLATION_H
#define DAEMON_CORE_MIRROR_LEGS_ISOLATION_H

#include "daemon/core/mirror/resync/copier.h"

struct isolation *isolation_new(const struct context *context, const struct copier *copier);
void isolation_free(struct isolation *isolation);

/* For several seconds this node has not reached the surviving leg, the current superblock, or its own range lock. */
bool isolation_is_lasting(struct isolation *isolation);

#endif
