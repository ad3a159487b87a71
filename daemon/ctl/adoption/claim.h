/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Opens a disk that is being adopted or released. Unlike disk_claim(), this reads nothing, so no bad sector can prevent it, and it
 * can do without write access. When a disk that was open for writing is closed, udev activates its md array or volume group.
 */
#ifndef DAEMON_CTL_CLAIM_H
#define DAEMON_CTL_CLAIM_H

#include "daemon/ctl/disks/disk.h"

enum claim {
	CLAIM_NOTHING, /* for reading, whoever uses the disk */
	CLAIM_READING, /* this and the next are exclusive */
	CLAIM_WRITING,
};

/* Replaces any earlier claim. False, with a complaint, if the disk cannot be opened in that way. */
bool claim_disk(struct disk *disk, enum claim claim);

#endif
