/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Tells a busy mirror from a stuck one. dm-mirror's queue has no limit (hazard K24), so a request can wait for long although nothing
 * is wrong. A leg then completes writes all the time, and never runs out of them.
 */
#ifndef DAEMON_CORE_IO_FLOW_H
#define DAEMON_CORE_IO_FLOW_H

#include "daemon/core/io_wait.h"

/* Begins as zeroes. */
struct io_flow {
	struct leg_flow {
		struct io_queue_counters last;
		uint64_t completed_ns; /* the last sample that showed completed writes */
		unsigned streak;       /* such samples since the leg was idle or stalled */
	} legs[TARGET_LEGS_MAX];
	uint64_t worked_until_ns;
};

/*
 * Returns for how much longer some leg is now known to have worked on a backlog of writes; the caller excuses that time for the
 * mirror. Each leg's own share is excused in `leg_waits`, which must have seen the sample.
 */
uint64_t io_flow_update(struct io_flow *flow, uint64_t now_ns, const struct io_sample *sample,
			struct io_wait *leg_waits, unsigned leg_count);

#endif
