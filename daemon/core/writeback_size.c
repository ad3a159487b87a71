/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/writeback_size.h"

#include "daemon/core/timers.h"

#define DECAY_DIVISOR 32

static uint64_t larger(uint64_t a, uint64_t b)
{
	return a > b ? a : b;
}

struct request_totals request_totals_between(struct request_totals before, struct request_totals after)
{
	return (struct request_totals){.requests = after.requests - before.requests,
				       .sectors = after.sectors - before.sectors,
				       .total_ms = after.total_ms - before.total_ms};
}

/*
 * Returns how many bytes the device would write in WRITEBACK_QUEUE_MS, at the rate that it had between the
 * samples `before` and `after`. If a write took longer than `period_ms` on average, the rate is computed over
 * that duration instead. The kernel counts all bytes of a write at its completion, which would otherwise
 * overstate the rate.
 */
static uint64_t rate_bytes(struct request_totals before, struct request_totals after, uint64_t period_ms)
{
	uint64_t mean_ms = (uint32_t)(after.total_ms - before.total_ms) /
			   larger((uint32_t)(after.requests - before.requests), 1);

	return (uint32_t)(after.sectors - before.sectors) * STAT_SECTOR_BYTES * WRITEBACK_QUEUE_MS /
	       larger(period_ms, mean_ms);
}

uint64_t writeback_quick_bytes(struct request_totals before, struct request_totals after, uint64_t period_ms)
{
	uint64_t requests = (uint32_t)(after.requests - before.requests);

	return (uint32_t)(after.total_ms - before.total_ms) < requests * WRITEBACK_QUEUE_MS / 4
		   ? rate_bytes(before, after, period_ms)
		   : 0;
}

/*
 * If the measured write rate is high, the limit on dirty page cache rises at once to match it, because the
 * disks have proved to be that fast. A low rate may only mean that there was little to write, so the limit is
 * halved only if writes have waited long. A high limit that is not used sinks slowly, because the next writer
 * may be slower: it may write randomly, or share the disks with others.
 */
uint64_t writeback_next_bytes(uint64_t limit_bytes, struct request_totals before, struct request_totals after,
			      uint64_t period_ms)
{
	uint64_t requests = (uint32_t)(after.requests - before.requests);
	uint64_t total_ms = (uint32_t)(after.total_ms - before.total_ms);

	if (total_ms > requests * WRITEBACK_QUEUE_MS)
		limit_bytes = larger(limit_bytes / 2, WRITEBACK_MIN_BYTES);
	else if (limit_bytes > WRITEBACK_INITIAL_BYTES)
		limit_bytes = larger(limit_bytes - limit_bytes / DECAY_DIVISOR, WRITEBACK_INITIAL_BYTES);
	else if (writeback_quick_bytes(before, after, period_ms) > 0 && limit_bytes < WRITEBACK_INITIAL_BYTES)
		limit_bytes += limit_bytes / 4;
	return larger(limit_bytes, rate_bytes(before, after, period_ms));
}
