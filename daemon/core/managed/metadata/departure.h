/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Detects group members that have left the mirror without releasing their slot.
 *
 * A node that deactivates the mirror while it lacks one of the disks leaves its slot in use on that disk, and
 * will never vote. So if a member no longer has the mirror, the activation (incarnation) that its slot names
 * counts as dead.
 */
#ifndef DAEMON_CORE_MANAGED_METADATA_DEPARTURE_H
#define DAEMON_CORE_MANAGED_METADATA_DEPARTURE_H

#include "daemon/core/managed/metadata/context.h"

struct departure {
	uint64_t incarnation, since_ns, view_ticket;
};

void departure_advance(const struct context *context);

/*
 * True if the node that has broadcast `standing` may have device-mapper devices of the mirror that a previous
 * daemon has left, and that its present daemon cannot take over.
 */
bool departure_is_blocked(const struct record_standing *standing, const struct uuid *mirror);

#endif
