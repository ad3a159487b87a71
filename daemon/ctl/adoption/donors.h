/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The other legs that have the same data as a disk that is being released, and supply its unreadable sectors. They are only read. */
#ifndef DAEMON_CTL_DONORS_H
#define DAEMON_CTL_DONORS_H

#include "common/region_set.h"
#include "daemon/ctl/disks/inventory.h"
#include "protocol/disk/transit.h"

struct donors {
	const struct found_mirror *mirror; /* NULL if there are none */
	leg_set_t legs;
	leg_set_t opened; /* at their first use */
	int fds[LEGS];
	struct region_set unsynced[LEGS]; /* where each may differ from the source */
};

/* There are none if the mirror has continued without the disk. `found` must outlast `donors`. */
void donors_init(struct donors *donors, const struct found_disks *found, const struct transit *transit);
void donors_fini(struct donors *donors);

/* Reads one sector, by its offset in the mirror, from the best leg that has it. If none has, `ret_bytes` is unchanged. */
bool donors_read(struct donors *donors, uint8_t *ret_bytes, size_t size, uint64_t offset);

#endif
