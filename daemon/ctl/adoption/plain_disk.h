/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Whether the first bytes of a disk, up to --size, are the whole device that its users had. */
#ifndef DAEMON_CTL_PLAIN_DISK_H
#define DAEMON_CTL_PLAIN_DISK_H

#include "daemon/ctl/adoption/contents.h"
#include "daemon/ctl/adoption/doubt.h"
#include "daemon/ctl/commands.h"

/* Doubts a disk that has RAID metadata behind its contents, now or before it was enlarged. False if it cannot be read. */
bool plain_disk_check_raid(const struct disk *disk, const struct contents *contents, uint64_t size_bytes,
			   struct doubts *doubts);

/* False, with a complaint, if --size cuts the contents. Warns if that is unknown. The adoption uses the disk up to `used_bytes`. */
bool plain_disk_check_size(const struct arguments *arguments, const struct disk *disk,
			   const struct contents *contents, uint64_t used_bytes);

#endif
