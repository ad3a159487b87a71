/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Casts this node's vote on a proposed leg change.
 *
 * No node may read a leg that another has stopped writing, even if they cannot communicate (hazards M8 to
 * M13). So each node must vote, unless it is dead or has halted its I/O to the mirror. When the superblock
 * has a proposal, the node suspends the legs that the proposal does not keep in sync, flushes the disks,
 * updates its slot, and votes in its slot header. It then completes no write until the epoch has ended. The
 * disks are authoritative: the state machine restarts with each ballot, and every precondition is checked
 * again before the vote.
 *
 * Example: a write of node 1 fails on leg 1, which node 2 is reading. That write completes on leg 0 alone
 * only after node 2 has suspended leg 1 and voted. tests/sim/golden/05-leg-out shows each step.
 */
#ifndef DAEMON_CORE_MANAGED_LEGS_PARTICIPANT_H
#define DAEMON_CORE_MANAGED_LEGS_PARTICIPANT_H

#include "daemon/core/managed/legs/ballot.h"
#include "daemon/core/managed/legs/rebuild_work.h"
#include "daemon/core/managed/resync/copier.h"
#include "daemon/core/managed/resync/slot_recovery.h"

struct participant {
	const struct context *context;
	const struct devices *devices;
	const struct copier *copier;
	const struct slot_recovery *recovery;
	const struct ballot *ballot;
	struct rebuild_work *work;

	struct machine state;
	/*
	 * The proposal and the activation for which `state` tracks this node's vote: the generation (epoch
	 * and round) of the superblock, and the random ID of this node's activation of the mirror.
	 */
	uint64_t generation, incarnation;
	uint64_t flush_generation;
	bool flushed;
	/*
	 * The version (change counter) of this node's slot that must be durable on the disks before the node
	 * votes.
	 */
	uint64_t slot_version;
};

void participant_init(struct participant *participant, const struct context *context,
		      const struct devices *devices, const struct copier *copier,
		      const struct slot_recovery *recovery, const struct ballot *ballot,
		      struct rebuild_work *work);

/*
 * If another ballot would keep a leg in sync whose disk has lost its write cache, returns this node's
 * counter-proposal (its objection), which fails that leg instead. The result's `wanted` is false if there is
 * no such ballot, or if this node cannot lead that failure. A node that objects does not vote, and does not
 * halt its I/O to let the others continue without its vote (LEG-CHANGES 2, rule 10).
 */
struct leg_change participant_objection(const struct context *context, const struct ballot *ballot);

bool participant_advance(struct participant *participant);
void participant_flushed(struct participant *participant, bool success);

/* True if other nodes wait for this one, because it has yet to read a newer superblock or to vote. */
bool participant_is_awaited(const struct context *context);

void participant_check_invariants(const struct participant *participant);
void participant_check_waits(const struct participant *participant);

#endif
