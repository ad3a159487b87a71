/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * `mirrorlogctl grow`: enlarges the mirror to a given size, or to the size of its disks.
 *
 * The node that got the command measures the disks, and visibility.c checks that all nodes see them that
 * large. The node then broadcasts the new number of regions. The leader makes the new regions durable in its
 * resync bitmap, and then decides the new size by a ballot.
 */
#ifndef DAEMON_CORE_MANAGED_LEGS_GROW_H
#define DAEMON_CORE_MANAGED_LEGS_GROW_H

#include "daemon/core/managed/legs/visibility.h"
#include "daemon/core/managed/resync/copier.h"

struct grow {
	const struct context *context;
	const struct devices *devices;
	struct copier *copier;
	struct visibility *visibility;
	struct machine state;
	uint64_t command;
	bool is_forced;	       /* it proceeds although a node cannot follow */
	char warning[512];     /* with which it succeeds */
	uint64_t wanted_bytes; /* the mirror size that `grow` asks for; 0: as much as the disks hold */
	uint64_t regions;      /* the size in regions to which the mirror is to grow; 0: none is requested */
	/*
	 * The first version (change counter) of this node's slot whose resync bitmap has the regions that
	 * `grow` adds; 0 if they have not been added yet.
	 */
	uint64_t slot_version;
};

void grow_init(struct grow *grow, const struct context *context, const struct devices *devices,
	       struct copier *copier, struct visibility *visibility);

/*
 * Begin `mirrorlogctl grow` to the command's size, or to the size of the disks if that is 0. Returns NULL if
 * the command will be answered later, or else why it is refused.
 */
const char *grow_start(struct grow *grow, const struct control_request *command, uint64_t token);
void grow_cancel(struct grow *grow, const char *why);

bool grow_advance(struct grow *grow);

/*
 * Returns the number of regions that this node broadcasts: the requested size during a grow, and otherwise
 * the mirror's present size.
 */
uint64_t grow_regions(const struct grow *grow);

/* For the leader: if a node has requested a larger size, set that size in `next` and return true. */
bool grow_prepare_superblock(const struct context *context, struct superblock *next);

/*
 * For the leader: add the regions between the present size and `regions` to the resync bitmap. Returns true
 * once those bits are stored, so that a ballot may decide that size, and also if the mirror does not grow.
 */
bool grow_schedule(struct grow *grow, uint64_t regions);

void grow_check_invariants(const struct grow *grow);

#endif
