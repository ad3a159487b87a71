/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Checks whether the disks that searches find fit the mirror, for example in size and sector size
 * (protocol/disk/fit.h). A disk that does not fit is not opened. If it is in use already, it counts as
 * failed, so another leg takes over and the mirror's device never shrinks.
 */
#ifndef DAEMON_CORE_MANAGED_DISCOVERY_FITTING_H
#define DAEMON_CORE_MANAGED_DISCOVERY_FITTING_H

#include "daemon/core/managed/discovery/screening.h"

/*
 * Checks whether the disk with the UUID `id` fits the mirror in size and other properties, and has a sector
 * size that suits the disks that are open.
 */
struct fit fitting_check(const struct context *context, const struct uuid *id,
			 const struct disk_traits *traits);

/*
 * Checks at activation whether the disk for `leg` fits the mirror, for example in size and sector size.
 * `chosen` has the disk of each leg, or NULL.
 */
struct fit fitting_check_chosen(const struct context *context, const struct screened_disk *const chosen[LEGS],
				unsigned leg);

/*
 * Checks whether a disk that a search has found fits the mirror, which is in use. If the disk is open
 * already, its stored properties (such as its size) and the stored result of the check are updated.
 */
struct fit fitting_recheck(const struct context *context, const struct screened_disk *disk);

/*
 * Returns why a disk that does not fit the mirror, such as one that is too small, prevents the activation, or
 * NULL if none does. Call after the disks were assigned to the legs. The text is freed with the core's
 * current list of effects.
 */
const char *fitting_refusal(const struct context *context);

/*
 * Once a leg whose disk has shrunk has been failed, adds the regions beyond the disk's end to those that need
 * a resync, so that `re-add` copies them. Returns true if it has done so.
 */
bool fitting_advance(const struct context *context);

/*
 * For the leader: makes the present sector size permanent in the superblock `next`, if an earlier release has
 * created the mirror with a sector size that follows its disks (hazard K23). Returns true if `next` has
 * changed.
 */
bool fitting_fix_sector_size(const struct context *context, struct superblock *next);

#endif
