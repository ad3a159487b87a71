/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "tests/sim/io_sampling.h"

bool sample_clock_tick(struct sample_clock *clock, uint64_t until_ns, uint64_t *ret_at_ns)
{
	if (clock->next_ns > until_ns)
		return false;
	*ret_at_ns = clock->next_ns;
	clock->next_ns += io_sample_period_ns(clock->round++);
	return true;
}

static struct io_queue_counters convert(const struct kernel_io_stats *stats, bool counts_at_start)
{
	return (struct io_queue_counters){.in_flight = stats->started - stats->completed,
					  .requests = counts_at_start ? stats->started : stats->completed,
					  .total_ms = (uint32_t)(stats->total_ns / 1000000)};
}

struct io_counters sample_device(const struct kernel *kernel, int device, bool is_open, bool counts_at_start)
{
	struct kernel_device info;

	if (device < 0 || kernel_device_info(kernel, (unsigned)device, &info))
		return (struct io_counters){.open = false};
	return (struct io_counters){.queues = {[IO_READS] = convert(&info.reads, counts_at_start),
					       [IO_WRITES] = convert(&info.writes, counts_at_start)},
				    .open = is_open,
				    .suspended = info.suspended || info.resuming};
}

uint64_t discount_wait(uint64_t since_ns, uint64_t now_ns, uint64_t completed_ns)
{
	return since_ns + 2 * completed_ns < now_ns ? since_ns + 2 * completed_ns : now_ns;
}
