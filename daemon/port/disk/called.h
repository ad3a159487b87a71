/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Which of the disks of a search a name or a UUID stands for. The daemon and mirrorlogctl share this rule. */
#ifndef DAEMON_PORT_CALLED_H
#define DAEMON_PORT_CALLED_H

#include "daemon/port/disk/find.h"
#include "protocol/namesake.h"

/*
 * True if `disk`, one of `disks`, belongs to a wanted mirror, whatever name the disk itself has. A disk that has missed a rename
 * thus stays with its mirror, and its old name counts only until a superblock that takes precedence is visible.
 */
bool called_selects(const struct find_wanted *wanted, const struct labelled_disk *disk,
		    const struct labelled_disk *disks, size_t count);

/* The disks of all other mirrors. `ret_others` has room for `count`. Returns their number. */
size_t called_others(const struct find_wanted *wanted, const struct labelled_disk *disks, size_t count,
		     struct other_disk *ret_others);

#endif
