/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A disk reports the loss of its cache to one node, but only each writer knows the regions that it has cleared since (cleared.h).
 * If one of them is gone before it has stored those, the node that got the report schedules every region (hazard K6).
 */
#ifndef DAEMON_CORE_MANAGED_FAULTS_LOST_WRITERS_H
#define DAEMON_CORE_MANAGED_FAULTS_LOST_WRITERS_H

#include "daemon/core/managed/metadata/context.h"

struct lost_writers {
	uint64_t headers_version; /* from which the next two are; 0: none */
	uint64_t incarnations[SLOTS_MAX];
	node_set_t in_use;
	uint64_t recent_until_ns; /* an error before then may concern an incarnation that has ended */

	leg_set_t legs;	       /* may have lost their caches, and the writers are not accounted for */
	leg_set_t unexplained; /* those of them whose error may yet prove to be a reservation conflict */
	uint64_t error_ns, generation; /* at the first of those errors */
	uint64_t headers_ticket;       /* of a read after the legs were failed or kept; 0: none */
};

/* The disk has a volatile cache, and has answered a read after failing a write or flush. */
void lost_writers_suspect(struct lost_writers *writers, const struct context *context, unsigned leg,
			  uint64_t error_ns);

/* `knows_conflicts`: the slot has been written since the last error that the kernel has shown. */
void lost_writers_advance(struct lost_writers *writers, const struct context *context, bool knows_conflicts);

static inline bool lost_writers_are_recent(const struct lost_writers *writers, uint64_t error_ns)
{
	return error_ns < writers->recent_until_ns;
}

#endif
