/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Two nodes want to replace a failed leg automatically. At no time may both prepare a disk.
 *
 * A node broadcasts its claim, and the group delivers one frame of a node at a time. Each view change discards what was
 * broadcast, and the members restate it. A node that is cut off goes on working until it is fenced or back. Further nodes supply
 * quorum. Either node may take itself for the leader, so the model has no leader.
 *
 * rule AWAITS_OWN        a node starts only when its own claim was delivered, and no other is known
 * rule AWAITS_WITHDRAWAL a node claims again only when the group no longer has its previous claim
 * rule AWAITS_COMPLETE   a node starts only when all members have restated their claims in this view
 * rule AWAITS_FENCING    no node starts while another one is outside the group and not known to be dead
 */
#ifndef FAULTS
#define FAULTS 3
#endif

mtype = { IDLE, CLAIMING, RUNNING, NO_FRAME, CLAIM, NO_CLAIM };

mtype state[2] = IDLE, frame[2] = NO_FRAME;
bool member[2] = true, complete[2] = true, dead[2];
bool said[2]; /* the group has this node's claim */
byte faults;

#define OTHER	  (1 - me)
#define CLAIMS	  (state[me] != IDLE)
#define RESTATED  (complete[me] && (complete[OTHER] || !member[OTHER]))
#define ACCOUNTED (member[OTHER] || dead[OTHER])

inline new_view() {
	said[0] = false; said[1] = false;
	complete[0] = false; complete[1] = false;
	frame[0] = NO_FRAME; frame[1] = NO_FRAME
}

proctype node(byte me)
{
end:	do
	:: d_step { member[me] && state[me] == IDLE && !said[OTHER] && (!AWAITS_WITHDRAWAL || !said[me]) ->
		state[me] = CLAIMING }
	:: d_step { member[me] && frame[me] == NO_FRAME && (said[me] != CLAIMS || !complete[me]) ->
		frame[me] = (CLAIMS -> CLAIM : NO_CLAIM) }
	:: d_step { frame[me] != NO_FRAME -> said[me] = (frame[me] == CLAIM); complete[me] = true; frame[me] = NO_FRAME }
	:: d_step { member[me] && state[me] == CLAIMING && !said[OTHER] && (!AWAITS_OWN || said[me]) &&
		    (!AWAITS_COMPLETE || RESTATED) && (!AWAITS_FENCING || ACCOUNTED) ->
		state[me] = RUNNING; assert(state[OTHER] != RUNNING) }
	/* It has lost, has finished, or its daemon was restarted. */
	:: d_step { CLAIMS -> state[me] = IDLE }
	:: d_step { member[me] && faults < FAULTS -> faults++; member[me] = false; new_view() }
	:: d_step { !member[me] -> member[me] = true; dead[me] = false; new_view() }
	:: d_step { !member[me] -> dead[me] = true; state[me] = IDLE }
	od
}

init
{
	atomic { run node(0); run node(1) }
}
