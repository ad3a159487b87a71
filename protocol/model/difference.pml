/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Two legs differ in two blocks. Node 1 compares or repairs them, while node 0 leads a change of the slow source. Once a difference
 * is known, that change must not happen (LEG-CHANGES 8). source_move.pml covers the data path of the ballot. Here a node's offer and
 * the superblock arrive at any later time, and a daemon can restart. A finding is lost if its daemon ends before it is recorded.
 *
 * rule RUNNING    a node offers no successor while it compares
 * rule RECORDS    it has its first finding recorded at once, and not only at the end of the run
 * rule OBEYS      it offers none while it, or the superblock, knows of a difference
 * rule CONFIRMS   the leader decides only on offers that were made under its proposal
 * rule STOPS      a node that follows the proposal compares nothing
 */
#ifndef REACH
#define REACH 0
#endif
#define MOVED 1

mtype = { NOTHING, IN_EPOCH, IN_PROPOSAL };

bool proposed, followed, recorded;
bool runs, found, wants_record;
byte block;
mtype sent, delivered;

bool is_old;	/* the finding: its run has gone on since */
bool was_first; /* the run began before its node knew of the proposal. If it is a repair, it must keep the present source */

#define MAY_OFFER ((!runs || !RUNNING) && (!(found || recorded) || !OBEYS))
#define OFFER	  (MAY_OFFER -> (followed -> IN_PROPOSAL : IN_EPOCH) : NOTHING)
#define COMPARES  (runs && (!followed || !STOPS))

active proctype verifier()
{
end:	do
	:: d_step { !runs && !found && !recorded -> runs = true; block = 0; was_first = !followed }
	:: d_step { COMPARES && block == 0 -> block = 1; found = true; wants_record = RECORDS }
	:: d_step { COMPARES && block == 1 && !wants_record -> block = 2; is_old = true }
	:: d_step { runs && block == 2 -> runs = false; wants_record = true }
	:: d_step { proposed && !followed -> followed = true }
	:: d_step { sent == delivered && sent != OFFER -> sent = OFFER }
	:: d_step { sent != delivered -> delivered = sent }
	:: d_step { runs || found -> runs = false; found = false; wants_record = false; sent = NOTHING; delivered = NOTHING }
	od
}

active proctype leader()
{
end:	do
	:: d_step { !proposed && wants_record -> wants_record = false; recorded = true; sent = NOTHING; delivered = NOTHING }
	:: d_step { !proposed && delivered == IN_EPOCH -> proposed = true }
	:: d_step { proposed -> proposed = false; followed = false; sent = NOTHING; delivered = NOTHING }
	:: d_step { followed && (delivered == IN_PROPOSAL || (delivered == IN_EPOCH && !CONFIRMS)) ->
		assert(!found && !recorded && !is_old && !(runs && was_first) && REACH != MOVED) };
		break
	od
}
