/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Filters the disks of a search before the legs are chosen. Drops copies of a disk in use, and finds the
 * disks whose heartbeats show a fault, such as a rollback (protocol/HEARTBEAT).
 */
#ifndef DAEMON_CORE_MANAGED_DISCOVERY_SCREENING_H
#define DAEMON_CORE_MANAGED_DISCOVERY_SCREENING_H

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
	} suspects[FOUND_MAX]; /* the disks on which the previous search saw a fault */
	unsigned suspect_count;
	bool pending;
	unsigned copies; /* the number of copies of a disk in use that the previous search found */
};

/*
 * Decodes the superblocks of `found` into `ret_disks`, and returns the number of disks there. It leaves out
 * unused spares, and copies (such as snapshots) of a disk in use. While this node serves the mirror, it also
 * leaves out every disk that the mirror does not need. A disk that was rejected earlier gets its `fault` set.
 */
unsigned screening_decode(const struct context *context, const struct found_disk *found, size_t found_count,
			  struct screened_disk ret_disks[FOUND_MAX]);

/*
 * Checks each disk against the heartbeat counts that the other disks record for it, and sets `fault` where
 * two searches in a row show the same fault. Returns false if another search is needed to confirm a fault.
 */
bool screening_judge(const struct context *context, struct screened_disk *disks, unsigned count);

/*
 * True if the last search has shown a fault of a disk, such as a rollback, that another search must confirm.
 */
bool screening_is_pending(const struct context *context);

/*
 * Call if the disks of a mirror in use seem to be in split brain. Checks their heartbeats with
 * screening_judge(), because a disk that was rolled back can look like one side of a split brain. Does
 * nothing if two devices have the same disk UUID.
 */
void screening_judge_conflict(const struct context *context, struct screened_disk *disks, unsigned count);

/*
 * Returns the message that refuses the activation because this leg's disk was rejected, and says what the
 * administrator should do next. The text is freed with the core's current list of effects.
 */
const char *screening_refusal(const struct context *context, unsigned leg, bool other_leg_suffices);

#endif
