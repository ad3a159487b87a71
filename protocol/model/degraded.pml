/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * `activate --degraded` on two nodes that see one disk each. Neither disk shows the other node's header, so only the group and
 * the fencing locks can keep the nodes apart. At no time may both kernels write.
 *
 * Daemons are killed and restarted while their kernels go on writing, and nodes are cut off, fenced and booted. Further nodes
 * supply quorum. The group's total order is one shared state, which each daemon reads and updates in separate steps. A node
 * that is cut off may not have noticed: it keeps the last state that it saw.
 *
 * A probe requests the lock of an absent node. With --fencing=none the same step is a truthful `confirm-dead`.
 *
 * rule PROBES           every node outside the group must be found idle or dead
 * rule FORGETS_PROBES   that result is void once the node has joined
 * rule RECHECKS         the probes are checked when the leg is given up, and not only when the command is accepted
 * rule REPORTS_STANDING a restarted daemon reports devices that it has not taken over yet
 * rule CLAIMS           a node proceeds after its own request was delivered, and while there is no opposite one
 */
#ifndef FAULTS
#define FAULTS 3
#endif

mtype = { IDLE, ACCEPTED, CLAIMED, DECIDED, ACTIVE, LOADING };

mtype state[2] = IDLE;
bool daemon[2] = true, member[2] = true, cut[2], lock[2], writes[2];
bool said[2];	     /* the group knows that this node uses its disk, or wants to */
bool cleared[2];     /* this node has found the other one idle or dead */
bool saw_member[2], saw_said[2]; /* what a node that is cut off last knew of the other one */
byte faults;

#define OTHER	    (1 - me)
#define SEES_MEMBER (cut[me] -> saw_member[me] : member[OTHER])
#define SEES_SAID   (cut[me] -> saw_said[me] : said[OTHER])
#define ACCOUNTED   (!PROBES || SEES_MEMBER || cleared[me])

inline leave() {
	member[me] = false;
	said[me] = false
}

proctype node(byte me)
{
end:	do
	:: d_step { member[me] && state[me] == IDLE -> lock[me] = true }
	:: d_step { member[me] && lock[me] && !member[OTHER] && !lock[OTHER] -> cleared[me] = true }
	:: d_step { member[me] && lock[me] && state[me] == IDLE && !SEES_SAID && ACCOUNTED -> state[me] = ACCEPTED }
	:: d_step { member[me] && state[me] == ACCEPTED -> said[me] = true; state[me] = CLAIMED }
	:: d_step { daemon[me] && state[me] == CLAIMED && (!CLAIMS || !SEES_SAID) && (!RECHECKS || ACCOUNTED) ->
		state[me] = DECIDED }
	:: d_step { member[me] && state[me] == CLAIMED && said[OTHER] -> said[me] = false; state[me] = IDLE }
	:: d_step { daemon[me] && state[me] == DECIDED -> state[me] = ACTIVE; writes[me] = true; assert(!writes[OTHER]) }
	:: d_step { daemon[me] && state[me] == LOADING -> state[me] = ACTIVE; said[me] = member[me] }
	/* deactivate */
	:: d_step { member[me] && state[me] == ACTIVE ->
		writes[me] = false; said[me] = false; lock[me] = false; state[me] = IDLE }
	/* The lock and the devices outlive the daemon. */
	:: d_step { daemon[me] && faults < FAULTS ->
		faults++; daemon[me] = false; cleared[me] = false; leave(); state[me] = (writes[me] -> LOADING : IDLE) }
	:: d_step { !daemon[me] -> daemon[me] = true; lock[me] = writes[me] }
	:: d_step { member[me] && faults < FAULTS ->
		faults++; cut[me] = true; saw_member[me] = member[OTHER]; saw_said[me] = said[OTHER]; leave() }
	/* Joining includes the restatement. A node that was cut off has been without quorum. */
	:: d_step { daemon[me] && !member[me] ->
		member[me] = true; cut[me] = false; cleared[me] = false;
		cleared[OTHER] = cleared[OTHER] && (cut[OTHER] || !FORGETS_PROBES);
		said[me] = (state[me] == LOADING -> REPORTS_STANDING : state[me] != IDLE && state[me] != ACCEPTED) }
	/* fenced */
	:: d_step { !member[me] ->
		daemon[me] = false; lock[me] = false; writes[me] = false; cleared[me] = false; cut[me] = false;
		state[me] = IDLE }
	od
}

init
{
	atomic { run node(0); run node(1) }
}
