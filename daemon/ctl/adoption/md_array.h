/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Whether an md member has the data that its array has served. A failed member does not know that, so the others are asked. */
#ifndef DAEMON_CTL_MD_ARRAY_H
#define DAEMON_CTL_MD_ARRAY_H

#include "daemon/ctl/adoption/doubt.h"
#include "daemon/ctl/adoption/md_member.h"
#include "daemon/ctl/commands.h"
#include "daemon/ctl/disks/disk.h"

struct md_candidate {
	const struct disk *disk;
	const struct md_member *member;
	bool needs_resync; /* the members may differ */
};

/* Reports doubts, and warns of missing members. False, with a complaint, if the array is running or the search fails. */
bool md_array_check(const struct arguments *arguments, const struct md_candidate *candidate,
		    struct doubts *doubts);

#endif
