/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What a superblock records for the upkeep of a mirror: the settings, such as those for spares and automatic
 * re-add; the result of the last `verify`; and why a leg has failed (protocol/FORMATS). No guarantee depends
 * on it, and all zero means that nothing happens automatically.
 */
#ifndef PROTOCOL_UPKEEP_H
#define PROTOCOL_UPKEEP_H

#include <stdint.h>
#include "common/bytes.h"
#include "protocol/leg.h"
#include "protocol/settings.h"

struct upkeep_settings {
	/*
	 * The values of `mirrorlogctl set` by the setting's number, including those that only a later release
	 * knows; 0: off.
	 */
	uint32_t values[SETTINGS_MAX];
	uint8_t spares; /* the number of spare disks that every node should see */
};

/* How a `verify` run has ended. The names from verify_outcome_name() never change. */
enum verify_outcome {
	VERIFY_NEVER,
	VERIFY_COMPLETE,
	VERIFY_REPAIRED,    /* the run was completed, and the differences were overwritten */
	VERIFY_CANCELLED,   /* an administrator has cancelled the run */
	VERIFY_INTERRUPTED, /* a leg change has ended the run, or the run made no progress */
	VERIFY_OUTCOMES_END
};

/* What `verify`, the comparison of the legs, has found. Times are seconds since 1970. */
struct verify_result {
	enum verify_outcome outcome;
	/* When the last run ended, and how many differing regions it found. */
	uint64_t ended_s, different_regions;
	uint64_t complete_s; /* the end of the last complete run; 0: none */
	/* The number of regions that are known to differ, and were not repaired. */
	uint64_t mismatched_regions;
	uint64_t unreadable_regions; /* the number of regions with a block that no leg can read */
};

struct upkeep {
	struct upkeep_settings settings;
	struct verify_result verify;
	/*
	 * The legs that have failed, or whose failure is proposed, because of an error and not by an
	 * administrator's command.
	 */
	leg_set_t failed_by_error;
	uint8_t recent_failures; /* how many leg failures in a row came soon after the disk had joined */
	bool is_spare;		 /* this disk has not joined the mirror, and waits to replace a leg */
};

/*
 * These encode and decode the settings and the `verify` result as they are broadcast, at the end of an UPKEEP
 * record.
 */
void write_upkeep_request(struct bytes_writer *writer, const struct upkeep_settings *settings,
			  const struct verify_result *result);
void read_upkeep_request(struct bytes_reader *reader, struct upkeep_settings *ret_settings,
			 struct verify_result *ret_result);

/*
 * These encode and decode struct upkeep as a superblock stores it. `failed_by_error` is stored as one bit,
 * which is read as ALL_LEGS.
 */
void write_upkeep(struct bytes_writer *writer, const struct upkeep *upkeep);
void read_upkeep(struct bytes_reader *reader, struct upkeep *ret_upkeep);

bool upkeep_settings_are_equal(const struct upkeep_settings *a, const struct upkeep_settings *b);
bool verify_results_are_equal(const struct verify_result *a, const struct verify_result *b);

/*
 * True if both results describe the same `verify` run, although its findings may have been repaired in
 * between.
 */
bool verify_runs_are_equal(const struct verify_result *a, const struct verify_result *b);

/*
 * True if the daemon will replace or re-add a failed disk by itself: an error has caused the failure, and
 * `spare-after` or `re-add-after` is set.
 */
bool upkeep_heals(const struct upkeep *upkeep);

/*
 * Returns how long all nodes must be able to reach a failed disk before it is re-added automatically, or 0 if
 * that is off. The time doubles with each further recent failure.
 */
uint32_t upkeep_re_add_delay_s(const struct upkeep *upkeep);

const char *verify_outcome_name(enum verify_outcome outcome);

#endif
