/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Distinguishes a busy mirror from a stuck one. dm-mirror's queue has no limit (hazard K24), so a request can
 * wait for long although nothing is wrong. The mirror counts as merely busy if a leg keeps completing writes
 * that occupy it for at least half of the time.
 */
#ifndef DAEMON_CORE_IO_FLOW_H
#define DAEMON_CORE_IO_FLOW_H

#include "daemon/core/io_wait.h"

/* Initialize this structure with zeroes. */
struct io_flow {
	struct leg_flow {
		uint64_t worked_ns; /* the time of the last sample that showed the leg busy */
		uint32_t total_ms;  /* the summed durations of the leg's writes at `worked_ns` */
		unsigned streak;    /* the number of samples in a row that showed the leg busy */
		uint64_t begun_ns;  /* when the leg's current series of busy samples began */
	} legs[TARGET_LEGS_MAX];
	bool had_writes; /* the mirror had writes in flight at the last sample */
};

/*
 * Processes a sample of the kernel's I/O statistics for a mirror and its legs. Returns the time that requests
 * have merely spent queued behind writes that a busy leg has just completed, or 0. That time is no sign of a
 * fault, so the caller deducts it from the mirror's estimated I/O wait with io_wait_excuse().
 *
 * This function makes the same deduction for each leg in `leg_waits`. The caller must already have passed the
 * sample to io_wait_update() for those legs.
 */
uint64_t io_flow_update(struct io_flow *flow, uint64_t now_ns, const struct io_sample *sample,
			struct io_wait *leg_waits, unsigned leg_count);

#endif
