/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A disk that is to replace a leg, now or as a spare. All failures are complained about. */
#ifndef DAEMON_CTL_NEW_DISK_H
#define DAEMON_CTL_NEW_DISK_H

#include "daemon/ctl/legs.h"

/* A disk that never joined the mirror has only the superblock that new_disk_prepare() wrote, and no data. */
bool new_disk_is_unused(const struct labelled_disk *disk, const struct superblock *mirror);

/*
 * Check that the disk suits the mirror of `good`, and give it a superblock as that disk's partner under a new UUID. A spare stays
 * one until the daemons write a superblock to it.
 */
bool new_disk_prepare(const struct arguments *arguments, const struct found_disks *found,
		      const struct labelled_disk *good, const char *path, bool as_spare,
		      struct uuid *ret_uuid);

/* Ask whether all nodes see the prepared disk. After a refusal it is blank, unless it was a spare before. */
enum exit_status new_disk_check(const struct arguments *arguments, const struct found_disks *found,
				const char *path, const struct uuid *uuid);

/* Give the leg the prepared disk. `before` is what the search found there, or NULL. */
enum exit_status new_disk_build(const struct arguments *arguments, const struct labelled_disk *before,
				unsigned leg, const struct uuid *uuid);

#endif
