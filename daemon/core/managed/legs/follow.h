/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Keeps the superblock of an activated mirror current. */
#ifndef DAEMON_CORE_MANAGED_LEGS_FOLLOW_H
#define DAEMON_CORE_MANAGED_LEGS_FOLLOW_H

#include "daemon/core/managed/metadata/context.h"

struct follow {
	struct context *context;
	uint64_t poll_ns, polling_since_ns;
	uint64_t vote_poll_ns, vote_pause_ns;
	uint64_t announced;  /* the newest generation of the cluster at the last poll */
	uint64_t base_bytes; /* this node has dealt with each grow from this size on */
};

void follow_slot_loaded(struct follow *follow);

/* Schedule the regions of a grow that was decided before the slot was loaded, if a leg in sync has missed it. */
void follow_earlier_growth(struct follow *follow);

/* Read the superblocks and slot headers repeatedly while a proposal is open or this node's superblock is outdated. */
void follow_poll(struct follow *follow);

/* Switch to a newer superblock if one was read or written. */
bool follow_advance(struct follow *follow);

void follow_check_waits(const struct follow *follow);

#endif
