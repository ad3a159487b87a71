/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Asks the other nodes, through the daemon, whether a disk may be overwritten. Without a daemon, nobody can object. */
#ifndef DAEMON_CTL_OTHER_NODES_H
#define DAEMON_CTL_OTHER_NODES_H

#include "daemon/ctl/commands.h"
#include "daemon/ctl/disks/disk.h"

struct objection {
	char text[1024]; /* empty: there is none */
};

/*
 * Returns why the disk must stay as it is: it cannot be read, another node uses it, or another node could not use it for
 * `mirror`, which may be NULL. It needs only disk_look().
 */
struct objection other_nodes_ask(const struct arguments *arguments, const struct disk *disk,
				 const struct uuid *mirror);

/* Complains of the objection, if there is one, and returns false then. */
bool other_nodes_agree(const struct disk *disk, struct objection objection);

#endif
