/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Looks for the disks of failed legs now and then. Such a disk may be back, and ready for `re-add`. Or it may have been modified
 * independently, as before `activate --degraded`, and then needs `replace`. The result affects only the status.
 */
#ifndef DAEMON_CORE_MANAGED_FAULTS_FAILED_DISK_H
#define DAEMON_CORE_MANAGED_FAULTS_FAILED_DISK_H

#include "daemon/core/managed/metadata/context.h"

struct failed_disk {
	uint64_t next_ns; /* of the next search; NEVER_NS while one runs */
	char diverged[LEGS][128], returned[LEGS][128];
};

void failed_disk_advance(struct failed_disk *failed, const struct context *context);

/* A search has ended, either of this module or of the activation. */
void failed_disk_found(struct failed_disk *failed, const struct context *context,
		       const struct found_disk *disks, size_t count);

/* The path of the disk, if the last search has found it in split brain; otherwise empty. */
const char *failed_disk_diverged(const struct failed_disk *failed, unsigned leg);

/* The path of the disk, if the last search has found it exactly once, fit for use and not in split brain; otherwise empty. */
const char *failed_disk_returned(const struct failed_disk *failed, unsigned leg);

#endif
