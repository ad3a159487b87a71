/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The read repair job: rewrites the blocks that a leg in sync cannot read, with data from another leg. */
#ifndef DAEMON_CORE_MANAGED_RESYNC_READ_REPAIR_H
#define DAEMON_CORE_MANAGED_RESYNC_READ_REPAIR_H

#include "common/aging_set.h"
#include "daemon/core/managed/dm/devices.h"
#include "daemon/core/managed/resync/schedule.h"
#include "daemon/core/managed/resync/job.h"

struct read_repair {
	struct job job;
	const struct context *context;
	const struct linger *linger;
	struct devices *devices;
	struct schedule *schedule;
	struct aging_set reads;
	struct region_set pending;
	uint64_t next_request_ns;
};

struct job *read_repair_init(struct read_repair *repair, const struct context *context,
			     const struct linger *linger, struct devices *devices, struct schedule *schedule);
void read_repair_fini(struct read_repair *repair);

/* Remember that the kernel reads from this region, in case it reports a read error later. */
void read_repair_note_read(struct read_repair *repair, region_t region);

/* Queue for repair all regions in which a read may have failed recently. */
void read_repair_schedule(struct read_repair *repair);

/*
 * Call when the kernel could not read from the source; it does not report where. This repairs all regions
 * that the kernel has read recently, and then reloads the table. Does nothing if no other leg is in sync, if
 * a repair is pending, or within DISRUPTION_NS of the last request.
 */
void read_repair_request(struct read_repair *repair);

/* Drop all pending repairs unless at least two legs are in sync. */
void read_repair_check_legs(struct read_repair *repair);

#endif
