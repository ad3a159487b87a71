/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Ballots on disjoint legs cannot see each other, so both could be decided.
 *
 * So votes are binding: all proposals for which a node votes in one epoch must share a kept leg, unless `activate --degraded`
 * overrides that. superblock_learn() refuses any other, and legs/follow.c has the case of a restarted daemon. The voted legs
 * are not stored, because the slot header with a vote may be on the very disk that a restarted daemon lacks. A node learns them
 * from the open ballots on all members. Until then it has only the kernel's evidence: a voter keeps the other legs suspended.
 *
 * Example: node 2 votes to keep only leg 0, and then loses that disk. It refuses a proposal to keep only leg 1, because node 1
 * may already be writing to leg 0 alone.
 */
#ifndef DAEMON_CORE_MANAGED_METADATA_VOTED_LEGS_H
#define DAEMON_CORE_MANAGED_METADATA_VOTED_LEGS_H

#include "daemon/core/managed/metadata/context.h"

struct voted_legs {
	leg_set_t voted;  /* kept by every vote that this daemon knows of */
	leg_set_t proven; /* kept by every vote that it may not know of */
};

/* This node may have voted for anything. That holds for a new daemon, and a new incarnation is bound in the same way. */
void voted_legs_reset(const struct context *context);

/* The kernel has kept running these legs under the previous daemon. */
void voted_legs_inherit(const struct context *context, leg_set_t running);

/* All members have been read since this incarnation's slot was on them. `kept` is by all of their open ballots. */
void voted_legs_learn(const struct context *context, leg_set_t kept);

void voted_legs_vote(const struct context *context, leg_set_t kept);

/* Call before the switch to a newer superblock. Votes bind only within their epoch. */
void voted_legs_follow(const struct context *context, const struct superblock *next);

/* For a participant: false if `next` has a proposal that it must not vote for. */
bool voted_legs_admits(const struct context *context, const struct superblock *next);

/* No ballot without these legs can have had this node's vote. */
leg_set_t voted_legs_proven(const struct context *context);

/* The same by the votes that this daemon knows of. */
leg_set_t voted_legs_known(const struct context *context);

/* It knows of all. */
bool voted_legs_are_complete(const struct context *context);

#endif
