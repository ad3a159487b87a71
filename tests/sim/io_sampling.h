/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What both simulators use in place of the daemon's thread that samples the kernel's I/O statistics. */
#ifndef TESTS_SIM_IO_SAMPLING_H
#define TESTS_SIM_IO_SAMPLING_H

#include "daemon/core/io_wait.h"
#include "tests/model/kernel.h"
#include "daemon/core/timers.h"

/* The status must show a wait that has lasted this long. */
#define SAMPLED_OUTAGE_NS (IO_OUTAGE_NS + 2 * POLL_WATCH_NS)
/* It must show an error from this long after it, until as long before IO_OUTAGE_NS have passed. */
#define SAMPLED_ERROR_NS UINT64_C(1000000000)

/* Samples are not events and use no random numbers, so they do not change the course of a seed. */
struct sample_clock {
	uint64_t next_ns, round;
};

/* Returns true, and the time of the next sample, if that is due by `until_ns`. */
bool sample_clock_tick(struct sample_clock *clock, uint64_t until_ns, uint64_t *ret_at_ns);

/* `counts_at_start`: as older kernels do (hazard K20). The counters are zero if the device does not exist. */
struct io_counters sample_device(const struct kernel *kernel, int device, bool is_open, bool counts_at_start);

/* The statistics do not tell which request has completed, so hazard K20 allows one that took `completed_ns` to hide
 * twice as much of the wait of another in the same direction. Returns the time from which that wait now counts. */
uint64_t discount_wait(uint64_t since_ns, uint64_t now_ns, uint64_t completed_ns);

#endif
