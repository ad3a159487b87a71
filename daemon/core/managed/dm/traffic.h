/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Samples the writes that pass through the daemon, and decides when it is worth routing more regions to the
 * write shortcut. That takes a swap of the table of NAME:route, which holds up all writes for some tens of
 * milliseconds, however few there are. Each routed write saves only tens of microseconds.
 */
#ifndef DAEMON_CORE_MANAGED_DM_TRAFFIC_H
#define DAEMON_CORE_MANAGED_DM_TRAFFIC_H

#include "daemon/core/managed/metadata/context.h"

struct traffic {
	const struct context *context;

	/* The current sample of writes, which covers at most a second. */
	uint64_t begun_ns;
	struct region_set regions;
	uint64_t writes, misses;
	bool has_log;

	uint64_t declined_ns; /* since when swaps have been refused as not worthwhile; 0: they are not */
	uint64_t next_ns, pause_ns;
};

void traffic_fini(struct traffic *traffic);

/*
 * Adds a write to the sample. `is_miss` is true if the write needed a new mark, so that no route could have
 * carried it.
 */
void traffic_note_write(struct traffic *traffic, region_t region, bool is_miss);

/*
 * Notes that the sample has a write to a log, such as a file system's journal. A log is routed however rarely
 * it is written (intent/pattern.h).
 */
void traffic_note_log(struct traffic *traffic);

/* True if the sampled writes are frequent enough to be routed, or include a log. */
bool traffic_is_heavy(const struct traffic *traffic);

/*
 * True if traffic_is_heavy() holds, the sample is long enough, and the pause since the last decision is over.
 */
bool traffic_is_due(const struct traffic *traffic);

/*
 * Returns whether a new route is worth computing, which takes milliseconds if the marks are scattered. If it
 * is not, a new sample begins.
 */
bool traffic_is_promising(struct traffic *traffic);

/*
 * Returns whether adding these regions to the route is worth a swap. Normally it is if that would at least
 * halve the writes through the daemon. A new sample begins in either case.
 */
bool traffic_justifies(struct traffic *traffic, const struct region_set *added);

/* Call when the route was withdrawn. Begins a new sample, and ends the pause between decisions. */
void traffic_restart(struct traffic *traffic);

#endif
