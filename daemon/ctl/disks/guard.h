/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The guard of the commands that write to a mirror's disks without a daemon's help. It claims the disks, reads them again, and
 * proves that no node uses them. protocol/COMMANDS has the steps. All functions complain when they return false.
 */
#ifndef DAEMON_CTL_GUARD_H
#define DAEMON_CTL_GUARD_H

#include "daemon/ctl/disks/disk.h"
#include "daemon/ctl/disks/inventory.h"

struct guarded_disk {
	const struct labelled_disk *found;
	struct disk disk;  /* open if it is claimed */
	uint8_t *expected; /* the disk up to slots_end_bytes(). A command that writes there updates it */
};

struct guard {
	const struct arguments *arguments;
	const struct found_mirror *mirror;
	struct guarded_disk *disks; /* the claimed ones first, and among those the current superblock last */
	size_t count, claimed_count;
	const struct labelled_disk *departing; /* as for guard_begin_departure(), or NULL */
	bool is_reserved;  /* the mirror is active, and its nodes have drained their I/O to that disk */
	bool has_daemon;   /* one runs on this node, though it may not answer */
	bool can_ask;	   /* it has answered */
	const char *doubt; /* why the cluster cannot confirm that no write is in flight; NULL: it has */
};

/*
 * Claims `only`, or if that is NULL all disks of the mirror that have not been put to another use. The caller calls guard_end()
 * whatever the result.
 */
bool guard_begin(struct guard *guard, const struct arguments *arguments, const struct found_mirror *mirror,
		 const struct labelled_disk *only);

/*
 * The same for a disk that is to leave the mirror for good, and has not been put to another use. If it is no member, the mirror may
 * be active on this node, whose reservation then takes the place of the proof.
 */
bool guard_begin_departure(struct guard *guard, const struct arguments *arguments,
			   const struct found_mirror *mirror, const struct labelled_disk *disk);

/* No node has written to the metadata since guard_begin(). */
bool guard_is_undisturbed(const struct guard *guard);

/* For a command that puts data in the place of metadata: no metadata write can still be on its way to the claimed disks. */
bool guard_excludes_late_writes(const struct guard *guard);

/* After a write that keeps nodes from using the disk: none had begun to before it. Ends the reservation. */
bool guard_confirm(struct guard *guard);

void guard_end(struct guard *guard);

#endif
