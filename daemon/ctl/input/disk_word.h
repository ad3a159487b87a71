/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The argument DISK: a WWID becomes a path before any command sees it. */
#ifndef DAEMON_CTL_DISK_WORD_H
#define DAEMON_CTL_DISK_WORD_H

#include "daemon/ctl/input/command_table.h"
#include "daemon/port/disk/find.h"

struct resolved_disks {
	char words[WORDS_MAX][FIND_PATH_BYTES];
	char legs[LEGS][FIND_PATH_BYTES];
	char adopted[FIND_PATH_BYTES];
};

/*
 * Replace each WWID of a disk of this node by its path in `storage`, and leave other words alone. Returns false, with a complaint,
 * if a WWID is ambiguous. It reads no disk.
 */
bool disk_words_resolve(const struct command *command, struct arguments *arguments,
			struct resolved_disks *storage);

#endif
