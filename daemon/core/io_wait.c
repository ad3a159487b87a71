/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The kernel's statistics do not give the age of a request, and a busy device always has requests in flight.
 * So this file computes two lower bounds for the wait of the oldest request, and uses the larger one.
 *
 * 1. Counting. If fewer requests have passed since an earlier sample than were in flight then, one of those
 *    is still there.
 *
 * 2. Timing. If every sample finds the device busy, but the completed requests account for only a small part
 *    of that time, an uncompleted one accounts for the rest. This finds a stuck request that others overtake,
 *    unless those keep the device busy for half of the time or more.
 */
#include "daemon/core/io_wait.h"

#include <xxhash.h>

#include "common/duration.h"
#include "common/invariant.h"
#include "daemon/core/timers.h"

/*
 * The time in which a device has requests in flight is attributed to a stuck request, except for the part
 * that completed requests account for. Each completed request accounts for this many times its own duration.
 * With this margin, a healthy device seems stuck only in an unlikely case: it is busy for less than half of
 * the time, and yet 20 or more samples in a row find it busy.
 */
#define COMPLETED_WEIGHT 2

static uint64_t queue_wait_ns(const struct io_queue_wait *queue, uint64_t sampled_ns)
{
	uint64_t counted_ns = queue->baseline_count == 0 ? 0 : sampled_ns - queue->baselines[0].at_ns;

	return counted_ns > queue->unexplained_ns ? counted_ns : queue->unexplained_ns;
}

static void check_invariants(const struct io_wait *wait)
{
	if (!invariants_are_checked())
		return;
	for (const struct io_queue_wait *queue = wait->queues; queue < wait->queues + IO_DIRECTIONS;
	     queue++) {
		uint64_t later_ns = wait->sampled_ns;

		INVARIANT((queue->baseline_count > 0) == (queue->last.in_flight > 0 || wait->blocked));
		INVARIANT(IMPLIES(queue->baseline_count == 0,
				  queue->unexplained_ns == 0 && !queue->was_busy));
		INVARIANT(queue->unexplained_ns <= wait->sampled_ns);
		for (unsigned i = queue->baseline_count; i-- > 0; later_ns = queue->baselines[i].at_ns)
			INVARIANT(queue->baselines[i].at_ns <= later_ns);
	}
}

static void add_baseline(struct io_queue_wait *queue, uint64_t at_ns, const struct io_queue_counters *now)
{
	assert(queue->baseline_count < IO_BASELINES);
	queue->baselines[queue->baseline_count++] = (struct io_baseline){at_ns, now->in_flight,
									 now->requests};
}

/*
 * True if a request that was in flight at the earlier sample `baseline` must still be in flight. Some kernels
 * count a request in `requests` when it completes, and others when it starts. The first comparison is the
 * proof for the former, and the second for the latter.
 */
static bool is_outstanding(const struct io_baseline *baseline, const struct io_queue_counters *now)
{
	uint32_t passed = now->requests - baseline->requests;

	return passed < baseline->in_flight && passed < now->in_flight;
}

static void update_baselines(struct io_queue_wait *queue, uint64_t now_ns,
			     const struct io_queue_counters *now)
{
	unsigned kept = 0;

	for (unsigned i = 0; i < queue->baseline_count; i++)
		if (is_outstanding(&queue->baselines[i], now))
			queue->baselines[kept++] = queue->baselines[i];
	queue->baseline_count = kept;
	/*
	 * Remember this sample, so that later samples can show how long its requests have waited. Skip it if
	 * the counters have not changed, because the previous sample then had the same requests, and proves a
	 * longer wait.
	 */
	if (kept == 0 || (kept < IO_BASELINES &&
			  (now->in_flight != queue->last.in_flight || now->requests != queue->last.requests)))
		add_baseline(queue, now_ns, now);
}

