/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The verify job: compares the legs in sync from beginning to end, for `mirrorlogctl verify`. */
#ifndef DAEMON_CORE_MANAGED_RESYNC_VERIFY_H
#define DAEMON_CORE_MANAGED_RESYNC_VERIFY_H

#include "daemon/core/managed/resync/findings.h"
#include "daemon/core/managed/resync/job.h"
#include "daemon/core/managed/resync/known_flaws.h"
#include "daemon/core/managed/resync/schedule.h"

struct verify_progress {
	bool running;
	uint64_t verified_regions, different_regions;
	/* For each leg, the number of regions in which it differs from the majority of the legs. */
	uint64_t odd_regions[LEGS];
	/*
	 * The number of regions that were not repaired, because the source differs from the majority but may
	 * have the newer data.
	 */
	uint64_t postponed_regions;
	uint64_t unreadable_regions; /* the number of regions with a block that no leg can read */
	uint64_t unreadable_bytes;   /* the offset of the first unreadable block in the mirror's data */
};

/* The findings of all verify runs that are not repaired yet. */
struct verify_findings {
	struct findings different, unreadable;
};

/* The state of the comparison, or of the repair, of the window that begins at `verified_regions`. */
enum verify_step {
	VERIFY_COMPARING,
	VERIFY_EQUAL,
	VERIFY_DIFFERENT,
	VERIFY_SOURCE_OUTVOTED,
	VERIFY_OVERWRITING,
	VERIFY_OVERWRITTEN_IN_PART, /* after the repair, a leg still has an unreadable block */
};

struct verify {
	struct job job;
	const struct context *context;
	struct schedule *schedule;
	const struct known_flaws *flaws;

	struct verify_progress progress;
	struct region_set differences, unreadable;
	bool repair, is_held;
	/*
	 * Regions before this one are read from all legs one region at a time, so that the regions that
	 * differ can be counted.
	 */
	uint64_t single_until;
	enum verify_step step;
	struct verify_findings findings;
};

struct job *verify_init(struct verify *verify, const struct context *context, struct schedule *schedule,
			const struct known_flaws *flaws);
void verify_fini(struct verify *verify);

/*
 * Start a verify at the first region. With `repair`, each block that differs is overwritten with its best
 * copy.
 */
void verify_start(struct verify *verify, bool repair);

/* Pause or resume the running verify. Returns true if that changes its state. */
bool verify_hold(struct verify *verify, bool is_held);
void verify_stop(struct verify *verify);

/* These return the progress, the different regions and the unreadable regions of the current or last run. */
const struct verify_progress *verify_progress(const struct verify *verify);
const struct region_set *verify_differences(const struct verify *verify);
const struct region_set *verify_unreadable(const struct verify *verify);

const struct known_flaws *verify_flaws(const struct verify *verify);
struct verify_findings *verify_findings(struct verify *verify);

/*
 * Returns the number of regions in which the legs still differ. That is the larger of two counts:
 * - The regions that a verify has found different, but at most `found_max`.
 * - The regions in which a leg has known unreadable or wrong blocks. These count even after a resync, which
 *   may have had no sound copy.
 */
uint64_t verify_mismatched_regions(const struct verify *verify, uint64_t found_max);
uint64_t verify_unreadable_regions(const struct verify *verify);

/* True if a verify on any node has found the legs different, and that is not repaired yet. */
bool verify_knows_difference(const struct verify *verify);

/*
 * True if the legs are known to differ in a region where no majority shows which leg is wrong. A repair keeps
 * the source's data there, so the choice of the source decides which data survives.
 */
bool verify_source_decides(const struct verify *verify);

/*
 * verify_runs_anywhere() is true while a verify runs on any node, and until its result is recorded.
 * verify_is_repairing() is true while a verify with repair runs on this node.
 */
bool verify_runs_anywhere(const struct verify *verify);
bool verify_is_repairing(const struct verify *verify);

void verify_check_invariants(const struct verify *verify);

#endif
