/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/port/disk/copy_depth.h"

#include "common/duration.h"

#define SMALL_READ_BYTES ((size_t)256 * 1024)
#define GROUP_READS	 4 /* few, so that a new disk completes a group before a copy loads it */

/*
 * A piece may take so many idle latencies. More time is spent in a queue, in which the writers wait too. The idle latency is a best
 * case without the transfer, so a factor of 2 leaves the benchmark's slow disks at a depth of about 5.
 */
#define LATENCY_FACTOR 3

/* Up to this idle latency, the basic depth allows 1,000 pieces a second. More would only come in bursts that delay the writers. */
#define FAST_NS (COPY_DEPTH_BASIC * NS_PER_MS)

/* Even that queue is in vain if the throughput is the limit. So a deeper copy must take at most this part of the time. */
#define GAINFUL_PERCENT 80
#define MISSES_MAX	3
#define PAUSE_MIN	16
#define PAUSE_MAX	1024

static unsigned clamp(uint64_t value, unsigned least, unsigned most)
{
	if (value > most)
		value = most;
	return value < least ? least : (unsigned)value;
}

void idle_latency_add_read(struct idle_latency *latency, size_t size_bytes, uint64_t took_ns)
{
	uint64_t mean_ns;

	if (size_bytes > SMALL_READ_BYTES)
		return;
	latency->sum_ns += took_ns;
	if (++latency->reads < GROUP_READS)
		return;
	mean_ns = latency->sum_ns / GROUP_READS;
	*latency = (struct idle_latency){.ns = latency->ns == 0 || mean_ns < latency->ns ? mean_ns
											 : latency->ns};
}

/* By Little's law, depth / piece_ns is the throughput. So this is a multiple of the bandwidth-delay product, rounded up. */
static unsigned depth_for_latency(struct copy_timing last)
{
	if (last.idle_ns <= FAST_NS)
		return COPY_DEPTH_BASIC;
	return clamp(LATENCY_FACTOR * last.idle_ns * last.depth / (last.piece_ns + 1) + 1, COPY_DEPTH_BASIC,
		     COPY_DEPTH_MAX);
}

static void check_gain(struct copy_depth *depth, uint64_t interval_ns)
{
	uint64_t basic_ns = depth->basic_ns[0] < depth->basic_ns[1] ? depth->basic_ns[0] : depth->basic_ns[1];

	if (100 * interval_ns <= GAINFUL_PERCENT * basic_ns) {
		depth->misses -= depth->misses > 0;
		depth->pause -= depth->pause > 0;
	} else if (++depth->misses == MISSES_MAX) {
		depth->misses = 0;
		depth->pause = depth->pause_left = clamp(UINT64_C(4) * depth->pause, PAUSE_MIN, PAUSE_MAX);
	}
}

void copy_depth_adapt(struct copy_depth *depth, struct copy_timing last)
{
	if (last.depth > COPY_DEPTH_BASIC) {
		check_gain(depth, last.interval_ns);
	} else {
		depth->basic_ns[1] = depth->basic_ns[0];
		depth->basic_ns[0] = last.interval_ns;
		depth->pause_left -= depth->pause_left > 0;
	}
	depth->extra = depth->pause_left > 0 || depth->basic_ns[1] == 0
			   ? 0
			   : depth_for_latency(last) - COPY_DEPTH_BASIC;
}

unsigned copy_depth_share(const struct copy_depth *depth, unsigned others)
{
	return clamp(COPY_DEPTH_NODE / (others + 1), 1, COPY_DEPTH_BASIC + depth->extra);
}
