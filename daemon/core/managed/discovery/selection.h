/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Decides from their superblocks which of the disks of a search belong to the mirror. A refusal is a text that lives as long as
 * the effects of this step.
 */
#ifndef DAEMON_CORE_MANAGED_METADATA_SELECTION_H
#define DAEMON_CORE_MANAGED_METADATA_SELECTION_H

#include "daemon/core/managed/discovery/screening.h"
#include "daemon/core/managed/metadata/evidence.h"

/* Returns NULL and the superblock that takes precedence, or why the mirror cannot be activated from these disks. */
const char *selection_choose_superblock(const struct context *context, const struct screened_disk *disks,
					unsigned count, const struct superblock **ret_superblock);

/* Returns NULL, or why no disk may be used: one needs a newer release, and the superblock of the other may be outdated. */
const char *selection_check_format(const struct context *context, const struct found_disk *found,
				   size_t count);

/* Returns NULL, or why the disks cannot be used together: one is a copy of another, or they are in split brain. */
const char *selection_conflict(const struct context *context, const struct screened_disk *disks,
			       unsigned count);

/* The leg's disk by the context's superblock, an intact one if possible; NULL if there is none. */
const struct screened_disk *selection_leg_disk(const struct context *context, unsigned leg,
					       const struct screened_disk *disks, unsigned count);

/*
 * Another node uses this superblock, so the missing disk has no newer one. That node may be deactivating the mirror, and waiting
 * for this one to vote for the disk's failure.
 */
bool selection_is_confirmed(const struct context *context);

/* The leg's disk is missing or was rejected. The second returns NULL, or why the mirror cannot be activated without it. */
bool selection_can_do_without(const struct context *context, unsigned leg, bool rejected);
const char *selection_check_missing(const struct context *context, unsigned leg, bool rejected,
				    struct evidence evidence);

#endif
