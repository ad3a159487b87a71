/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Tracks which legs this node's votes oblige it to keep in sync. A ballot is stored on the legs that it keeps
 * in sync. Two ballots that keep disjoint legs therefore cannot see each other, so both could be decided.
 *
 * Votes are therefore binding: all proposals for which a node votes in one epoch must keep a common leg,
 * unless `activate --degraded` overrides that. superblock_learn() refuses any other proposal, and
 * legs/follow.c handles the case of a restarted daemon.
 *
 * A restarted daemon cannot read its votes back, because the slot header with a vote may be on the very disk
 * that it lacks. Instead, it derives the legs from the undecided ballots on all legs that have not failed.
 * Until then its only evidence is the kernel's state: a voter keeps the legs that it has voted to fail
 * suspended.
 *
 * Example: node 2 votes to keep only leg 0, and then loses that disk. It refuses a proposal to keep only leg
 * 1, because node 1 may already be writing to leg 0 alone.
 */
#ifndef DAEMON_CORE_MANAGED_METADATA_VOTED_LEGS_H
#define DAEMON_CORE_MANAGED_METADATA_VOTED_LEGS_H

#include "daemon/core/managed/metadata/context.h"

struct voted_legs {
	/* The legs that stay in sync under every proposal for which this node is known to have voted. */
	leg_set_t voted;
	/*
	 * The legs that this node has provably not voted to fail, even in votes that this daemon does not
	 * know of, such as those of a previous daemon.
	 */
	leg_set_t proven;
};

/*
 * Forget what is known of this node's votes, and assume that it may have voted for any proposed leg change. A
 * new daemon starts in this state. So does a new activation, which must honour the undecided ballots on the
 * disks as if it had voted in them.
 */
void voted_legs_reset(const struct context *context);

/*
 * Record the legs that the kernel has kept running since the previous daemon. That daemon cannot have voted
 * to fail them, because it would have suspended them first.
 */
void voted_legs_inherit(const struct context *context, leg_set_t running);

/*
 * Work out which legs this node's earlier votes oblige it to keep in sync. Call this after the activation has
 * written this node's slot to all legs in use, and has then read their ballots. `kept` has the legs that
 * every undecided ballot on those disks keeps in sync.
 */
void voted_legs_learn(const struct context *context, leg_set_t kept);

void voted_legs_vote(const struct context *context, leg_set_t kept);

/* Call before switching to the newer superblock `next`. Forgets the votes if their epoch ends. */
void voted_legs_follow(const struct context *context, const struct superblock *next);

/*
 * False if the superblock `next` proposes a leg change for which this node must not vote, for example one
 * that keeps none of the legs that its earlier votes have kept in sync.
 */
bool voted_legs_admits(const struct context *context, const struct superblock *next);

/* The legs that this node has certainly not voted to give up in this epoch, even under a previous daemon. */
leg_set_t voted_legs_proven(const struct context *context);

/*
 * The legs that this node has not voted to give up, as far as this daemon knows. An unknown earlier vote may
 * have given up some of them.
 */
leg_set_t voted_legs_known(const struct context *context);

/*
 * True if this daemon knows every vote that its node must honour in this epoch, including the votes of a
 * previous daemon.
 */
bool voted_legs_are_complete(const struct context *context);

#endif
