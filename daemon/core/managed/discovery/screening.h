/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Sorts out the disks of a search before legs are chosen: copies of a disk in use, and disks that their heartbeats reject. */
#ifndef DAEMON_CORE_MANAGED_METADATA_SCREENING_H
#define DAEMON_CORE_MANAGED_METADATA_SCREENING_H

#include "daemon/core/managed/metadata/context.h"

#define FOUND_MAX 16

struct screened_disk {
	const struct found_disk *disk;
	struct superblock superblock;
	enum disk_fault_kind fault;
};

struct screening {
	struct suspect_disk {
		uint32_t major, minor;
		struct disk_fault fault;
	} suspects[FOUND_MAX]; /* of the previous search */
	unsigned suspect_count;
	bool pending;
	unsigned copies; /* that the previous search has warned of */
};

/*
 * Decode the superblocks, leave out unused spares and copies of a disk in use, and give a disk that was rejected before its fault.
 * While this node serves the mirror, also leave out every disk that the mirror does not need. Returns how many remain.
 */
unsigned screening_decode(const struct context *context, const struct found_disk *found, size_t found_count,
			  struct screened_disk ret_disks[FOUND_MAX]);

/* Judge the disks by each other's heartbeats. False: a fault needs to be confirmed by another search. */
bool screening_judge(const struct context *context, struct screened_disk *disks, unsigned count);

/* The last search awaits that confirmation. */
bool screening_is_pending(const struct context *context);

/* The same for a later search. A disk that was rolled back can look like one side of a split brain. */
void screening_judge_conflict(const struct context *context, struct screened_disk *disks, unsigned count);

/* Why the mirror is not activated with a leg's rejected disk. The text lives as long as the effects of this step. */
const char *screening_refusal(const struct context *context, unsigned leg, bool other_leg_suffices);

#endif
