/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * `activate --degraded` on two nodes that see one disk each. Neither disk shows the other node's header, so only the group and
 * the fencing locks can keep the nodes apart. At no time may both kernels write. A disk is given up only while the command
 * runs, no command waits for ever, and without faults the first request wins. Node 1 may begin as a running node that is stuck.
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
 * rule RUNS_ALONE       a node decides after its new incarnation was reported, and while no other member runs
 * rule IN_ORDER         only the first request in the group's order begins an incarnation
 * rule YIELDS           a node that finds another one running halts again
 * rule HALTS            a running node that lacks a disk and cannot lead halts for a request
 * rule ENDS             the request ends with its command
 */
#ifndef FAULTS
#define FAULTS 3
#endif

mtype = { IDLE, STUCK, REQUESTED, ENTERING, ENTERED, DECIDED, ACTIVE, LOADING };

mtype state[2] = IDLE;
bool daemon[2] = true, member[2] = true, cut[2], lock[2], writes[2];
bool said[2];	     /* the group knows that this node runs */
bool cleared[2];     /* this node has found the other one idle or dead */
bool saw_member[2], saw_said[2]; /* what a node that is cut off last knew of the other one */
bool command[2];
byte first = 2;	     /* whose request was delivered first; 2: there is none */
byte winner = 2;     /* the same, but it stays while that node runs */
byte faults;

#define OTHER	    (1 - me)
#define SEES_MEMBER (cut[me] -> saw_member[me] : member[OTHER])
#define SEES_SAID   (cut[me] -> saw_said[me] : said[OTHER])
#define ACCOUNTED   (!PROBES || SEES_MEMBER || cleared[me])

#define IS_PENDING  (state[me] == REQUESTED || state[me] == ENTERING || state[me] == ENTERED)
#define HAS_REQUEST(m) (member[m] && (state[m] == REQUESTED || state[m] == ENTERING))

inline request() {
	state[me] = REQUESTED; said[me] = false; first = (first == 2 -> me : first); winner = (winner == 2 -> me : winner)
}

inline withdraw() {
	first = (HAS_REQUEST(OTHER) -> OTHER : 2)
}

inline leave() {
	withdraw();
	member[me] = false;
	said[me] = false
}

proctype node(byte me)
{
end:	do
	:: d_step { member[me] && state[me] == IDLE && !lock[me] -> lock[me] = true }
	:: d_step { member[me] && lock[me] && !member[OTHER] && !lock[OTHER] && !cleared[me] -> cleared[me] = true }
	:: d_step { member[me] && lock[me] && state[me] == IDLE -> command[me] = true; request() }
	:: d_step { HALTS && member[me] && state[me] == STUCK && first == OTHER -> said[me] = false; state[me] = IDLE }
	:: d_step { member[me] && state[me] == REQUESTED && (first == me || !IN_ORDER) && !SEES_SAID && ACCOUNTED ->
		state[me] = ENTERING }
	:: d_step { member[me] && state[me] == ENTERING -> said[me] = true; state[me] = ENTERED; withdraw() }
	:: d_step { daemon[me] && state[me] == ENTERED && (!RUNS_ALONE || !SEES_SAID) && (!RECHECKS || ACCOUNTED) ->
		state[me] = DECIDED; assert(command[me]); assert(faults > 0 || winner == me) }
	:: d_step { YIELDS && member[me] && state[me] == ENTERED && said[OTHER] -> request() }
	:: d_step { IS_PENDING && command[me] && faults < FAULTS ->
		faults++; command[me] = false;
		if
		:: ENDS -> state[me] = IDLE; said[me] = false; withdraw()
		:: else
		fi }
	:: d_step { daemon[me] && state[me] == DECIDED -> state[me] = ACTIVE; writes[me] = true; assert(!writes[OTHER]) }
	:: d_step { daemon[me] && state[me] == LOADING -> state[me] = ACTIVE; said[me] = member[me] }
	/* deactivate */
	:: d_step { member[me] && state[me] == ACTIVE ->
		writes[me] = false; said[me] = false; lock[me] = false; state[me] = IDLE; winner = first }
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
		said[me] = (state[me] == LOADING -> REPORTS_STANDING : state[me] != IDLE && state[me] != REQUESTED);
		state[me] = (state[me] == ENTERING -> ENTERED : state[me]);
		first = (state[me] == REQUESTED -> me : first) /* a new view orders the requests anew */ }
	/* fenced */
	:: d_step { !member[me] ->
		daemon[me] = false; lock[me] = false; writes[me] = false; cleared[me] = false; cut[me] = false;
		state[me] = IDLE }
	:: atomic { timeout -> assert(!IS_PENDING) }
	od
}

init
{
	if
	:: state[1] = STUCK; said[1] = true; lock[1] = true
	:: skip
	fi;
	atomic { run node(0); run node(1) }
}
