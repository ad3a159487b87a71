/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The phases after the mirror was active: abandoning, removing, dropping, leaving and finishing. */
#ifndef DAEMON_CORE_MANAGED_MIRROR_DEACTIVATE_H
#define DAEMON_CORE_MANAGED_MIRROR_DEACTIVATE_H

#include "daemon/core/managed/mirror/mirror.h"

/* Returns NULL if `command` will be answered, or why it is refused. */
const char *deactivate_start(struct mirror *mirror, bool force, uint64_t command);

/* Take the next step of one of these phases. */
bool deactivate_advance(struct mirror *mirror);
void deactivate_flushed(struct mirror *mirror, const int errors[LEGS]);

/* End an activation that has no devices yet, and has lost its disks for good to another host with this node's ID. */
bool deactivate_if_contended(struct mirror *mirror);

#endif