static void update_unexplained(struct io_queue_wait *queue, uint64_t elapsed_ns,
			       const struct io_queue_counters *now)
{
	uint64_t completed_ns = (uint32_t)(now->total_ms - queue->last.total_ms) * NS_PER_MS *
				COMPLETED_WEIGHT;
	/*
	 * Add at most one sampling period to the time for which the device has been busy. If the samples are
	 * further apart, the device may have been idle between them.
	 */
	uint64_t busy_ns = queue->unexplained_ns + (elapsed_ns < POLL_WATCH_NS ? elapsed_ns : POLL_WATCH_NS);

	queue->unexplained_ns = queue->was_busy && busy_ns > completed_ns ? busy_ns - completed_ns : 0;
	/*
	 * Count a device as continuously busy only from the second sample in a row with requests in flight.
	 * The request that the first sample found may have completed right afterwards.
	 */
	queue->was_busy = queue->last.in_flight > 0;
}

/*
 * Treats the requests in flight as having waited since `since_ns`. This is needed around a suspend of the
 * device: the suspend removes waiting requests from the kernel's statistics as if they had completed, and the
 * resume counts them as new ones. Callers normally pass the start of the longest wait for both reads and
 * writes, because a suspend removes the writes from the statistics before the reads.
 */
static void carry_over(struct io_queue_wait *queue, uint64_t since_ns, uint64_t now_ns,
		       const struct io_queue_counters *now)
{
	queue->baseline_count = 0;
	queue->was_busy = true;
	queue->unexplained_ns = now_ns - since_ns;
	queue->inherited = (struct io_baseline){now_ns, now->in_flight, now->requests};
	add_baseline(queue, since_ns, now);
}

/*
 * After a suspend, carry_over() attributes the wait from before the suspend to the N requests that are then
 * in flight. Once N requests have completed, this function cuts that part of the wait to IO_OUTAGE_NS. The
 * kernel's durations of those requests omit the earlier wait, so their completion does not cancel it, and an
 * outage would be reported for too long.
 */
static void end_inheritance(struct io_queue_wait *queue, uint64_t previous_ns,
			    const struct io_queue_counters *now)
{
	uint32_t passed = now->requests - queue->inherited.requests;
	uint64_t kept_ns = IO_OUTAGE_NS + (previous_ns - queue->inherited.at_ns);

	if (queue->inherited.in_flight == 0 || passed < queue->inherited.in_flight || passed < now->in_flight)
		return;
	queue->inherited.in_flight = 0;
	if (queue->unexplained_ns > kept_ns)
		queue->unexplained_ns = kept_ns;
}

/*
 * Ends the current measurement of how long requests take to pass through a busy device's queue, if the
 * requests that were in flight at its start may all have completed. The result stays in `backlog_ns` until
 * the next measurement ends or has lasted longer.
 */
static void end_backlog(struct io_queue_wait *queue, uint64_t previous_ns,
			const struct io_queue_counters *now)
{
	if (is_outstanding(&queue->backlog, now))
		return;
	queue->backlog_ns = queue->backlog.in_flight > 0 ? previous_ns - queue->backlog.at_ns : 0;
	queue->backlog.in_flight = 0;
}

