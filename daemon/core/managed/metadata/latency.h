/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Compares the legs in sync by the duration of their heartbeats (protocol/LEG-CHANGES 8).
 *
 * A leg lags behind another if it keeps taking several times as long on this node. It is slow if it lags on all nodes, and neither
 * their load nor their distance explains that.
 */
#ifndef DAEMON_CORE_MANAGED_METADATA_LATENCY_H
#define DAEMON_CORE_MANAGED_METADATA_LATENCY_H

#include "daemon/core/io_wait.h"
#include "daemon/core/managed/metadata/disk_io.h"

#define LAG_ROUNDS    16 /* by default, and at most */
#define RECENT_ROUNDS 5

/* Begins as zeroes. Each history has the newest entry in bit 0. */
struct latency {
	struct leg_latency {
		uint64_t read_begun_ns;
		uint64_t read_ns,
		    last_ns; /* of the last heartbeat: its read alone, and together with its write */
		uint64_t recent_ns[RECENT_ROUNDS];
		uint32_t lag_history[LEGS]; /* by the other leg; a bit for each round */
		uint64_t load_history;	    /* a bit for each sample of the kernel's statistics */
		leg_set_t behind;
		uint64_t behind_round; /* in which that began */
		uint64_t normal_ns;    /* what a faster leg took when this one was found slow */
	} legs[LEGS];
	leg_set_t timed; /* in this round */
	leg_set_t loaded, slow;
	uint64_t round_ns, rounds;
};

/* Call for each completion of metadata I/O. */
void latency_io_ended(const struct context *context, const struct disk_request *request, int error);

void latency_sample(const struct context *context, const struct io_sample *sample);

/* The legs in sync that this node has found slow. */
leg_set_t latency_slow_legs(const struct context *context);

/* The legs behind which this one lags on all nodes that measure it, and not just by distance. Load may be the cause. */
leg_set_t latency_faster_legs(const struct context *context, unsigned leg);

/* In the last heartbeats. */
bool latency_reads_faster(const struct context *context, unsigned leg, unsigned other);

/* The longest recent heartbeat of any leg in sync. */
uint64_t latency_longest_ns(const struct context *context);

/* The median of the recent rounds, which a spike does not change. */
uint64_t latency_lasting_ns(const struct context *context, unsigned leg);

/* Without the fields about a move of the source. */
struct record_latency latency_record(const struct context *context);

#endif
