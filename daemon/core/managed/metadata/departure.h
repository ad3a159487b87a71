/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A node that deactivates the mirror without one of its disks leaves its slot in use there, and will never vote. So the incarnation
 * of a member that no longer has the mirror counts as dead.
 */
#ifndef DAEMON_CORE_MANAGED_METADATA_DEPARTURE_H
#define DAEMON_CORE_MANAGED_METADATA_DEPARTURE_H

#include "daemon/core/managed/metadata/context.h"

struct departure {
	uint64_t incarnation, since_ns, view_ticket;
};

void departure_advance(const struct context *context);

/* The member has devices of this mirror that its daemon cannot take over. */
bool departure_is_blocked(const struct record_standing *standing, const struct uuid *mirror);

#endif
