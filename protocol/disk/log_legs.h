/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The record in sector 0 of a log device that says for which legs the log was written (rule 20 of
 * protocol/EXTERNAL; protocol/FORMATS has the encoding).
 *
 * The kernel's `disk` log and cmirrord keep those bytes without updating them, so the daemon must notice when
 * they have used the log. The header that it writes therefore counts one region more than the mirror has.
 * Those programs take that for a mirror that has shrunk, and store the exact count, which voids the record.
 */
#ifndef PROTOCOL_LOG_LEGS_H
#define PROTOCOL_LOG_LEGS_H

#include "protocol/disk/device_identity.h"
#include "protocol/kernel/mirror_target.h"

#define LOG_LEGS_REMOVED_MAX  32
#define LOG_LEGS_SECTOR_BYTES 512

/* The legs that lack data. */
struct incomplete_legs {
	leg_mask_t uncopied; /* new legs, until every region is in sync */
	leg_mask_t outdated; /* legs that may lack acknowledged writes, until no region needs a resync */
};

struct log_legs {
	uint64_t mirror; /* the hash of the log's UUID, from log_legs_mirror() */
	uint64_t length_sectors, region_sectors;
	unsigned leg_count, removed_count;
	device_identity_t legs[TARGET_LEGS_MAX];
	struct incomplete_legs incomplete;
	/* The legs that were removed from the mirror, the latest first. */
	device_identity_t removed[LOG_LEGS_REMOVED_MAX];
	/*
	 * All regions were in sync. Each leg that is not in `incomplete.outdated` then has all acknowledged
	 * writes, even in the dirty regions.
	 */
	bool is_all_in_sync;
};

/* Returns the hash of a log's UUID, as it is stored on the log device. */
uint64_t log_legs_mirror(const char *uuid);

uint64_t log_legs_regions(const struct log_legs *record);

/*
 * Adds the record of the mirror's legs to a sector 0 from log_device_encode(). It also raises the header's
 * region count by one, which marks the record as valid.
 */
void log_legs_encode(const struct log_legs *record, uint8_t sector[LOG_LEGS_SECTOR_BYTES]);

/*
 * Decodes the record of the mirror's legs from sector 0 of a log device. Returns false if there is none, or
 * if another program may have written the log since. `regions` is the size of the table that reads it.
 */
bool log_legs_decode(const uint8_t sector[LOG_LEGS_SECTOR_BYTES], uint64_t regions,
		     struct log_legs *ret_record);

enum first_leg_verdict {
	FIRST_LEG_ACCEPTED,
	/* The first leg lacks data or was removed earlier, and the leg `complete` has all data. */
	FIRST_LEG_OUTDATED,
	/*
	 * The first leg is not recorded: it is new, or has migrated to another array. Only a comparison with
	 * the leg `complete` can tell which.
	 */
	FIRST_LEG_UNKNOWN,
};

struct log_legs_verdict {
	enum first_leg_verdict first;
	unsigned complete; /* the position of a leg, other than the first, that has all data */
	/* All regions need a resync, because the log's clean bits do not hold for every leg of the table. */
	bool needs_full_copy;
};

/*
 * Compares the legs of a new table with `record`, which the previous table has left on the log device.
 * `table` describes the new table, and receives the incomplete and the removed legs that its own record must
 * list. With `trusts_unknown_legs`, a leg after the first that was never recorded needs no full copy, because
 * the program that has loaded the table vouches for it.
 */
struct log_legs_verdict log_legs_judge(const struct log_legs *record, bool trusts_unknown_legs,
				       struct log_legs *table);

#endif
