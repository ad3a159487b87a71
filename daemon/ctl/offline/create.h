/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What `create --leg` and `create --adopt` have in common. */
#ifndef DAEMON_CTL_CREATE_H
#define DAEMON_CTL_CREATE_H

#include "daemon/ctl/disks/metadata.h"
#include "daemon/ctl/disks/turn.h"

/* The disks that were given. A single one becomes leg 0. */
struct new_disks {
	struct disk items[LEGS];
	unsigned count;
};

/* False, with a complaint, if another mirror has the name or uses one of the disks; without one if `turn` is lost. */
bool create_is_allowed(const struct arguments *arguments, const struct new_disks *disks, struct turn *turn);

/* A superblock that lacks only the layout. It has version 1 unless the mirror is adopted or has more than two legs. */
void create_label_init(const struct arguments *arguments, const struct new_disks *disks,
		       struct superblock *label);

/* Closes the disks, and describes the new mirror. `label` is NULL if none was created. */
enum exit_status create_end(const struct arguments *arguments, struct new_disks *disks,
			    const struct superblock *label);

#endif
