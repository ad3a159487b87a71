/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Progress of a leg failure while faults last: two nodes, two legs, one epoch. In the end every running node writes, unless it
 * reaches no leg that it may keep and no other node can go on, or it waits for a stuck node that quorum needs.
 *
 * In a site cut, each node stands for a site and has the disk of its number. Each loses the other disk and the network is cut,
 * in any order and for good. The site with quorum must write in the end. There are two exceptions, in which the other site may
 * have written alone: this one has voted to give up its own leg, or it has stopped while the network still worked.
 *
 * There is no time here, so a node may stop, or fail I/O that hangs, at any step. Only a stuck node is expelled: for one that
 * is merely slow, that is the same as a cut. A proposal and a decision are one step each; leg_sets.pml has what happens within
 * them. The check of the surviving leg is left out, as if it had timed out.
 *
 * rule GIVES_UP         a node that cannot take part in the leg change stops, and the others go on
 * rule STOPS_FOR_MEMBER ... but only for a member that can go on, in a view that is current
 * rule ANY_REASON       a node that reaches the kept leg, and still does not vote, stops too
 * rule STOPS_FOR_VOTER  ... but only for a member that has voted, because the reason may be common to all
 * rule FORGETS          a ballot that a node cannot read holds it back only while a member that follows it can lead
 * rule REPLACES         a node that has not voted replaces a proposal that nobody can lead
 * rule EXPELS           a node that has done its part has a member fenced that holds up a leg change
 * rule KEEPS_QUORUM     ... but only if quorum holds without that member
 * rule FAILS_HANGING    I/O that hangs is failed if the other leg can take over
 */
#ifndef LOST_PATHS
#define LOST_PATHS 0 /* a node loses a disk for good */
#endif
#ifndef ERRORS
#define ERRORS 0 /* a single write fails */
#endif
#ifndef CRASHES
#define CRASHES 0
#endif
#ifndef CUTS
#define CUTS 0 /* of the network; a half with quorum then fences the other */
#endif
#ifndef SITE_CUT
#define SITE_CUT 0 /* 1: the sites lose each other; needs a MAJORITY */
#endif
#ifndef STUCK
#define STUCK 0 /* a daemon stands still for good, but remains a member */
#endif
#ifndef MUTE
#define MUTE 0 /* a node cannot vote, for any other reason. That ends only if it holds for all running nodes */
#endif
#ifndef HANGS
#define HANGS 0 /* 1: I/O to a lost disk is queued instead of failed */
#endif
#ifndef MAJORITY
#define MAJORITY 2 /* the node that has quorum alone; 2: each has, as with corosync's two_node */
#endif

#define NO 2 /* leg */

/* A generation: 0 at first, then ballots, then the decision. */
#define BALLOT(round, leg, leader) ((round) * 4 + (leg) * 2 + (leader))
#define DECISION(leg)		   BALLOT(32, leg, 0)
#define KEPT(g)			   ((g) / 2 % 2)
#define IS_DECIDED(g)		   ((g) >= DECISION(0))
#define MAX(a, b)		   ((a) > (b) -> (a) : (b))

mtype = { ACTIVE, STOPPED, DEAD };

typedef Node {
	mtype state = ACTIVE;
	bool lost[2], hangs[2];
	byte follows, vote;
	byte heard; /* the highest generation that a member has announced */
	byte pledge = NO;
	byte request = NO; /* the leg that has failed here */
	bool sees = true;  /* the other node is in its view */
	bool stuck, mute, expelled
};

byte disk[2];
Node node[2];
bool cut, yielded;
byte lost_paths, errors, crashes, cuts, stalls, mutes;

#define other (1 - i)
#define ME    node[i]
#define PEER  node[other]

#define RUNS	       (ME.state == ACTIVE && !ME.stuck)
#define IS_MAJORITY    (MAJORITY == 2 || MAJORITY == i)
#define IS_QUORATE     (IS_MAJORITY || ME.sees)
#define SEES_PEER      (ME.sees && PEER.state == ACTIVE)
#define HEARS_PEER     (SEES_PEER && !cut)
#define SERVES(m)      (node[m].follows -> !node[m].lost[KEPT(node[m].follows)] : !node[m].lost[0] || !node[m].lost[1])
#define IS_BEHIND(m)   (node[m].heard > node[m].follows && (IS_DECIDED(node[m].heard) || !FORGETS || \
			node[m].sees && node[1 - (m)].state == ACTIVE && SERVES(1 - (m))))
