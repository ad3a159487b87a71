/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * One `mirror userspace` target of a device-mapper table. The kernel's requests name neither the device nor
 * its legs, so the daemon reads them from the table.
 */
#ifndef PROTOCOL_MIRROR_TARGET_H
#define PROTOCOL_MIRROR_TARGET_H

#include <stdint.h>
#include <string.h>

#include "common/types.h"

#define TARGET_LEGS_MAX		 9   /* DM_KCOPYD_MAX_REGIONS + 1, the limit of mirror_ctr() */
#define TARGET_NAME_BYTES	 128 /* DM_NAME_LEN */
#define TARGET_CONSTRUCTOR_BYTES 336 /* the kernel sends at most 332 bytes of data */

struct device_id {
	uint32_t major, minor;
};

/* Legs of one target, with one bit for each position. */
typedef uint16_t leg_mask_t;

#define FIRST_LEG ((leg_mask_t)1)

static inline leg_mask_t leg_mask_of(unsigned position)
{
	return (leg_mask_t)(1u << position);
}

/* All legs but the first. */
static inline leg_mask_t leg_mask_further(unsigned leg_count)
{
	return (leg_mask_t)((1u << leg_count) - 2);
}

/*
 * The state of each leg as `dmsetup status` shows it, as a string. A: no error. D: a write or flush has
 * failed. S: a resync copy has failed. R: a read has failed.
 */
struct leg_letters {
	char text[TARGET_LEGS_MAX + 1];
};

struct target_leg {
	struct device_id device;
	uint64_t offset_sectors;
};

/*
 * The devices of a mirror target. The state files of external tables contain this struct (table_file.h), so
 * its layout is part of their format.
 */
struct target_layout {
	struct device_id device; /* the device whose table has the mirror target */
	uint64_t start_sector;	 /* where the target starts within that device */
	struct target_leg legs[TARGET_LEGS_MAX];
	uint32_t leg_count;
	uint32_t handle_errors; /* 1 if the target has the feature `handle_errors`, else 0 */
	char name[TARGET_NAME_BYTES];
};

struct mirror_target {
	char uuid[LOG_UUID_BYTES];
	/*
	 * The log's parameters, byte for byte as the kernel sends them in the constructor request (CTR):
	 * "LENGTH clustered-disk 253:4 1024 nosync".
	 */
	char constructor[TARGET_CONSTRUCTOR_BYTES];
	struct target_layout layout;
	bool keep_log;
	bool inactive;	/* the target is in the device's inactive table */
	bool suspended; /* the device is suspended, or its resume has not returned yet */
};

static inline bool log_uuid_is_of_lvm(const char *uuid)
{
	return strncmp(uuid, "LVM-", 4) == 0;
}

static inline bool device_id_equal(struct device_id a, struct device_id b)
{
	return a.major == b.major && a.minor == b.minor;
}

/*
 * The helper process that reads device-mapper's tables reports each mirror target to the daemon as one line:
 *
 *   target MAJOR:MINOR START LENGTH active|inactive running|suspended NAME PARAMETERS
 *
 * PARAMETERS is the text of `dmsetup table` after the word "mirror". In NAME and PARAMETERS, a backslash, a
 * space and every byte that is not printable ASCII is written as \xHH.
 */
struct mirror_target_row {
	struct device_id device;
	uint64_t start_sector, length_sectors;
	bool inactive, suspended;
	const char *name, *parameters;
};

/*
 * The room for a mirror target's parameters. It is more than a UUID, the log's parameters and nine legs need.
 */
#define TARGET_PARAMETERS_BYTES 1024
#define TARGET_LINE_BYTES	(128 + 4 * (TARGET_NAME_BYTES + TARGET_PARAMETERS_BYTES))

/*
 * Formats the target as one line, with a newline. Returns false if its name or parameters are longer than in
 * any table that the daemon serves.
 */
bool mirror_target_format(const struct mirror_target_row *row, char ret_line[TARGET_LINE_BYTES]);

/*
 * Parses a line from mirror_target_format(), which ends with a newline or a NUL. Returns false for any other
 * line, and for a mirror whose log is not a `userspace` log of a clustered type.
 */
bool mirror_target_parse(const char *line, struct mirror_target *ret_target);

#endif
