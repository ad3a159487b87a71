/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The record of legs in sector 0 of a log device (rule 20 of protocol/EXTERNAL; protocol/FORMATS has the encoding).
 *
 * The kernel's log and cmirrord keep those bytes without updating them. So the record is sealed by a header that counts one region
 * more than the mirror has. They take that for a mirror that has shrunk, and store the exact count, which voids the record.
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
	leg_mask_t outdated; /* legs that may lack acknowledged writes, until no region is due */
};

struct log_legs {
	uint64_t mirror; /* from log_legs_mirror() */
	uint64_t length_sectors, region_sectors;
	unsigned leg_count, removed_count;
	device_identity_t legs[TARGET_LEGS_MAX];
	struct incomplete_legs incomplete;
	device_identity_t removed[LOG_LEGS_REMOVED_MAX]; /* the latest first */
	/* If so, each leg that is not outdated has the acknowledged writes of the dirty regions too. */
	bool is_all_in_sync;
};

/* The hash by which a record names its log. */
uint64_t log_legs_mirror(const char *uuid);

uint64_t log_legs_regions(const struct log_legs *record);

/* Add the record and its seal to sector 0, as log_device_encode() has produced it. */
void log_legs_encode(const struct log_legs *record, uint8_t sector[LOG_LEGS_SECTOR_BYTES]);

/* Returns false if sector 0 has no sealed record. `regions` is the size of the table that reads it. */
bool log_legs_decode(const uint8_t sector[LOG_LEGS_SECTOR_BYTES], uint64_t regions,
		     struct log_legs *ret_record);

enum first_leg_verdict {
	FIRST_LEG_ACCEPTED,
	FIRST_LEG_OUTDATED, /* it is incomplete or was removed, and the leg `complete` has all data */
	FIRST_LEG_UNKNOWN, /* it is new, or has migrated. Only a comparison with the leg `complete` can tell */
};

struct log_legs_verdict {
	enum first_leg_verdict first;
	unsigned complete;    /* the position of a further leg */
	bool needs_full_copy; /* the clean bits do not apply to all of these legs */
};

/*
 * Judge a table by the record of the last one. `table` describes it, and gets the incomplete and removed legs that its own record
 * must have. With `trusts_unknown_legs` the owner vouches for further legs that the record has never listed.
 */
struct log_legs_verdict log_legs_judge(const struct log_legs *record, bool trusts_unknown_legs,
				       struct log_legs *table);

#endif
