/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/io_flow.h"

#include "common/duration.h"

/* A few slow requests are no backlog. */
#define STREAK_MIN 4

/* Only the sum of the durations shows completions on all kernels (hazard K20). */
static uint64_t update_leg(struct leg_flow *leg, uint64_t now_ns, const struct io_queue_counters *now)
{
	uint64_t completed_ns = (uint32_t)(now->total_ms - leg->last.total_ms) * NS_PER_MS;
	uint64_t elapsed_ns = now_ns - leg->completed_ns;
	bool is_busy = now->in_flight > 0 && leg->last.in_flight > 0 && elapsed_ns < IO_SLOW_NS;

	leg->last = *now;
	if (is_busy && completed_ns == 0)
		return 0;
	leg->completed_ns = now_ns;
	/* Quick writes that overtake a stuck one do not account for the time. */
	if (!is_busy || completed_ns < elapsed_ns / 2)
		leg->streak = 0;
	else if (leg->streak < STREAK_MIN)
		leg->streak++;
	return leg->streak == STREAK_MIN ? elapsed_ns : 0;
}

uint64_t io_flow_update(struct io_flow *flow, uint64_t now_ns, const struct io_sample *sample,
			struct io_wait *leg_waits, unsigned leg_count)
{
	uint64_t longest_ns = 0, uncounted_ns = now_ns - flow->worked_until_ns;

	for (unsigned leg = 0; leg < leg_count; leg++) {
		uint64_t worked_ns = update_leg(&flow->legs[leg], now_ns,
						&sample->legs[leg].queues[IO_WRITES]);

		io_wait_excuse(&leg_waits[leg], IO_WRITES, worked_ns);
		if (worked_ns > longest_ns)
			longest_ns = worked_ns;
	}
	if (longest_ns > 0)
		flow->worked_until_ns = now_ns;
	return longest_ns < uncounted_ns ? longest_ns : uncounted_ns;
}
