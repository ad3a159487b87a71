/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Turns a hang into an error when the other leg can serve (hazard K11).
 *
 * A multipath map without paths may queue I/O forever. The daemon never treats a pending request as ended. It has the map fail what
 * it has queued, which is then handled like any other error. The map queues again afterwards, so this is repeated until the leg is out.
 */
#ifndef DAEMON_CORE_MIRROR_LEGS_HANG_H
#define DAEMON_CORE_MIRROR_LEGS_HANG_H

#include "daemon/core/managed/metadata/context.h"

struct hang *hang_new(const struct context *context);
void hang_free(struct hang *hang);

void hang_advance(struct hang *hang);

#endif