#define CAN_LEAD(m)    (SERVES(m) && !IS_BEHIND(m))
#define PEER_CAN_LEAD  (SEES_PEER && CAN_LEAD(other))
#define LEADS	       (RUNS && IS_QUORATE && !IS_DECIDED(ME.follows) && CAN_LEAD(i) && (i == 0 || !PEER_CAN_LEAD))
#define IS_REQUESTED(l) (ME.request == (l) || HEARS_PEER && PEER.request == (l))
#define OWNS_BALLOT    (ME.follows && ME.follows % 2 == i && ME.follows >= ME.heard)
#define HAS_VOTED(m)   (node[m].state != ACTIVE || node[m].vote == ME.follows)
#define IS_DUEL(l)     (cut && PEER.state != DEAD && MAX(ME.follows, disk[l]) >= BALLOT(4, 0, 0)) /* fencing ends it */
#define MAY_KEEP(l)    (!ME.lost[l] && ME.pledge != 1 - (l) && !IS_DECIDED(disk[l]) && !IS_DUEL(l))

#define WRITES	  (ME.state == ACTIVE && !ME.hangs[0] && !ME.hangs[1] && \
		   (ME.follows -> IS_DECIDED(ME.follows) && SERVES(i) : !ME.lost[0] && !ME.lost[1] && ME.request == NO))
#define IS_BARRED(l) (ME.lost[l] || ME.pledge == 1 - (l) || MAX(ME.follows, ME.heard) == DECISION(1 - (l)))
#define MAY_WAIT  (IS_BARRED(0) && IS_BARRED(1) && !(HEARS_PEER && CAN_LEAD(other)) || PEER.stuck && !IS_MAJORITY)

inline propose(leg)
{
	ME.follows = BALLOT(MAX(MAX(ME.follows, ME.heard), disk[leg]) / 4 + 1, leg, i);
	printf("node %d proposes to keep leg %d\n", i, leg);
	assert(ME.follows < BALLOT(12, 0, 0)); /* ballots do not end */
	disk[leg] = ME.follows
}

inline lose(leg)
{
	printf("node %d: LOSES DISK %d\n", i, leg);
	ME.lost[leg] = true; ME.hangs[leg] = HANGS
}

inline end_as(next)
{
	ME.state = next; ME.follows = 0; ME.vote = 0; ME.heard = 0; ME.pledge = NO; ME.request = NO; ME.stuck = false
}

#define FOR_LEG(l) \
	:: d_step { RUNS && ME.lost[l] && !ME.hangs[l] && !ME.lost[1 - l] && ME.request != l -> ME.request = l } \
	:: d_step { RUNS && !ME.lost[l] && disk[l] > ME.follows && (ME.pledge != 1 - l || IS_DECIDED(disk[l])) -> \
		printf("node %d reads generation %d from disk %d\n", i, disk[l], l); ME.follows = disk[l] } \
	:: d_step { FAILS_HANGING && RUNS && IS_QUORATE && ME.hangs[l] && !ME.lost[1 - l] -> ME.hangs[l] = false } \
	:: d_step { LEADS && MAY_KEEP(l) && (ME.follows -> KEPT(ME.follows) == l && !OWNS_BALLOT : IS_REQUESTED(1 - l)) -> \
		propose(l) } \
	:: d_step { REPLACES && RUNS && IS_QUORATE && !SERVES(i) && !IS_BEHIND(i) && !PEER_CAN_LEAD && ME.follows && \
		    !IS_DECIDED(ME.follows) && ME.request == 1 - l && MAY_KEEP(l) -> propose(l) } \
	:: d_step { ME.state == ACTIVE && !ME.lost[l] && lost_paths < LOST_PATHS -> lost_paths++; lose(l) } \
	:: d_step { RUNS && !ME.follows && ME.request == NO && errors < ERRORS -> \
		printf("node %d: A WRITE TO DISK %d FAILS\n", i, l); errors++; ME.request = l }

