/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Compares the legs from beginning to end, for `mirrorlogctl verify`. */
#ifndef DAEMON_CORE_MANAGED_RESYNC_VERIFY_H
#define DAEMON_CORE_MANAGED_RESYNC_VERIFY_H

#include "daemon/core/managed/resync/findings.h"
#include "daemon/core/managed/resync/job.h"
#include "daemon/core/managed/resync/known_flaws.h"
#include "daemon/core/managed/resync/schedule.h"

struct verify_progress {
	bool running;
	uint64_t verified_regions, different_regions;
	uint64_t odd_regions[LEGS]; /* in which that leg differs from the others, which agree */
	uint64_t postponed_regions; /* not repaired, because the source differs and may have the newer data */
	uint64_t unreadable_regions; /* with a block that no leg can read */
	uint64_t unreadable_bytes;   /* where the first such block is in the mirror */
};

/* What all runs have found, and is not repaired yet. */
struct verify_findings {
	struct findings different, unreadable;
};

/* With the next region. */
enum verify_step {
	VERIFY_COMPARING,
	VERIFY_EQUAL,
	VERIFY_DIFFERENT,
	VERIFY_SOURCE_OUTVOTED,
	VERIFY_OVERWRITING,
	VERIFY_OVERWRITTEN_IN_PART, /* a block stays unreadable */
};

struct verify {
	struct job job;
	const struct context *context;
	struct schedule *schedule;
	const struct known_flaws *flaws;

	struct verify_progress progress;
	struct region_set differences, unreadable;
	bool repair, is_held;
	uint64_t single_until; /* regions before this one are merged one by one, to count the differences */
	enum verify_step step;
	struct verify_findings findings;
};

struct job *verify_init(struct verify *verify, const struct context *context, struct schedule *schedule,
			const struct known_flaws *flaws);
void verify_fini(struct verify *verify);

/* With `repair`, each block that differs gets its best copy. */
void verify_start(struct verify *verify, bool repair);

/* A run that is held makes no progress. Returns true if this is a change. */
bool verify_hold(struct verify *verify, bool is_held);
void verify_stop(struct verify *verify);

/* Of the current or the last run. */
const struct verify_progress *verify_progress(const struct verify *verify);
const struct region_set *verify_differences(const struct verify *verify);
const struct region_set *verify_unreadable(const struct verify *verify);

const struct known_flaws *verify_flaws(const struct verify *verify);
struct verify_findings *verify_findings(struct verify *verify);

/*
 * The regions that are not repaired yet, of at most so many that were found. A flaw always counts, even where a resync has run,
 * since that may have had no sound copy.
 */
uint64_t verify_mismatched_regions(const struct verify *verify, uint64_t found_max);
uint64_t verify_unreadable_regions(const struct verify *verify);

/* A verify on any node has found the legs different, and that is not repaired yet. */
bool verify_knows_difference(const struct verify *verify);

/* No vote explains some such difference, so the choice of the source decides what a repair keeps. */
bool verify_source_decides(const struct verify *verify);

/* On any node, until its result is recorded; and on this one. */
bool verify_runs_anywhere(const struct verify *verify);
bool verify_is_repairing(const struct verify *verify);

void verify_check_invariants(const struct verify *verify);

#endif
