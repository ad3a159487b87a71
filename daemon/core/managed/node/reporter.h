/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What this node tells the group: whatever the others do not know of it yet.
 *
 * A frame is made by comparing what is true here with what this node is known to have reported, and one frame is under way at a
 * time. So nothing is queued, and what a change of the view has swallowed is reported again by itself.
 */
#ifndef DAEMON_CORE_REPORTER_H
#define DAEMON_CORE_REPORTER_H

#include "common/bytes.h"
#include "daemon/core/managed/node/host.h"
#include "daemon/core/managed/node/drain.h"

struct reporter {
	bool under_way;
	uint64_t sent_ns;
	uint64_t due_ns; /* when to make the next frame; NEVER_NS: all is reported */
	struct bytes_writer frame;
};

void reporter_fini(struct reporter *reporter);

/* Look at everything again: the frame has come back, or the view is another one, or what concerns no single mirror has
 * changed. */
void reporter_restart(struct reporter *reporter);

/* A mirror may have changed. */
void reporter_check(struct reporter *reporter, const struct mirror *mirror);

/* Send a frame if there is something to say. Returns when to look again; NEVER_NS: after the next event. */
uint64_t reporter_advance(struct reporter *reporter, struct host *host, struct mirror_list *mirrors,
			  const struct drains *drains, const struct record_inquiry *inquiry);

#endif
