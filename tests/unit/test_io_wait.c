/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The estimate of a wait from I/O statistics, for kernels that count a request at its start and at its completion. */
#include "tests/unit/runner.h"

#include "daemon/core/io_wait.h"
#include "daemon/core/timers.h"

#define MS	  UINT64_C(1000000)
#define QUEUE_MAX 64

/* A device whose writes each take a given time. Its clock advances in steps of a millisecond. */
struct device {
	bool counts_at_start, suspended, closed;
	uint64_t now_ms, sample_ms, round;
	struct {
		uint64_t started_ms, end_ms;
	} queue[QUEUE_MAX];
	struct io_queue_counters counters;
	struct io_wait wait;
	uint64_t longest_estimate_ms;
};

static void submit(struct device *device, uint64_t duration_ms)
{
	unsigned slot = device->counters.in_flight++;

	assert_true(slot < QUEUE_MAX);
	device->queue[slot].started_ms = device->now_ms;
	device->queue[slot].end_ms = device->now_ms + duration_ms;
	device->counters.requests += device->counts_at_start;
}

static void complete(struct device *device, unsigned slot)
{
	device->counters.total_ms += (uint32_t)(device->now_ms - device->queue[slot].started_ms);
	device->counters.requests += !device->counts_at_start;
	device->queue[slot] = device->queue[--device->counters.in_flight];
}

static uint64_t estimate_ms(const struct device *device)
{
	return io_wait_ns(&device->wait) / MS;
}

static void sample(struct device *device)
{
	const struct io_counters counters = {.queues[IO_WRITES] = device->counters,
					     .open = !device->closed,
					     .suspended = device->suspended};

	io_wait_update(&device->wait, device->now_ms * MS, &counters);
	device->sample_ms = device->now_ms + io_sample_period_ns(device->round++) / MS;
	if (estimate_ms(device) > device->longest_estimate_ms)
		device->longest_estimate_ms = estimate_ms(device);
}

/* Meanwhile a write of `duration_ms` starts every `period_ms`; 0: none does. */
static void run(struct device *device, uint64_t ms, uint64_t period_ms, uint64_t duration_ms)
{
	for (uint64_t end_ms = device->now_ms + ms; device->now_ms < end_ms; device->now_ms++) {
		for (unsigned slot = device->counters.in_flight; slot-- > 0;)
			if (device->queue[slot].end_ms <= device->now_ms)
				complete(device, slot);
		if (period_ms > 0 && device->now_ms % period_ms == 0)
			submit(device, duration_ms);
		if (device->now_ms >= device->sample_ms)
			sample(device);
	}
}

/* The counters wrap around during each test. */
static struct device new_device(bool counts_at_start)
{
	return (struct device){.counts_at_start = counts_at_start,
			       .now_ms = 1000,
			       .counters = {.requests = UINT32_MAX - 3, .total_ms = UINT32_MAX - 3}};
}

#define FOR_BOTH_KERNELS(device)                                                                             \
	for (struct device all[] = {new_device(false), new_device(true)}, *(device) = all;                   \
	     (device) < all + 2; (device)++)

TEST(stuck_write_is_measured_until_it_completes)
{
	FOR_BOTH_KERNELS(device)
	{
		submit(device, 30000);
		run(device, 20000, 0, 0);
		assert_in_range(estimate_ms(device), 19000, 20000);
		run(device, 10600, 0, 0);
		assert_int_equal(estimate_ms(device), 0);
	}
}

TEST(stuck_write_is_found_among_quick_ones)
{
	FOR_BOTH_KERNELS(device)
	{
		submit(device, 60000);
		run(device, 12000, 100, 1);
		assert_in_range(estimate_ms(device), 10000, 12000);
	}
}

TEST(deep_queue_that_moves_slowly_is_an_outage)
{
	FOR_BOTH_KERNELS(device)
	{
		run(device, 60000, 500, 15000);
		assert_in_range(estimate_ms(device), 10000, 15000);
	}
}

TEST(busy_device_raises_no_alarm)
{
	/* Saturated, half busy, and in step with the longest sampling period. */
	static const uint64_t loads[][2] = {{1, 1}, {1, 60},	{50, 2000}, {2, 1},
					    {7, 3}, {500, 100}, {250, 120}};

	for (size_t i = 0; i < sizeof(loads) / sizeof(loads[0]); i++)
		FOR_BOTH_KERNELS(device)
		{
			run(device, 300000, loads[i][0], loads[i][1]);
			assert_in_range(device->longest_estimate_ms, 0, DISK_SILENT_NS / MS);
		}
}

TEST(suspended_device_waits_only_if_it_is_open)
{
	FOR_BOTH_KERNELS(device)
	{
		device->suspended = device->closed = true;
		run(device, 20000, 0, 0);
		assert_int_equal(estimate_ms(device), 0);
		device->closed = false;
		run(device, 11000, 0, 0);
		assert_in_range(estimate_ms(device), 10000, 11000);
	}
}

