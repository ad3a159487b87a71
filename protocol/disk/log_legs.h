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

/* The legs that lack data, or may lack it. */
struct incomplete_legs {
	leg_mask_t uncopied; /* new legs, until every region is in sync */
	leg_mask_t outdated; /* legs that may lack acknowledged writes, until no region needs a resync */
	/*
	 * Legs on which a write, flush or copy has failed. This mask alone does not say that they lack data,
	 * but the owner may have gone on without them, or exchanged their disks.
	 */
	leg_mask_t failed;
};

static inline bool incomplete_legs_equal(struct incomplete_legs a, struct incomplete_legs b)
{
	return a.uncopied == b.uncopied && a.outdated == b.outdated && a.failed == b.failed;
}

/*
 * The part of a record that a pending resync carries, if legs have failed and no log device could store that.
 * It is all zero otherwise.
 */
struct noted_legs {
	unsigned leg_count;
	device_identity_t legs[TARGET_LEGS_MAX];
	struct incomplete_legs incomplete;
};

#define NOTED_LEGS_BYTES (7 + 8 * TARGET_LEGS_MAX)

bool noted_legs_equal(const struct noted_legs *a, const struct noted_legs *b);
void noted_legs_write(struct bytes_writer *writer, const struct noted_legs *noted);

/* Yields no legs if the reader is at its end, as in the formats of release 0.8, or if they are malformed. */
struct noted_legs noted_legs_read(struct bytes_reader reader);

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
	/* The first leg lacks data, or was removed earlier, and a further leg has all data. */
	FIRST_LEG_OUTDATED,
	FIRST_LEG_REMOVED,
	/*
	 * The first leg is not recorded: it is new, or has migrated to another array. Only a comparison with
	 * a complete leg can tell which.
	 */
	FIRST_LEG_UNKNOWN,
};

struct log_legs_verdict {
	enum first_leg_verdict first;
	leg_mask_t complete; /* the legs, other than the first, that have all data */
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

/* What a record or a pending resync says about failures. The masks have a bit for each leg of the table. */
struct leg_suspicion {
	leg_mask_t failed;   /* the legs that have failed, or cannot be told from one that has */
	leg_mask_t complete; /* the legs, other than the first, that had all data */
};

/*
 * Finds the failed legs of `record` in `table`. A leg that is not listed with its identity may be any listed
 * leg that the table seems to lack, unless `has_same_order` says that the table has the record's order.
 */
struct leg_suspicion log_legs_suspect(const struct log_legs *record, const struct log_legs *table,
				      bool has_same_order);

#endif
