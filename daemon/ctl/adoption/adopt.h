/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What `release` needs to know about adoption. */
#ifndef DAEMON_CTL_ADOPT_H
#define DAEMON_CTL_ADOPT_H

#include "daemon/ctl/disks/disk.h"
#include "protocol/disk/transit.h"

/*
 * The record under which the open disk with this superblock was adopted. False unless it was, and no node has used the mirror
 * since.
 */
bool adopt_is_untouched(const struct disk *disk, const struct superblock *superblock,
			struct transit *ret_transit);

#endif
