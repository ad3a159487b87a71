/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Node 0 resyncs a region and node 1 writes to it, while a leg fails and returns. With one leg, the writer ignores range locks.
 * A copy must still never overlap a write.
 *
 * Even epochs have two legs, and odd ones have one. A decision is one step (leg_sets.pml), but each node learns of it later.
 *
 * rule ONE_LEG     a writer ignores a lock only in an epoch with one leg
 * rule NO_PROPOSAL ... and only until it has seen a proposal, for which it may have voted
 * rule SAME_EPOCH  a lock is granted only in the epoch in which it was stored
 * rule COPY_ENDS   a node votes only when it is not copying
 */
#define EPOCHS 4

mtype = { IDLE, STORED, CHECKED, BUSY };

byte epoch, known[2], lock_epoch;
bool proposed, saw_proposal[2], voted[2];
mtype copier = IDLE, writer = IDLE; /* the lock or mark is on disk in all states but IDLE */

#define MAY_COPY     (known[0] % 2 == 0 && !saw_proposal[0])
#define IGNORES_LOCK ((known[1] % 2 == 1 || !ONE_LEG) && (!saw_proposal[1] || !NO_PROPOSAL))

proctype node(byte i)
{
end:	do
	:: d_step { !proposed && known[i] == epoch && epoch < EPOCHS -> proposed = true }
	:: d_step { proposed && known[i] == epoch -> saw_proposal[i] = true }
	:: d_step { saw_proposal[i] && known[i] == epoch && (i == 1 || copier != BUSY || !COPY_ENDS) -> voted[i] = true }
	:: d_step { voted[0] && voted[1] -> epoch++; proposed = false; voted[0] = false; voted[1] = false }
	:: d_step { known[i] < epoch -> known[i] = epoch; saw_proposal[i] = false }

	:: d_step { i == 0 && copier == IDLE && MAY_COPY -> copier = STORED; lock_epoch = known[0] }
	:: d_step { i == 0 && copier == STORED && writer == IDLE -> copier = CHECKED }
	:: d_step { i == 0 && copier == CHECKED && MAY_COPY && (lock_epoch == known[0] || !SAME_EPOCH) -> copier = BUSY }
	:: d_step { i == 0 && copier != IDLE -> copier = IDLE }

	:: d_step { i == 1 && writer == IDLE -> writer = STORED }
	:: d_step { i == 1 && writer == STORED && (copier == IDLE || IGNORES_LOCK) -> writer = BUSY }
	:: d_step { i == 1 && writer == BUSY -> writer = IDLE }

	:: d_step { copier == BUSY -> assert(writer != BUSY) }
	od
}

init
{
	atomic { run node(0); run node(1) }
}
