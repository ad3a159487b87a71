/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Runs a ballot, which is one attempt to decide the configuration of the next epoch.
 *
 * Two leaders, or a leader and its own late write, must not decide different configurations for one epoch. So
 * a ballot is Disk Paxos on the kept legs, those that are in sync and stay so (protocol/LEG-CHANGES 2;
 * protocol/model/leg_sets.pml). A ballot is safe whichever node runs it, and may be abandoned at any step.
 * leader.c chooses when to run one, and counts the votes.
 *
 * Example: node 1 stores the accept record for "leg 1 is out" in round 1, and dies. Node 2 begins round 2,
 * and finds that record. It cannot know whether the epoch was published, so it adopts that value in place of
 * its own.
 */
#ifndef DAEMON_CORE_MANAGED_LEGS_BALLOT_H
#define DAEMON_CORE_MANAGED_LEGS_BALLOT_H

#include "daemon/core/managed/metadata/context.h"

/*
 * The pause after a ballot that has ended without a decision. No ballot with the same kept legs begins in the
 * epoch of `basis` before `due_ns`.
 */
struct ballot_retry {
	uint64_t basis, pause_ns, due_ns;
};

struct ballot {
	const struct context *context;
	struct machine state;
	uint64_t basis;	     /* the generation that this node followed when the ballot began */
	uint64_t generation; /* the generation of this node's last proposal, so that none is used twice */
	uint64_t next_generation;
	leg_set_t kept;
	leg_set_t publishing; /* the legs to which the decided superblock is being written */
	bool is_forced;	      /* the ballot is that of `activate --degraded` */
	/* The superblock to decide, before the leg change in its `proposal` is applied. */
	struct superblock wanted;
	struct accept_record accepted;
	uint64_t read_ticket, headers_ticket;
	struct ballot_retry retries[ALL_LEGS + 1]; /* indexed by the set of kept legs */
	uint64_t blocked_until_ns;
};

void ballot_init(struct ballot *ballot, const struct context *context);

/*
 * True if a ballot with these kept legs can succeed, as far as this node knows: they all work, and its
 * earlier votes allow it to keep them.
 */
bool ballot_is_possible(const struct ballot *ballot, leg_set_t kept);

/*
 * Begin a ballot, abandoning any that is in progress. `wanted` is a copy of the current superblock, either
 * with a leg change as its `proposal` or with other new values, such as settings. Returns false if the ballot
 * must wait: a decision is being published, or the pause after a lost ballot has not ended.
 */
bool ballot_begin(struct ballot *ballot, const struct superblock *wanted);

bool ballot_is_idle(const struct ballot *ballot);

/* True if the accept record of the ballot in progress may be on a disk. */
bool ballot_has_accepted(const struct ballot *ballot);

/* True if `generation` is that of the last proposal that this node has made. */
bool ballot_is_own(const struct ballot *ballot, uint64_t generation);

/* Returns the superblock that ballot_begin() was given for the ballot in progress; NULL if there is none. */
const struct superblock *ballot_wanted(const struct ballot *ballot);

/* True if the ballot in progress would turn a shared mirror into a mirror with one writer. */
bool ballot_ends_sharing(const struct ballot *ballot);

/*
 * True if the leader may count the votes: the proposal is stored and, if it needs votes, the slot headers
 * have been read from a kept leg since then.
 */
bool ballot_is_collecting(const struct ballot *ballot);

/*
 * Returns the superblock that an earlier ballot of this epoch may have decided, which the ballot in progress
 * must then decide too. Returns NULL if the ballot is free to choose.
 */
const struct superblock *ballot_adopted(const struct ballot *ballot);

/* Returns the generation of the last proposal that this node has made. */
uint64_t ballot_last_generation(const struct ballot *ballot);

/* Returns the generation with which the next epoch begins, if the ballot adopts no earlier value. */
uint64_t ballot_next_generation(const struct ballot *ballot);

/*
 * Call when all votes are in. The ballot stores `next` in its accept record, and then publishes it as the
 * first superblock of the next epoch.
 */
void ballot_accept(struct ballot *ballot, const struct superblock *next);

/* End the ballot in progress, unless it is already publishing its decision. */
void ballot_abandon(struct ballot *ballot);

/*
 * End the ballot in progress because this node no longer leads, unless it is already publishing its decision.
 * Unlike ballot_abandon(), this delays the node's next ballot on the same legs.
 */
void ballot_resign(struct ballot *ballot);

/*
 * Returns the time until which this node leaves the lead to other nodes, because its ballot for a leg change
 * could not succeed on the kept legs.
 */
uint64_t ballot_blocked_until_ns(const struct ballot *ballot);

/*
 * Let this node lead again at once, despite the failure of an earlier ballot. `activate --degraded` needs
 * that: if the disk to be given up is still readable, the activation could otherwise complete before its
 * ballot has begun, and the command would change nothing.
 */
void ballot_unblock(struct ballot *ballot);

/* Write the superblock of the current epoch to the working member legs that lack it. */
void ballot_spread(const struct ballot *ballot);

bool ballot_advance(struct ballot *ballot);

void ballot_check_invariants(const struct ballot *ballot);
void ballot_check_waits(const struct ballot *ballot);

#endif
