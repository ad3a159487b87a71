/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Applies the check of protocol/disk/fit.h to the disks that searches find. A disk that does not fit is not opened. If it is in use
 * already, it counts as failed, so the other leg takes over and the device never shrinks.
 */
#ifndef DAEMON_CORE_MANAGED_METADATA_FITTING_H
#define DAEMON_CORE_MANAGED_METADATA_FITTING_H

#include "daemon/core/managed/discovery/screening.h"

/* For the disk with that UUID, beside the disks that are open. */
struct fit fitting_check(const struct context *context, const struct uuid *id,
			 const struct disk_traits *traits);

/* For a leg at activation. `chosen` has the disk of each leg, or NULL. */
struct fit fitting_check_chosen(const struct context *context, const struct screened_disk *const chosen[LEGS],
				unsigned leg);

/* For a disk that a search has found while the mirror is in use. If it is an open one, that is updated. */
struct fit fitting_recheck(const struct context *context, const struct screened_disk *disk);

/* Why the mirror is not activated with the disks just assigned, or NULL. The text lives as long as the effects of this step. */
const char *fitting_refusal(const struct context *context);

/* Once a leg that was too small is out, schedule the regions beyond its end, so that a re-add copies them. */
bool fitting_advance(const struct context *context);

/* For the leader: fix the sector size that a mirror of an earlier release has now. Returns true if `next` has changed. */
bool fitting_fix_sector_size(const struct context *context, struct superblock *next);

#endif
