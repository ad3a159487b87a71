/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Caps the dirty page cache of a mirror, and of the devices on top of it, while writeback delays the mirror's
 * reads. The lower of this cap and the usual limit (writeback_size.h) applies. The cap is needed because
 * writeback fills the disk's own queue, where no I/O scheduler can let a read pass (hazard K28).
 *
 * This is delay-based congestion control. The cap shrinks while reads take over twice their base latency, and
 * grows otherwise. The base latency is what the same reads take without writeback, so it includes the effect
 * of their own size and queue depth.
 */
#ifndef DAEMON_CORE_WRITEBACK_CAP_H
#define DAEMON_CORE_WRITEBACK_CAP_H

#include "daemon/core/writeback_size.h"

#define WRITEBACK_CAP_MIN_BYTES (UINT64_C(512) << 10)

/* Initialize this structure with zeroes. */
struct writeback_cap {
	uint64_t bytes;	  /* the cap on dirty page cache; 0: no cap */
	uint64_t base_us; /* the latency of reads without writeback; 0: not known */
	/* How long reads have stayed slow although the cap is at its minimum, WRITEBACK_CAP_MIN_BYTES. */
	uint64_t minimal_ms;
};

struct in_flight {
	bool has_reads, has_writes;
};

/*
 * Adapts the cap on dirty page cache after one period of measurement. `before` and `after` are the mirror's
 * I/O totals at the start and the end of the period, and `now` is what the mirror has in flight at the end.
 */
void writeback_cap_adapt(struct writeback_cap *cap, struct io_totals before, struct io_totals after,
			 struct in_flight now, uint64_t period_ms);

#endif
