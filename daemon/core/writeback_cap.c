/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/writeback_cap.h"

#include <sys/param.h>

#include "daemon/core/timers.h"

#define NEGLIGIBLE_BYTES (WRITEBACK_CAP_MIN_BYTES / 16)
#define DECAY_DIVISOR	 16

/* Returns the mean number of bytes that were in flight during the period, by Little's law. */
static uint64_t queued_bytes(struct request_totals writes, uint64_t period_ms)
{
	return writes.sectors * STAT_SECTOR_BYTES / MAX(writes.requests, 1) * writes.total_ms / period_ms;
}

static uint64_t allowed_us(const struct writeback_cap *cap)
{
	return MAX(2 * cap->base_us, WRITEBACK_READ_MS * UINT64_C(1000));
}

/*
 * True if the period of measurement had too little writeback to delay reads. A period in which no write has
 * completed qualifies only if none is in flight either, because a large write may take several periods, and
 * the kernel's totals do not show it before it completes.
 */
static bool has_little_writeback(const struct writeback_cap *cap, struct request_totals writes,
				 bool is_writing, uint64_t period_ms)
{
	if (writes.requests == 0)
		return !is_writing;
	return queued_bytes(writes, period_ms) <=
	       (cap->bytes == WRITEBACK_CAP_MIN_BYTES ? cap->bytes : NEGLIGIBLE_BYTES);
}

/*
 * Updates `base_us`, the estimate of how long reads take without writeback. The measured latency `read_us`
 * replaces the estimate in two cases:
 *   - `is_base` says that the period had little writeback.
 *   - Reads have stayed slow at the smallest cap on dirty pages for so long that earlier writeback must have
 *     ended. Their delay then has another cause, such as direct writes.
 * Otherwise, if reads are now faster than the estimate in spite of writeback, the estimate is too high. It
 * may date from another workload, such as one with larger reads. It then sinks slowly towards `read_us`.
 */
static void update_base(struct writeback_cap *cap, uint64_t read_us, bool is_base, uint64_t period_ms)
{
	bool is_minimal = cap->bytes == WRITEBACK_CAP_MIN_BYTES && read_us > allowed_us(cap);

	if (is_base || (is_minimal && cap->minimal_ms >= WRITEBACK_QUEUE_MS))
		cap->base_us = read_us;
	else if (read_us < cap->base_us)
		cap->base_us -= (cap->base_us - read_us) / DECAY_DIVISOR;
	cap->minimal_ms = is_minimal ? cap->minimal_ms + period_ms : 0;
}

/*
 * Returns the next cap on dirty page cache: a larger one if the reads are fast enough, and otherwise a
 * smaller one. A reduction is computed from `queued`, the bytes of writes in flight, if the cap is unset or
 * far above that, because lowering an unused part of the cap would not help the reads.
 *
 * The cap grows by at least an eighth, or shrinks by at least a quarter. With smaller steps, the cap would
 * stay low for long on a disk whose idle latency is close to the allowed latency.
 */
static uint64_t next_bytes(const struct writeback_cap *cap, uint64_t read_us, uint64_t queued)
{
	uint64_t allowed = allowed_us(cap), bytes = cap->bytes;

	if (read_us <= allowed) {
		read_us = MAX(read_us, allowed / 2);
		return MAX(bytes * allowed / read_us, bytes + bytes / 8);
	}
	bytes = bytes == 0 ? 2 * queued : MIN(bytes, 4 * queued);
	return MIN(bytes * allowed / read_us, bytes - bytes / 4);
}

void writeback_cap_adapt(struct writeback_cap *cap, struct io_totals before, struct io_totals after,
			 struct in_flight now, uint64_t period_ms)
{
	struct request_totals reads = request_totals_between(before.reads, after.reads);
	struct request_totals writes = request_totals_between(before.writes, after.writes);
	uint64_t read_us = reads.total_ms * UINT64_C(1000) / MAX(reads.requests, 1), bytes;
	uint64_t uncapped_bytes = writes.sectors * STAT_SECTOR_BYTES * WRITEBACK_QUEUE_MS / period_ms;
	uint64_t queued = queued_bytes(writes, period_ms);
	/*
	 * Ignore reads whose durations add up to less than a quarter of the period. Such a light load neither
	 * justifies a cap on dirty page cache, nor shows how long reads take without writeback.
	 */
	bool has_reader = reads.total_ms >= period_ms / 4;

	update_base(cap, read_us, has_reader && has_little_writeback(cap, writes, now.has_writes, period_ms),
		    period_ms);
	/*
	 * Begin to cap the dirty page cache only if reads are slow, reads are still in flight, and enough
	 * writes are queued for a cap to help. A brief burst of reads, as from a mount or from a writer that
	 * needs metadata, thus causes no cap.
	 */
	if (cap->bytes == 0 && (!has_reader || !now.has_reads || read_us <= allowed_us(cap) ||
				queued <= WRITEBACK_CAP_MIN_BYTES))
		return;
	bytes = next_bytes(cap, read_us, queued);
	cap->bytes = bytes > MAX(uncapped_bytes, WRITEBACK_INITIAL_BYTES)
			 ? 0
			 : MAX(bytes, WRITEBACK_CAP_MIN_BYTES);
}
