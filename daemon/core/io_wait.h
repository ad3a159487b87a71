/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Estimates how long the oldest request on a block device has waited, from samples of the kernel's I/O
 * statistics. This shows waits that never reach the daemon, such as a write to a marked region of a disk that
 * hangs. Hazard K20 describes what the statistics count.
 */
#ifndef DAEMON_CORE_IO_WAIT_H
#define DAEMON_CORE_IO_WAIT_H

#include <stdint.h>

#include "protocol/kernel/mirror_target.h"

/*
 * The number of earlier samples of the I/O statistics that are kept. They span IO_OUTAGE_NS even at the
 * shortest sampling period.
 */
#define IO_BASELINES 40

enum io_direction { IO_READS, IO_WRITES, IO_DIRECTIONS }; /* flushes and discards count as writes */

/*
 * The kernel's statistics for either the reads or the writes of a device. `requests` and `total_ms` wrap
 * around. In a sample of a mirror and its legs, those two fields are needed only while the mirror has I/O in
 * flight.
 */
struct io_queue_counters {
	uint32_t in_flight;
	uint32_t requests; /* the requests started or completed, depending on the kernel's version */
	uint32_t total_ms; /* sum of the durations of completed requests */
};

/* One sample of the kernel's I/O statistics for a device. It is all zero if the device does not exist. */
struct io_counters {
	struct io_queue_counters queues[IO_DIRECTIONS];
	bool open;
	/*
	 * The device is suspended, or about to be. If it is also open, applications' requests may be waiting
	 * although the statistics do not show them.
	 */
	bool suspended;
};

struct io_sample {
	struct io_counters mirror, legs[TARGET_LEGS_MAX];
};

struct io_queue_wait {
	struct io_queue_counters last;
	/*
	 * Earlier samples of the statistics, oldest first. A sample is kept while one of the requests that
	 * were in flight at its time is known to be still in flight.
	 */
	struct io_baseline {
		uint64_t at_ns;
		uint32_t in_flight, requests;
	} baselines[IO_BASELINES];
	unsigned baseline_count;
	/*
	 * The last sample of the statistics that was taken during or just after a suspend of the device. Its
	 * requests are assumed to have waited since before the suspend.
	 */
	struct io_baseline inherited;
	/*
	 * The time in which the device had requests in flight, less the time that completed requests account
	 * for. The remainder is taken as the wait of a stuck request.
	 */
	uint64_t unexplained_ns;
	/*
	 * The sample of the statistics that began the current measurement of how long requests take to pass
	 * through the queue of a busy device. Unlike the estimate for a stuck request, this measurement
	 * includes the time spent behind other requests. `in_flight` is 0 if no measurement runs.
	 */
	struct io_baseline backlog;
	uint64_t backlog_ns; /* how long writes last took to pass through the busy device's queue */
	bool was_busy;	     /* the last two samples both had requests in flight */
};

/* Initialize this structure with zeroes. */
struct io_wait {
	struct io_queue_wait queues[IO_DIRECTIONS];
	uint64_t sampled_ns;
	bool blocked; /* the device was suspended and open in the last sample */
	/*
	 * The caller sets this flag when a suspend of the device begins, because the kernel may afterwards
	 * count requests that were already waiting as new ones. io_wait_update() clears the flag.
	 */
	bool requeued;
	/*
	 * The time of the last sample at which no suspend of the device can have been holding up new
	 * requests; 0 if unknown. The caller sets it.
	 */
	uint64_t undeferred_ns;
};

void io_wait_update(struct io_wait *wait, uint64_t now_ns, const struct io_counters *counters);

/*
 * Extends the estimated wait of the oldest request, so that it begins at `blocked_ns`. Call this on learning
 * afterwards that a suspend has held up the I/O of the open device ever since the sample at that time.
 */
void io_wait_backdate(struct io_wait *wait, uint64_t blocked_ns);

/*
 * Shortens the estimated wait of the oldest request, so that it begins no earlier than `drained_ns`. Call
 * when no request from before that time can be left.
 */
void io_wait_limit(struct io_wait *wait, uint64_t drained_ns);

/*
 * Deducts `excused_ns` from the estimated wait of the oldest request. The requests in flight have spent that
 * time queued behind others that completed (io_flow.h), which is no sign of a fault.
 */
void io_wait_excuse(struct io_wait *wait, enum io_direction direction, uint64_t excused_ns);

/*
 * Returns a lower bound for how long the device's oldest request had waited at the time of the last sample.
 */
uint64_t io_wait_ns(const struct io_wait *wait);

/*
 * Returns roughly how long writes take to pass through the device while it works through a backlog; 0 if it
 * has none. A backlog means that writes queue behind others that keep completing, which the caller reports
 * with io_wait_excuse().
 */
uint64_t io_backlog_ns(const struct io_wait *wait);

/*
 * Returns the pause after sample number `round` of the I/O statistics. It varies, so that the samples cannot
 * stay in phase with a periodic workload.
 */
uint64_t io_sample_period_ns(uint64_t round);

#endif
