/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Reads of disks that may hang, done by a helper process.
 *
 * A thread in uninterruptible I/O keeps its process from being reaped, and keeps its pipes, locks and exclusive opens. So the
 * helper inherits no descriptor and nobody waits for its exit. It stays behind until the disk answers.
 */
#ifndef DAEMON_CTL_PROBE_H
#define DAEMON_CTL_PROBE_H

#include "daemon/ctl/commands.h"
#include "daemon/ctl/disks/disk.h"
#include "daemon/port/disk/find.h"

/* As find_labels(), without a wanted mirror. All commands together leave at most FIND_READERS_MAX reads pending on a disk. */
int probe_labels(const struct arguments *arguments, struct labelled_disk **ret_disks, size_t *ret_count);

/* Read the start of a disk that has answered that search. Returns 0, -ETIMEDOUT after FIND_WAIT_S, or another negative errno. */
int probe_read(const struct labelled_disk *disk, uint8_t *ret_bytes, size_t size);

/* disk_describe_mirror() for such a disk, with the same results. */
int probe_contents(const struct labelled_disk *disk, enum content_kind kind,
		   char ret_content[DISK_TEXT_BYTES]);

#endif
