/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The writes with which a disk is released (protocol/FORMATS, "Adopted disks"). The disk is claimed, and has the transit record.
 * Both functions complain about what goes wrong, with the way on, and return false then.
 */
#ifndef DAEMON_CTL_RESTORATION_H
#define DAEMON_CTL_RESTORATION_H

#include "daemon/ctl/disks/disk.h"
#include "daemon/ctl/disks/inventory.h"
#include "protocol/disk/transit.h"

struct restoration {
	const struct arguments *arguments;
	const struct found_disks *found;
	const struct disk *disk;
	struct transit transit;
};

/* Finds bad sectors and a lack of space, while the first record can still be withdrawn. The caller does that after a failure. */
bool restoration_rehearse(const struct restoration *restoration);

/* Leaves a plain disk, from any step. It can be repeated after a failure or a power cut at any point. */
bool restoration_finish(const struct restoration *restoration, bool *ret_is_lacking);

#endif