void io_wait_update(struct io_wait *wait, uint64_t now_ns, const struct io_counters *counters)
{
	bool blocked = counters->suspended && counters->open;
	bool was_busy = wait->queues[IO_READS].baseline_count + wait->queues[IO_WRITES].baseline_count > 0;
	/*
	 * After a suspend, continue the wait that the previous sample showed only if that sample is recent,
	 * or the device is still suspended. In a long gap between samples, all requests that the suspend had
	 * held up may have completed.
	 */
	bool is_continuous = blocked || now_ns - wait->sampled_ns <= 2 * POLL_WATCH_NS;
	uint64_t since_ns = was_busy && is_continuous ? wait->sampled_ns - io_wait_ns(wait) : now_ns;
	/*
	 * A suspend can begin and end between two samples. If no read was in flight at the previous sample,
	 * the present reads can only have been held up by that suspend. So count their wait from
	 * `undeferred_ns` at the earliest, the last time at which no suspend can have been in progress.
	 */
	bool are_reads_new = !blocked && !wait->blocked && wait->queues[IO_READS].baseline_count == 0;
	uint64_t reads_since_ns = are_reads_new && wait->undeferred_ns > since_ns ? wait->undeferred_ns
										  : since_ns;

	for (unsigned direction = 0; direction < IO_DIRECTIONS; direction++) {
		const struct io_queue_counters *now = &counters->queues[direction];
		struct io_queue_wait *queue = &wait->queues[direction];

		if (now->in_flight == 0 && !blocked) {
			queue->baseline_count = 0;
			queue->unexplained_ns = 0;
			queue->was_busy = false;
			queue->backlog.in_flight = 0;
			queue->backlog_ns = 0;
			queue->inherited.in_flight = 0;
		} else if (blocked || wait->blocked || wait->requeued) {
			carry_over(queue, direction == IO_READS ? reads_since_ns : since_ns, now_ns, now);
		} else {
			end_inheritance(queue, wait->sampled_ns, now);
			update_baselines(queue, now_ns, now);
			update_unexplained(queue, now_ns - wait->sampled_ns, now);
		}
		end_backlog(queue, wait->sampled_ns, now);
		queue->last = *now;
	}
	wait->sampled_ns = now_ns;
	wait->blocked = blocked;
	wait->requeued = false;
	check_invariants(wait);
}

void io_wait_backdate(struct io_wait *wait, uint64_t blocked_ns)
{
	if (wait->sampled_ns - blocked_ns < io_wait_ns(wait))
		return;
	for (struct io_queue_wait *queue = wait->queues; queue < wait->queues + IO_DIRECTIONS; queue++)
		carry_over(queue, blocked_ns, wait->sampled_ns, &queue->last);
	wait->blocked = true;
	check_invariants(wait);
}

void io_wait_limit(struct io_wait *wait, uint64_t drained_ns)
{
	uint64_t limit_ns = wait->sampled_ns > drained_ns ? wait->sampled_ns - drained_ns : 0;

	for (struct io_queue_wait *queue = wait->queues; queue < wait->queues + IO_DIRECTIONS; queue++) {
		if (queue->unexplained_ns > limit_ns)
			queue->unexplained_ns = limit_ns;
		for (unsigned i = 0; i < queue->baseline_count; i++)
			if (queue->baselines[i].at_ns < wait->sampled_ns - limit_ns)
				queue->baselines[i].at_ns = wait->sampled_ns - limit_ns;
	}
	INVARIANT(io_wait_ns(wait) <= limit_ns);
}

void io_wait_excuse(struct io_wait *wait, enum io_direction direction, uint64_t excused_ns)
{
	struct io_queue_wait *queue = &wait->queues[direction];

	if (excused_ns == 0)
		return;
	queue->unexplained_ns -= excused_ns < queue->unexplained_ns ? excused_ns : queue->unexplained_ns;
	for (unsigned i = 0; i < queue->baseline_count; i++) {
		uint64_t at_ns = queue->baselines[i].at_ns + excused_ns;

		queue->baselines[i].at_ns = at_ns < wait->sampled_ns ? at_ns : wait->sampled_ns;
	}
	if (queue->backlog.in_flight == 0)
		queue->backlog = (struct io_baseline){wait->sampled_ns, queue->last.in_flight,
						      queue->last.requests};
	if (wait->sampled_ns - queue->backlog.at_ns > queue->backlog_ns)
		queue->backlog_ns = wait->sampled_ns - queue->backlog.at_ns;
	check_invariants(wait);
}

uint64_t io_backlog_ns(const struct io_wait *wait)
{
	return wait->queues[IO_WRITES].backlog_ns;
}

uint64_t io_wait_ns(const struct io_wait *wait)
{
	uint64_t reads_ns = queue_wait_ns(&wait->queues[IO_READS], wait->sampled_ns);
	uint64_t writes_ns = queue_wait_ns(&wait->queues[IO_WRITES], wait->sampled_ns);

	return reads_ns > writes_ns ? reads_ns : writes_ns;
}

uint64_t io_sample_period_ns(uint64_t round)
{
	return POLL_WATCH_NS - XXH3_64bits(&round, sizeof(round)) % (POLL_WATCH_NS / 2);
}
