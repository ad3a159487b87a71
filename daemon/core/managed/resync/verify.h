/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Compares the legs from beginning to end, for `mirrorlogctl verify`. */
#ifndef DAEMON_CORE_MANAGED_RESYNC_VERIFY_H
#define DAEMON_CORE_MANAGED_RESYNC_VERIFY_H

#include "daemon/core/managed/resync/findings.h"
#include "daemon/core/managed/resync/read_repair.h"

struct verify_progress {
	bool running;
	uint64_t verified_regions, different_regions;
	uint64_t odd_regions[LEGS];  /* in which that leg differs from the others, which agree */
	uint64_t unreadable_regions; /* on both legs, so they were not compared */
	uint64_t unreadable_bytes;   /* where the first such block is in the mirror */
};

/* What all runs have found, and is not repaired yet. */
struct verify_findings {
	struct findings different, unreadable;
};

struct verify {
	struct job job;
	const struct context *context;
	struct schedule *schedule;
	struct bad_blocks *bad;
	struct read_repair *read_repair;

	struct verify_progress progress;
	struct region_set differences, unreadable;
	bool repair, is_held;
	uint64_t single_until; /* regions before this one are compared one by one, to count the differences */
	bool awaits_repair;    /* of the next region */

	struct verify_findings findings;
	/* The legs of the window that were found equal to `job.from`, and different from it. */
	leg_set_t equal, unequal;
	leg_set_t largest; /* of the groups of equal legs so far */
	bool is_tied;	   /* another group is as large */
};

void verify_init(struct verify *verify, const struct context *context, struct schedule *schedule,
		 struct bad_blocks *bad, struct read_repair *read_repair);
void verify_fini(struct verify *verify);

/* With `repair`, regions that differ are resynced. */
void verify_start(struct verify *verify, bool repair);

/* A run that is held makes no progress. Returns true if this is a change. */
bool verify_hold(struct verify *verify, bool is_held);
void verify_stop(struct verify *verify);

/* Of the current or the last run. */
const struct verify_progress *verify_progress(const struct verify *verify);
const struct region_set *verify_differences(const struct verify *verify);
const struct region_set *verify_unreadable(const struct verify *verify);

struct verify_findings *verify_findings(struct verify *verify);

#endif
