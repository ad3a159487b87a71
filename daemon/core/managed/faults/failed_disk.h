/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Searches periodically for the disks of failed legs. Such a disk may be back, and ready for `re-add`. Or it
 * may have been modified independently, as before `activate --degraded`, and then needs `replace`. The result
 * affects only the status.
 */
#ifndef DAEMON_CORE_MANAGED_FAULTS_FAILED_DISK_H
#define DAEMON_CORE_MANAGED_FAULTS_FAILED_DISK_H

#include "daemon/core/managed/metadata/context.h"

struct failed_disk {
	uint64_t next_ns; /* when the next search for those disks begins; NEVER_NS while one runs */
	char diverged[LEGS][128], returned[LEGS][128];
};

void failed_disk_advance(struct failed_disk *failed, const struct context *context);

/* Take the results of a search for disks, which either this module or the activation has begun. */
void failed_disk_found(struct failed_disk *failed, const struct context *context,
		       const struct found_disk *disks, size_t count);

/* Returns the path of the failed leg's disk if the last search has found it in split brain; otherwise "". */
const char *failed_disk_diverged(const struct failed_disk *failed, unsigned leg);

/*
 * Returns the path of the failed leg's disk if the last search has found it exactly once, fit for use and not
 * in split brain; otherwise "".
 */
const char *failed_disk_returned(const struct failed_disk *failed, unsigned leg);

#endif
