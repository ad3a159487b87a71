/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Grows the mirror to the size of its disks.
 *
 * The node that got the command measures the disks and broadcasts the new number of regions. The leader makes the new regions
 * durable in its resync bitmap, and then decides on the new size. The visibility check answers the command.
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
	uint64_t wanted_bytes; /* by that command; 0: as much as fits */
	uint64_t regions;      /* the new size */
	uint64_t slot_version; /* with the new regions in the resync bitmap; 0: not added */
};

void grow_init(struct grow *grow, const struct context *context, const struct devices *devices,
	       struct copier *copier, struct visibility *visibility);

/* Returns NULL if `command` will be answered, or why it is refused. */
const char *grow_start(struct grow *grow, uint64_t size_bytes, uint64_t command);
void grow_cancel(struct grow *grow, const char *why);

bool grow_advance(struct grow *grow);

/* The number of regions that this node broadcasts. */
uint64_t grow_regions(const struct grow *grow);

/* For the leader: true if a node has requested a larger size, which `next` then gets. */
bool grow_prepare_superblock(const struct context *context, struct superblock *next);

/* Add the regions up to that number to the resync bitmap. Returns true when a ballot may decide on that size. */
bool grow_schedule(struct grow *grow, uint64_t regions);

void grow_check_invariants(const struct grow *grow);

#endif
