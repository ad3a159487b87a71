/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Rewrites the blocks that a leg in sync cannot read from another one. */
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

/* The kernel reads from that region. */
void read_repair_note_read(struct read_repair *repair, region_t region);

/* Repair the regions in which a read may have failed lately. */
void read_repair_schedule(struct read_repair *repair);

/*
 * The kernel could not read from the source, and does not report where. Repair all regions that it has read recently, and then
 * reload the table. Does nothing if no other leg has the data.
 */
void read_repair_request(struct read_repair *repair);

/* Drop all repairs unless two legs are in sync. */
void read_repair_check_legs(struct read_repair *repair);

#endif
