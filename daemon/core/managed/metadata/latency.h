/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Compares the legs in sync by the duration of their heartbeats (protocol/LEG-CHANGES 8).
 *
 * A leg lags behind another if its heartbeats keep taking several times as long on this node. A leg is slow
 * if it lags on all nodes, and neither their load nor their distance explains the lag.
 */
#ifndef DAEMON_CORE_MANAGED_METADATA_LATENCY_H
#define DAEMON_CORE_MANAGED_METADATA_LATENCY_H

#include "daemon/core/io_wait.h"
#include "daemon/core/managed/metadata/disk_io.h"

#define LAG_ROUNDS    16 /* the default and maximum number of heartbeats over which legs are compared */
#define RECENT_ROUNDS 5

/*
 * The measured heartbeat times and load of each leg. All zeroes is the initial state. The fields named
 * `*_history` have their newest entry in bit 0.
 */
struct latency {
	struct leg_latency {
		uint64_t read_begun_ns;
		/* The duration of the last heartbeat's read, and of that read together with its write. */
		uint64_t read_ns, last_ns;
		uint64_t recent_ns[RECENT_ROUNDS];
		/*
		 * For each other leg, a bit for each recent heartbeat: set if it took much longer on this
		 * leg.
		 */
		uint32_t lag_history[LEGS];
		/* A bit for each sample of the kernel's I/O statistics: set if the leg was busy. */
		uint64_t load_history;
		leg_set_t behind;
		/*
		 * The value of `rounds`, the count of comparisons, when this leg's heartbeats began to be
		 * consistently much slower than another leg's.
		 */
		uint64_t behind_round;
		uint64_t normal_ns; /* the heartbeat time of a faster leg when this one was found slow */
	} legs[LEGS];
	/*
	 * The legs that have completed a heartbeat in the present round. The round ends, and this set is
	 * emptied, when all legs in sync have completed one.
	 */
	leg_set_t timed;
	leg_set_t loaded, slow;
	uint64_t round_ns, rounds;
};

/* Call for each completion of metadata I/O. */
void latency_io_ended(const struct context *context, const struct disk_request *request, int error);

void latency_sample(const struct context *context, const struct io_sample *sample);

/*
 * The legs in sync whose heartbeats keep taking several times as long as another leg's on all nodes, although
 * neither load nor distance explains that.
 */
leg_set_t latency_slow_legs(const struct context *context);

/*
 * The legs whose heartbeats are much faster than those of `leg` on all running nodes, and not just because
 * `leg` is at a distant site. Load may still be the cause.
 */
leg_set_t latency_faster_legs(const struct context *context, unsigned leg);

/* True if the read that precedes each heartbeat write was last faster on `leg` than on `other`. */
bool latency_reads_faster(const struct context *context, unsigned leg, unsigned other);

/* The duration of the longest recent heartbeat on any leg in sync. */
uint64_t latency_longest_ns(const struct context *context);

/* The median duration of the leg's recent heartbeats, which a single spike does not change. */
uint64_t latency_lasting_ns(const struct context *context, unsigned leg);

/*
 * What this node broadcasts about the legs whose heartbeats are much slower than another leg's, and about the
 * load on the legs. legs/source_change.c adds the fields about making another leg the source.
 */
struct record_latency latency_record(const struct context *context);

#endif
