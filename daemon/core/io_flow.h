/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Tells a busy mirror from a stuck one. dm-mirror's queue has no limit (hazard K24), so a request can wait for long although nothing
 * is wrong. A leg then completes writes that keep it busy for at least half of the time.
 */
#ifndef DAEMON_CORE_IO_FLOW_H
#define DAEMON_CORE_IO_FLOW_H

#include "daemon/core/io_wait.h"

/* Begins as zeroes. */
struct io_flow {
	struct leg_flow {
		uint64_t worked_ns; /* the last sample that showed it busy */
		uint32_t total_ms;  /* at that sample */
		unsigned streak;    /* such samples in a row */
		uint64_t begun_ns;  /* of the streak */
	} legs[TARGET_LEGS_MAX];
	bool had_writes; /* the mirror, at the last sample */
};

/*
 * Returns how much of a wait the latest completions of such a leg explain, or 0; the caller excuses that time for the
 * mirror. Each leg's own share is excused in `leg_waits`, which must have seen the sample.
 */
uint64_t io_flow_update(struct io_flow *flow, uint64_t now_ns, const struct io_sample *sample,
			struct io_wait *leg_waits, unsigned leg_count);

#endif
