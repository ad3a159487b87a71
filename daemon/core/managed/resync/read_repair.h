/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Rewrites the blocks that the source cannot read from another leg in sync. */
#ifndef DAEMON_CORE_MANAGED_RESYNC_READ_REPAIR_H
#define DAEMON_CORE_MANAGED_RESYNC_READ_REPAIR_H

#include "common/aging_set.h"
#include "daemon/core/managed/dm/devices.h"
#include "daemon/core/managed/resync/bad_blocks.h"
#include "daemon/core/managed/resync/schedule.h"
#include "daemon/core/managed/resync/job.h"

struct read_repair {
	struct job job;
	const struct context *context;
	const struct linger *linger;
	struct devices *devices;
	struct schedule *schedule;
	struct bad_blocks *bad;
	struct aging_set reads;
	struct region_set pending;
	uint64_t next_request_ns;
	struct window lost;  /* of the last repair that has failed */
	uint64_t lost_bytes; /* offset on the disk; 0: not known */
};

void read_repair_init(struct read_repair *repair, const struct context *context, const struct linger *linger,
		      struct devices *devices, struct schedule *schedule, struct bad_blocks *bad);
void read_repair_fini(struct read_repair *repair);

/* The kernel reads from that region. */
void read_repair_note_read(struct read_repair *repair, region_t region);

/* Add the regions in which a read may have failed lately. */
void read_repair_collect_suspects(const struct read_repair *repair, struct region_set *regions);

/*
 * The kernel could not read from the source, and does not report where. Repair all regions that it has read recently, and then
 * reload the table. Does nothing if no other leg has the data.
 */
void read_repair_request(struct read_repair *repair);

/* Drop all repairs unless two legs are in sync. */
void read_repair_check_legs(struct read_repair *repair);

/* A copy from the source has failed. Fails the disk at fault, or schedules a repair. */
void read_repair_source_copy_failed(struct read_repair *repair, struct window window, unsigned target,
				    const struct event *event);

/* The last repair of the region has found a block, at that offset in the mirror, that the other leg cannot read either. */
bool read_repair_has_failed(const struct read_repair *repair, region_t region, uint64_t *ret_offset_bytes);

#endif
