/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Keeps this node's superblock of an activated mirror current: polls the disks for proposed leg changes and
 * new epochs, and switches to them.
 */
#ifndef DAEMON_CORE_MANAGED_LEGS_FOLLOW_H
#define DAEMON_CORE_MANAGED_LEGS_FOLLOW_H

#include "daemon/core/managed/metadata/context.h"

struct follow {
	struct context *context;
	uint64_t poll_ns, polling_since_ns;
	uint64_t vote_poll_ns, vote_pause_ns;
	/*
	 * The highest superblock generation (epoch and round) that any node had broadcast when follow_poll()
	 * last checked.
	 */
	uint64_t announced;
	/*
	 * The mirror size in bytes when this node loaded its slot. If a leg still records a smaller size from
	 * before a `grow`, follow_earlier_growth() schedules a resync of the added regions, and lowers this
	 * field so that it does so only once.
	 */
	uint64_t base_bytes;
};

void follow_slot_loaded(struct follow *follow);

/*
 * Schedule a resync of the regions that a `grow` has added, if that `grow` was decided before this node
 * loaded its slot, and the superblock of a leg in sync still records the previous size.
 */
void follow_earlier_growth(struct follow *follow);

/*
 * Read the superblocks and slot headers repeatedly while a proposed leg change is undecided or this node's
 * superblock is outdated.
 */
void follow_poll(struct follow *follow);

/* Switch to a newer superblock if one was read or written. Returns true if anything has changed. */
bool follow_advance(struct follow *follow);

void follow_check_waits(const struct follow *follow);

#endif