proctype machine(byte i)
{
end:	do
	FOR_LEG(0)
	FOR_LEG(1)
	:: d_step { RUNS && HEARS_PEER && PEER.follows > MAX(ME.follows, ME.heard) -> ME.heard = PEER.follows }
	:: d_step { RUNS && ME.follows && !IS_DECIDED(ME.follows) && ME.vote != ME.follows && SERVES(i) && !ME.mute &&
		    !ME.hangs[0] && !ME.hangs[1] ->
		printf("node %d votes to keep leg %d\n", i, KEPT(ME.follows));
		ME.vote = ME.follows; ME.pledge = KEPT(ME.follows);
		yielded = yielded || SITE_CUT && i == MAJORITY && ME.pledge != i }
	:: d_step { LEADS && OWNS_BALLOT && HAS_VOTED(0) && HAS_VOTED(1) && disk[KEPT(ME.follows)] == ME.follows ->
		printf("node %d decides\n", i);
		assert(!IS_DECIDED(disk[1 - KEPT(ME.follows)])); /* split brain */
		ME.follows = DECISION(KEPT(ME.follows)); disk[KEPT(ME.follows)] = ME.follows }

	/* --- what ends a wait --- */
	:: d_step { GIVES_UP && RUNS && (IS_BEHIND(i) && (ME.lost[KEPT(ME.heard)] || ME.pledge == 1 - KEPT(ME.heard)) || !SERVES(i)) &&
		    (HEARS_PEER && CAN_LEAD(other) || !STOPS_FOR_MEMBER) ->
		printf("node %d stops\n", i);
		end_as(STOPPED); yielded = yielded || SITE_CUT && i == MAJORITY && !cuts }
	:: d_step { ANY_REASON && RUNS && ME.follows && !IS_DECIDED(ME.follows) && ME.vote != ME.follows && ME.mute &&
		    HEARS_PEER && CAN_LEAD(other) && (PEER.vote == ME.follows || !STOPS_FOR_VOTER) ->
		printf("node %d stops without a vote\n", i);
		assert(!PEER.mute || PEER.vote); /* nobody gains */
		end_as(STOPPED) }
	:: d_step { RUNS && ME.mute && (PEER.mute || PEER.state != ACTIVE || !CAN_LEAD(other)) -> ME.mute = false }
	:: d_step { EXPELS && PEER.stuck && RUNS && HEARS_PEER && CAN_LEAD(i) && (IS_MAJORITY || !KEEPS_QUORUM) &&
		    !IS_DECIDED(ME.follows) && (ME.follows -> ME.vote == ME.follows : ME.request != NO) ->
		printf("node %d expels node %d\n", i, other);
		PEER.expelled = true; cut = true;
		assert(IS_MAJORITY) /* the node that remains has no quorum, for any mirror */ }

	/* --- faults --- */
	:: d_step { RUNS && mutes < MUTE -> printf("node %d: CANNOT VOTE\n", i); mutes++; ME.mute = true }
	:: d_step { RUNS && stalls < STUCK -> printf("node %d: ITS DAEMON STANDS STILL\n", i); stalls++; ME.stuck = true }
	:: d_step { SITE_CUT && !ME.lost[other] -> lose(other) }
	:: d_step { i == 0 && cuts < CUTS + SITE_CUT -> printf("node 0: THE NETWORK IS CUT\n"); cuts++; cut = true }
	:: d_step { ME.sees && (cut || PEER.state == DEAD) -> ME.sees = false }
	:: d_step { cut && ME.state != DEAD && PEER.state != DEAD && !PEER.sees && !PEER.expelled && MAJORITY != i ->
		printf("node %d: IS FENCED\n", i); end_as(DEAD) }
	:: d_step { ME.state == ACTIVE && crashes < CRASHES -> printf("node %d: DIES\n", i); crashes++; end_as(DEAD) }

	:: atomic { timeout ->
		assert(!RUNS || WRITES || MAY_WAIT); /* writes wait for ever */
		assert(!SITE_CUT || i != MAJORITY || WRITES || ME.stuck || yielded) /* the site with quorum has stopped */ }
	od
}

init
{
	atomic { run machine(0); run machine(1) }
}
