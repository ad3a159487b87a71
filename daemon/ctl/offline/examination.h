/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What `mirrorlogctl examine` has read from a disk, and its JSON form. */
#ifndef DAEMON_CTL_EXAMINATION_H
#define DAEMON_CTL_EXAMINATION_H

#include "daemon/ctl/disks/disk_faults.h"

struct examination {
	struct superblock label;
	struct heartbeats heartbeats;
	enum disk_fault_kind fault;
	struct examined_slot {
		const char *state; /* NULL: the slot is empty */
		bool reconnect_open;
		uint64_t marked, dirty, locked; /* regions */
	} slots[SLOTS_MAX];
};

/* `examination` is NULL if the disk has no valid superblock. */
void examination_print_json(const struct disk *disk, const struct examination *examination);

#endif
