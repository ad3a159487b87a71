/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The regions whose write-intent or resync bits were cleared recently.
 *
 * A disk can lose its write cache, and the failure can be reported after the bits were cleared. These regions are then resynced
 * as well.
 */
#ifndef DAEMON_CORE_MIRROR_METADATA_CLEARED_H
#define DAEMON_CORE_MIRROR_METADATA_CLEARED_H

#include "daemon/core/mirror/metadata/context.h"

struct cleared *cleared_new(void);
void cleared_free(struct cleared *cleared);

void cleared_add(const struct context *context, const struct region_set *regions);

/* A new daemon does not know what the previous one has cleared. */
void cleared_add_all(const struct context *context);

/* A disk has failed, here or on another node. Schedule resync for everything that this node wrote recently. */
void cleared_invalidate(const struct context *context);

#endif
