/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/io_flow.h"

#include "common/duration.h"
#include "common/invariant.h"
#include "daemon/core/timers.h"

/*
 * A leg counts as working through a backlog of writes only after this many samples in a row have shown it
 * busy, so that a few slow writes do not count.
 */
#define STREAK_MIN 4

/*
 * Updates `leg` with a sample of its I/O statistics. If the leg is working through a backlog of writes,
 * returns the time that queued requests may have spent behind the writes that it has just completed.
 * Otherwise returns 0.
 *
 * The leg's progress is measured by `total_ms`, the sum of the durations of its writes, because only that
 * counter shows completions on all kernels (hazard K20). The number of writes in flight would not show that a
 * leg is busy: dm-mirror submits to one leg after the other, so a busy leg may be idle at any one sample.
 */
static uint64_t update_leg(struct leg_flow *leg, uint64_t now_ns, uint32_t total_ms, bool has_writes)
{
	uint64_t explained_ns = (uint32_t)(total_ms - leg->total_ms) * NS_PER_MS * 2;
	uint64_t elapsed_ns = now_ns - leg->worked_ns;

	if (!has_writes || elapsed_ns >= DISK_SILENT_NS) {
		*leg = (struct leg_flow){.total_ms = total_ms, .begun_ns = now_ns, .worked_ns = now_ns};
		return 0;
	}
	/*
	 * The leg counts as busy only if the durations of its completed writes add up to over half of the
	 * elapsed time. So a few quick writes that overtake a stuck one do not make the leg seem busy.
	 */
	if (explained_ns <= elapsed_ns)
		return 0;
	leg->total_ms = total_ms;
	leg->worked_ns = now_ns;
	if (++leg->streak < STREAK_MIN)
		return 0;
	return explained_ns < now_ns - leg->begun_ns ? explained_ns : now_ns - leg->begun_ns;
}

uint64_t io_flow_update(struct io_flow *flow, uint64_t now_ns, const struct io_sample *sample,
			struct io_wait *leg_waits, unsigned leg_count)
{
	bool has_writes = sample->mirror.queues[IO_WRITES].in_flight > 0;
	uint64_t longest_ns = 0;

	for (unsigned leg = 0; leg < leg_count; leg++) {
		uint64_t worked_ns = update_leg(&flow->legs[leg], now_ns,
						sample->legs[leg].queues[IO_WRITES].total_ms,
						has_writes && flow->had_writes);

		INVARIANT(IMPLIES(worked_ns > 0,
				  has_writes && flow->had_writes && flow->legs[leg].streak >= STREAK_MIN));
		io_wait_excuse(&leg_waits[leg], IO_WRITES, worked_ns);
		if (worked_ns > longest_ns)
			longest_ns = worked_ns;
	}
	flow->had_writes = has_writes;
	return longest_ns;
}
