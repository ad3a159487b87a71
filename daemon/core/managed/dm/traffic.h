/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Samples the writes that pass through the daemon, and decides when it is worth routing more regions to the
 * write shortcut, which bypasses the daemon (shortcut.h). That replaces the table of NAME:route (a swap),
 * which holds up all writes for some tens of milliseconds, however few there are. Each routed write saves
 * only tens of microseconds.
 */
#ifndef DAEMON_CORE_MANAGED_DM_TRAFFIC_H
#define DAEMON_CORE_MANAGED_DM_TRAFFIC_H

#include "daemon/core/managed/metadata/context.h"

struct traffic {
	const struct context *context;

	/* The current sample of the writes that pass through the daemon. It covers at most a second. */
	uint64_t begun_ns;
	struct region_set regions;
	uint64_t writes, misses;
	bool has_log;

	/* Since when it has not been worth a table change to let more regions bypass the daemon; or 0. */
	uint64_t declined_ns;
	uint64_t next_ns, pause_ns;
};

void traffic_fini(struct traffic *traffic);

/*
 * Adds a write to the sample. `is_miss` is true if the write needed a new mark, so that it could not have
 * bypassed the daemon.
 */
void traffic_note_write(struct traffic *traffic, region_t region, bool is_miss);

/*
 * Notes that the sample has a write to a log, such as a file system's journal. The writes to a log get to
 * bypass the daemon however rare they are (intent/pattern.h).
 */
void traffic_note_log(struct traffic *traffic);

/* True if the sampled writes are frequent enough to bypass the daemon, or some go to a journal. */
bool traffic_is_heavy(const struct traffic *traffic);

/*
 * True if it is time to decide whether more regions should bypass the daemon: traffic_is_heavy() holds, the
 * sample of writes is long enough, and the pause since the last decision is over.
 */
bool traffic_is_due(const struct traffic *traffic);

/*
 * Returns whether it is worth computing a new set of regions that bypass the daemon, which takes milliseconds
 * if the marks are scattered. If it is not, a new sample of writes begins.
 */
bool traffic_is_promising(struct traffic *traffic);

/*
 * Returns whether letting the regions in `added` bypass the daemon is worth a table change, which holds up
 * all writes. Normally it is if that would at least halve the writes through the daemon. A new sample begins
 * in either case.
 */
bool traffic_justifies(struct traffic *traffic, const struct region_set *added);

/*
 * Call when all writes pass through the daemon again, as after a table reload. Begins a new sample of writes,
 * and allows at once the next decision on which regions are written without asking the daemon.
 */
void traffic_restart(struct traffic *traffic);

#endif
