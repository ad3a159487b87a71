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
 * True if the period had too little writeback to delay reads. If no write has completed, none may be in
 * flight either: a large write may take several periods, and the totals do not show it before it completes.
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
 * Updates the base latency, which is what reads take without writeback. It becomes `read_us` if `is_base`
 * says that there was little writeback. It also does if reads stay slow at the smallest cap on dirty pages
 * although earlier writeback has had time to drain, as happens beside direct writes. A base above the present
 * latency decays, because it was that of another reader.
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
 * Returns the next cap on dirty page cache: larger if the reads are fast enough, and otherwise smaller. A
 * reduction starts from the bytes that are queued, because the unused part of a limit has no effect on reads.
 * Each step has a minimum size. Otherwise a disk whose idle latency is close to the allowed one would keep
 * its writer at a small cap for long.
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
	 * Reads that occupy less than a quarter of the period neither cause a cap on writeback, nor serve as
	 * the measure of the latency without writeback.
	 */
	bool has_reader = reads.total_ms >= period_ms / 4;

	update_base(cap, read_us, has_reader && has_little_writeback(cap, writes, now.has_writes, period_ms),
		    period_ms);
	/*
	 * Begin to cap the dirty page cache only if reads are slow, enough writes are queued for it to help,
	 * and the reads continue. Brief reads, such as those of a mount or of a writer for its metadata, get
	 * none.
	 */
	if (cap->bytes == 0 && (!has_reader || !now.has_reads || read_us <= allowed_us(cap) ||
				queued <= WRITEBACK_CAP_MIN_BYTES))
		return;
	bytes = next_bytes(cap, read_us, queued);
	cap->bytes = bytes > MAX(uncapped_bytes, WRITEBACK_INITIAL_BYTES)
			 ? 0
			 : MAX(bytes, WRITEBACK_CAP_MIN_BYTES);
}
