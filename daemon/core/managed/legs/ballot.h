/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Runs a ballot, which is one attempt to decide the configuration of the next epoch.
 *
 * Two leaders, or a leader and its own late write, must not decide different configurations for one epoch. So
 * a ballot is Disk Paxos on the kept legs, those that are in sync and stay so (protocol/LEG-CHANGES 2;
 * protocol/model/leg_sets.pml). A ballot is safe whichever node runs it, and may be abandoned at any step.
 * leader.c chooses when to run one, and counts the votes.
 *
 * The ballot stores a proposal in the superblock, and the nodes vote on it. The ballot then stores its choice
 * in an accept record, and finally publishes that choice as the superblock of the next epoch. Superblocks are
 * ordered by their generation, which consists of the epoch and of the ballot's round within that epoch.
 *
 * Example: node 1 stores the accept record for "leg 1 is out" in round 1, and dies. Node 2 begins round 2,
 * and finds that record. It cannot know whether the epoch was published, so it adopts that value in place of
 * its own.
 */
#ifndef DAEMON_CORE_MANAGED_LEGS_BALLOT_H
#define DAEMON_CORE_MANAGED_LEGS_BALLOT_H

#include "daemon/core/managed/metadata/context.h"

/*
 * The pause after a ballot that has ended without a decision. Before `due_ns`, this node begins no further
 * ballot that keeps the same legs in sync. `basis` is the generation number of the superblock on which that
 * ballot began, and the pause ends with that superblock's epoch.
 */
struct ballot_retry {
	uint64_t basis, pause_ns, due_ns;
};

struct ballot {
	const struct context *context;
	struct machine state;
	/* The generation (epoch and round) of this node's superblock when the ballot began. */
	uint64_t basis;
	/* The generation (epoch and round) of this node's last proposal, so that none is used twice. */
	uint64_t generation;
	uint64_t next_generation;
	leg_set_t kept;
	leg_set_t publishing; /* the legs to which the decided superblock is being written */
	bool is_forced;	      /* `activate --degraded` runs this ballot, to start without a disk */
	/*
	 * The superblock that the ballot is to decide. Any leg change is still in its field `proposal`, and
	 * is not applied to its legs yet.
	 */
	struct superblock wanted;
	struct accept_record accepted;
	uint64_t read_ticket, headers_ticket;
	/* The pauses after unsuccessful ballots, indexed by the set of legs that the ballot keeps in sync. */
	struct ballot_retry retries[ALL_LEGS + 1];
	uint64_t blocked_until_ns;
};

void ballot_init(struct ballot *ballot, const struct context *context);

/*
 * True if a ballot that keeps exactly the legs `kept` in sync can succeed, as far as this node knows. Those
 * legs must all work. One of them must also have been kept by every proposal for which this node has voted in
 * this epoch, unless the ballot keeps all legs in sync or is that of `activate --degraded`.
 */
bool ballot_is_possible(const struct ballot *ballot, leg_set_t kept);

/*
 * Begin a ballot, abandoning any that is in progress. `wanted` is a copy of the current superblock, either
 * with a leg change as its `proposal` or with other new values, such as settings. Returns false if the ballot
 * must wait: a decision is being published, or the pause after an unsuccessful ballot has not ended.
 */
bool ballot_begin(struct ballot *ballot, const struct superblock *wanted);

bool ballot_is_idle(const struct ballot *ballot);

/* True if the ballot in progress may have written its chosen configuration (the accept record) to a disk. */
bool ballot_has_accepted(const struct ballot *ballot);

/* True if `generation`, the epoch and round of a superblock, identifies this node's last proposal. */
bool ballot_is_own(const struct ballot *ballot, uint64_t generation);

/* Returns the superblock that ballot_begin() was given for the ballot in progress; NULL if there is none. */
const struct superblock *ballot_wanted(const struct ballot *ballot);

/* True if the ballot in progress would turn a shared mirror into a mirror with one writer. */
bool ballot_ends_sharing(const struct ballot *ballot);

/*
 * True if the leader may count the votes: the ballot's proposal is stored and, if it needs votes, the slot
 * headers, which hold the votes, have since been read from a leg that stays in sync.
 */
bool ballot_is_collecting(const struct ballot *ballot);

/*
 * Returns the superblock that an earlier ballot of this epoch may have decided, which the ballot in progress
 * must then decide too. Returns NULL if the ballot is free to choose.
 */
const struct superblock *ballot_adopted(const struct ballot *ballot);

/* Returns the generation (epoch and round) of the last proposal that this node has made. */
uint64_t ballot_last_generation(const struct ballot *ballot);

/*
 * Returns the generation number for the first superblock of the next epoch. That number applies only if the
 * ballot is free to choose, and need not repeat the choice of an earlier ballot (ballot_adopted()).
 */
uint64_t ballot_next_generation(const struct ballot *ballot);

/*
 * Call when all votes are in. The ballot first records its choice of `next` on the disks (the accept record),
 * and then publishes `next` as the first superblock of the next epoch.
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
 * could not succeed on the legs that were to stay in sync.
 */
uint64_t ballot_blocked_until_ns(const struct ballot *ballot);

/*
 * Let this node lead again at once, despite the failure of an earlier ballot. `activate --degraded` needs
 * that: if the disk to be given up is still readable, the activation could otherwise complete before its
 * ballot has begun, and the command would change nothing.
 */
void ballot_unblock(struct ballot *ballot);

/* Write the superblock of the current epoch to the legs that lack it, if they work and have not failed. */
void ballot_spread(const struct ballot *ballot);

bool ballot_advance(struct ballot *ballot);

void ballot_check_invariants(const struct ballot *ballot);
void ballot_check_waits(const struct ballot *ballot);

#endif
