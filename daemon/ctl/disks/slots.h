/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Which nodes use a mirror, as the slot headers on its disks record it. */
#ifndef DAEMON_CTL_SLOTS_H
#define DAEMON_CTL_SLOTS_H

#include "daemon/ctl/disks/inventory.h"
#include "protocol/disk/slot.h"

struct slots {
	struct slot_header nodes[SLOTS_MAX]; /* [NODE - 1] */
	bool is_damaged[SLOTS_MAX];
};

/* The size of the superblock area and the slot headers together. */
size_t slots_end_bytes(const struct superblock *superblock);

/* `bytes` has that size, and begins with the disk. A damaged header is in use. */
void slots_decode(const struct superblock *superblock, const uint8_t *bytes, struct slots *ret_slots);

/* Complains if the disk cannot be read, as does slots_find_users(). */
bool slots_read(const struct labelled_disk *disk, struct slots *ret_slots);

/* The mirror is active on that node, or the node has died and its slot has not been recovered. */
bool slot_is_in_use(const struct slot_header headers[SLOTS_MAX], node_id_t node);

/* Another node has taken over the bitmaps of that slot. */
bool slot_is_recovered(const struct slot_header headers[SLOTS_MAX], node_id_t node);

struct slot_users {
	char text[SLOTS_MAX * 4]; /* " 1 3"; empty: none */
};

/* The nodes that may be using `disk`, or any disk of the mirror if that is NULL. */
bool slots_find_users(const struct found_mirror *mirror, const struct labelled_disk *disk,
		      struct slot_users *ret_users);

/* The nodes that may be using the branch of a split brain to which the disk belongs. */
bool slots_find_branch_users(const struct found_mirror *mirror, const struct labelled_disk *disk,
			     struct slot_users *ret_users);

#endif
