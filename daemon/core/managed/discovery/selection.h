/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Decides from their superblocks which disks of a search belong to the mirror. A function that refuses the
 * disks returns the reason as a text, which is freed with the core's current list of effects.
 */
#ifndef DAEMON_CORE_MANAGED_DISCOVERY_SELECTION_H
#define DAEMON_CORE_MANAGED_DISCOVERY_SELECTION_H

#include "daemon/core/managed/discovery/screening.h"
#include "daemon/core/managed/metadata/evidence.h"

/*
 * Sets `ret_superblock` to the superblock that takes precedence. Returns NULL, or why the mirror cannot be
 * activated from these disks.
 */
const char *selection_choose_superblock(const struct context *context, const struct screened_disk *disks,
					unsigned count, const struct superblock **ret_superblock);

/*
 * Returns a refusal if any disk needs a newer release, or else NULL. The other disks must not be used either,
 * because their superblocks may be outdated.
 */
const char *selection_check_format(const struct context *context, const struct found_disk *found,
				   size_t count);

/*
 * Returns NULL, or why the disks cannot be used together: one is a copy of another, or they are in split
 * brain.
 */
const char *selection_conflict(const struct context *context, const struct screened_disk *disks,
			       unsigned count);

/*
 * Returns the disk that the context's superblock names for the leg, or NULL if it is not among `disks`. Of
 * several such devices, one that has not been rejected is preferred.
 */
const struct screened_disk *selection_leg_disk(const struct context *context, unsigned leg,
					       const struct screened_disk *disks, unsigned count);

/*
 * True if another node confirms that this node's superblock has the newest epoch, by reporting that it can
 * lead a ballot in that epoch. A missing disk then cannot have a newer epoch, so a restarted daemon may take
 * the mirror over without that disk.
 *
 * Waiting for the disk instead could block both nodes: the other one may be deactivating the mirror, and
 * waiting for this node to vote for the disk's failure.
 */
bool selection_is_confirmed(const struct context *context);

/* True if the mirror can be activated without the leg's disk, which is missing or was `rejected`. */
bool selection_can_do_without(const struct context *context, unsigned leg, bool rejected);
/*
 * Returns NULL if the mirror can be activated without the leg's disk, which is missing or was `rejected`.
 * Otherwise returns the message that refuses the activation and says what the administrator should do next.
 */
const char *selection_check_missing(const struct context *context, unsigned leg, bool rejected,
				    struct evidence evidence);

#endif