TEST(requeued_write_keeps_its_wait)
{
	FOR_BOTH_KERNELS(device)
	{
		submit(device, 60000);
		run(device, 6000, 0, 0);
		complete(device, 0);
		submit(device, 60000);
		device->wait.requeued = true;
		run(device, 6000, 100, 1);
		assert_in_range(estimate_ms(device), 10000, 12000);
	}
}

TEST(requeued_write_keeps_a_long_wait_while_others_queue_behind_it)
{
	FOR_BOTH_KERNELS(device)
	{
		submit(device, 600000);
		run(device, 60000, 0, 0);
		device->wait.requeued = true;
		run(device, 1000, 0, 0);
		run(device, 3000, 500, 600000);
		assert_in_range(estimate_ms(device), 60000, 64000);
	}
}

TEST(requeued_write_keeps_its_wait_since_the_resume_when_it_is_overtaken)
{
	FOR_BOTH_KERNELS(device)
	{
		submit(device, 600000);
		run(device, 60000, 0, 0);
		device->wait.requeued = true;
		run(device, 8000, 0, 0);
		submit(device, 2000);
		run(device, 3000, 0, 0);
		assert_in_range(estimate_ms(device), 16000, 17000);
	}
}

TEST(requeued_write_inherits_the_wait_of_reads)
{
	const struct io_counters reading = {.queues[IO_READS].in_flight = 1, .open = true};
	const struct io_counters writing = {.queues[IO_WRITES].in_flight = 1, .open = true};
	struct io_wait wait = {.sampled_ns = 0};

	for (uint64_t ms = 500; ms <= 12000; ms += 500)
		io_wait_update(&wait, ms * MS, &reading);
	wait.requeued = true;
	io_wait_update(&wait, 12500 * MS, &writing);
	assert_int_equal(io_wait_ns(&wait) / MS, 12000);
}

TEST(new_read_has_waited_only_since_the_suspend)
{
	const struct io_counters writing = {.queues[IO_WRITES].in_flight = 1, .open = true};
	const struct io_counters reading = {.queues[IO_READS].in_flight = 1, .open = true};
	struct io_wait wait = {.sampled_ns = 0};

	for (uint64_t ms = 500; ms <= 12000; ms += 500)
		io_wait_update(&wait, ms * MS, &writing);
	wait.requeued = true;
	wait.undeferred_ns = 11000 * MS;
	io_wait_update(&wait, 12500 * MS, &reading);
	assert_int_equal(io_wait_ns(&wait) / MS, 1500);
}

TEST(new_write_inherits_no_wait_after_a_drain)
{
	FOR_BOTH_KERNELS(device)
	{
		submit(device, 60000);
		run(device, 9000, 0, 0);
		complete(device, 0);
		submit(device, 60000);
		device->wait.requeued = true;
		io_wait_limit(&device->wait, device->now_ms * MS);
		run(device, 3000, 0, 0);
		assert_in_range(estimate_ms(device), 2000, 4000);
	}
}

TEST(alarm_ends_soon_after_a_long_suspend)
{
	FOR_BOTH_KERNELS(device)
	{
		device->suspended = true;
		run(device, 600000, 0, 0);
		device->suspended = false;
		run(device, 1500, 1, 1);
		assert_true(estimate_ms(device) < IO_OUTAGE_NS / MS);
	}
}

TEST(quick_write_before_a_stuck_one_does_not_count)
{
	FOR_BOTH_KERNELS(device)
	{
		submit(device, 1);
		run(device, 200, 0, 0);
		submit(device, 60000);
		for (uint64_t ms = 1; ms <= 12000; ms++) {
			run(device, 1, 0, 0);
			assert_true(estimate_ms(device) <= ms);
		}
		assert_true(estimate_ms(device) >= 11000);
	}
}

TEST(one_write_after_a_completed_batch_has_not_waited)
{
	struct device device = new_device(true);

	for (unsigned i = 0; i < 10; i++)
		submit(&device, 6000);
	run(&device, 6000, 0, 0);
	submit(&device, 60000);
	run(&device, 1000, 0, 0);
	assert_in_range(estimate_ms(&device), 0, 1000);
}

TEST(write_keeps_its_wait_across_a_suspend_that_only_a_sample_shows)
{
	FOR_BOTH_KERNELS(device)
	{
		submit(device, 60000);
		device->suspended = true;
		run(device, 11000, 0, 0);
		complete(device, 0);
		submit(device, 60000);
		device->suspended = false;
		run(device, 1000, 0, 0);
		assert_in_range(estimate_ms(device), 11000, 12000);
	}
}

TEST(write_behind_a_slow_one_is_measured_from_its_own_start)
{
	struct device device = new_device(false);

	submit(&device, 12000);
	run(&device, 1000, 0, 0);
	submit(&device, 60000);
	submit(&device, 60000);
	run(&device, 12000, 0, 0);
	assert_in_range(estimate_ms(&device), 11000, 12000);
}
