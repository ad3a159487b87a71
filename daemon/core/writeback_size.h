/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Chooses how much dirty page cache a device on a mirror may have: as much as it writes in 1.4 seconds
 * (WRITEBACK_QUEUE_MS). Writeback can put all of that into dm-mirror's queue at once, ahead of any other
 * write (hazard K24).
 */
#ifndef DAEMON_CORE_WRITEBACK_SIZE_H
#define DAEMON_CORE_WRITEBACK_SIZE_H

#include <stdint.h>

#define WRITEBACK_INITIAL_BYTES (UINT64_C(6) << 20)
#define WRITEBACK_MIN_BYTES	(UINT64_C(1) << 20)
#define WRITEBACK_MAX_BYTES	(UINT64_C(1) << 40)

#define STAT_SECTOR_BYTES UINT64_C(512)

/* The totals of a device's completed reads or writes. The numbers wrap around. */
struct request_totals {
	uint32_t requests, sectors, total_ms;
};

struct io_totals {
	struct request_totals reads, writes;
};

struct request_totals request_totals_between(struct request_totals before, struct request_totals after);

/*
 * Returns the next limit on dirty page cache, given the totals of the writes at the start and the end of a
 * period.
 */
uint64_t writeback_next_bytes(uint64_t limit_bytes, struct request_totals before, struct request_totals after,
			      uint64_t period_ms);

/*
 * Returns how many bytes the device would write in WRITEBACK_QUEUE_MS, at the rate that it had between the
 * samples `before` and `after`. Returns 0 unless the writes were quick, that is, took less than a quarter of
 * WRITEBACK_QUEUE_MS on average.
 */
uint64_t writeback_quick_bytes(struct request_totals before, struct request_totals after, uint64_t period_ms);

#endif
