/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A leg goes out: two nodes, two disks, each with a label and a header of each node.
 *
 * The leader writes a label with a note, "leg 1 shall be out". Each node in use suspends its device of that leg and writes
 * "replied" into its header. Then the leader writes the label "leg 1 is out", and all go on with the other leg. Meanwhile
 * nodes lose disks, die, boot, and are cut off from each other. Two things must always hold: no node reads a leg that lacks
 * an acknowledged write; and if all power went now, the newest label would call no such leg good. And in the end all writes
 * go on, but those of a node that reaches no good leg, or that waits for a stuck node which quorum needs.
 *
 * In a site cut, each node stands for a site and has the disk of its number. Each loses the other disk and the network is cut,
 * in any order and for good. The site with quorum must write in the end. There are two exceptions, in which the other site may
 * have written alone: it has gone by a label that gives up its own leg, or it has stopped while the network still worked.
 *
 * There is no time here, so a node may stop, or fail I/O that hangs, at any step. Only a stuck node is expelled: for one that is
 * merely slow, that is the same as a cut. The leader's count of the checks of the surviving leg is left out, and so is its
 * patience, after which it proposes without them.
 *
 * One wait is known (IS_SHADOWED): a node goes by a label that is not on the leg that stays, and loses that leg. The other node
 * cannot read that label, so neither stops for the other. The daemon writes that leg first, so there it takes two leaders at
 * once, and the older label must overwrite the newer one.
 *
 * A write is one step here: copy.pml has what happens within it. The daemon is more careful in two points that nothing here
 * needs: who writes a label reads those of both disks just before, and replies to no note until it is written.
 *
 * rule OWN_NUMBERS      no two notes have the same generation, so a reply says to which one it is
 * rule SUSPENDS_FIRST   a node replies after its device of that leg was suspended
 * rule ALL_REPLY        the leader waits for every node in use that is not dead
 * rule STAYS_SUSPENDED  a suspended leg stays so until a label without a note, also when the note moves to the other leg
 * rule HEADER_FIRST     who activates reads the labels after its header is on all legs in use
 * rule READS_BOTH       ... and from all of them
 * rule SPREADS          who knows a newer label than a disk in use has writes it there
 * rule GIVES_UP         a node that cannot reach the leg that stays ends its life there, and the others go on
 * rule STOPS_FOR_MEMBER ... but only for a member that can go on, in a view that is current
 * rule FORGETS          a node that waits for a label which it cannot read goes on when those who used it are dead
 * rule EXPELS           a node that has done its part has a member fenced that holds up a leg change
 * rule KEEPS_QUORUM     ... but only if quorum holds without that member
 * rule FAILS_HANGING    I/O that hangs is failed if the other leg can take over
 * rule PROVES_SURVIVOR  a note is written only after a member has found, since the wish, that the other leg works
 */
#ifndef LOST_PATHS
#define LOST_PATHS 1 /* a node loses a disk for good */
#endif
#ifndef ERRORS
#define ERRORS 0 /* a single write fails */
#endif
#ifndef CRASHES
#define CRASHES 0 /* of nodes */
#endif
#ifndef CUTS
#define CUTS 0 /* of the network; one half then fences the other */
#endif
#ifndef SITE_CUT
#define SITE_CUT 0 /* 1: the sites lose each other; needs a MAJORITY */
#endif
#ifndef STUCK
#define STUCK 0 /* a daemon stands still for good, but remains a member; its kernel goes on */
#endif
#ifndef HANGS
#define HANGS 0 /* 1: I/O to a lost disk is queued instead of failed */
#endif
#ifndef CHECKS
#define CHECKS 0 /* 1: a lost disk may go unnoticed until it is checked; 0: the leader knows which disks it reaches */
#endif
#ifndef EARLY_STOPS
#define EARLY_STOPS 0 /* 1: a node that waits also stops for nobody, as on `deactivate`; that must be safe, too */
#endif
#ifndef MAJORITY
#define MAJORITY 2 /* the node that has quorum alone; 2: each has, as with corosync's two_node */
#endif

#define NO 2	    /* leg */
#define NOT_USED 255 /* a header: this node does not use the mirror. Else the label to which it has replied, or 0 */

/* A label is a number: the round, who wrote it, the leg of the note, the leg that is out. The higher one is newer. */
#define LABEL(round, writer, note, out) ((round) * 18 + (writer) * 9 + (note) * 3 + (out))
#define ROUND(label) ((label) / 18)
#define NOTE(label)  (((label) % 9) / 3)
#define OUT(label)   ((label) % 3)
#define FIRST	     LABEL(1, 0, NO, NO)
#define LEG_THAT_STAYS(label) (1 - ((NOTE(label) == NO) -> OUT(label) : NOTE(label)))

#define SAME(a, b)  ((a) == (b) || (!OWN_NUMBERS && ROUND(a) == ROUND(b)))
#define NEWER(a, b) ((a) > (b) && !(!OWN_NUMBERS && ROUND(a) == ROUND(b)))

mtype = { OFF, IDLE, ENTERING, ACTIVE, GAVE_UP };

typedef Disk {
	byte block[2]; /* labels, by turns */
	byte label;    /* the newer one */
	byte header[2];
};

typedef Node {
	mtype life;
	bool reaches[2];
	byte label;	   /* the one that this node goes by */
	byte replied;
	bool unwritten[2]; /* the own header is not on that disk yet */
	byte devices;	   /* the label by which the devices stand; 0: there are none */
	bool suspended[2];
	byte next;	   /* a label that is being written; 0: none */
	bool writing[2];
	bool written;	   /* ... it is on the leg that stays */
	byte wish;	   /* the leg that has failed here */
	bool sees;	   /* the other node is an active member */
	bool agreed;	   /* the leader has seen that all have replied */
	bool looked[2];	   /* whose label was read */
	byte heard;	   /* a newer label that a member has told of, and that this node cannot read; 0: none */
	byte forgotten;	   /* the round of such a label: the next one is higher */
	bool proved[2];	   /* that leg has worked here since the other one was wished out */
	bool hangs[2];
	bool stuck;
	bool expelled;
};

Disk disk[2];
Node node[2];
byte newest = FIRST;
bool lacks[2]; /* a write was acknowledged without this leg */
bool cut;
byte lost_paths, errors, crashes, cuts, stalls;

/* Only the assertions read these. */
bool wished;	    /* some leg has been wished out */
bool lost_first[2]; /* all nodes had lost this disk before that */
bool yielded;	    /* one of the exceptions of a site cut applies */

#define other	     (1 - i)
#define MINE	     node[i].label
#define IS_IN_USE(n) (disk[0].header[n] != NOT_USED || disk[1].header[n] != NOT_USED)
#define IS_FREE	     (node[i].next == 0)
#define RUNS	     (node[i].life == ACTIVE && !node[i].stuck)
#define IS_MAJORITY  (MAJORITY == 2 || MAJORITY == i)
#define IS_QUORATE   (IS_MAJORITY || (node[other].life != OFF && (!cut || node[i].sees)))
#define IS_ELIGIBLE  (RUNS && IS_QUORATE && !node[i].heard && (node[i].reaches[0] || node[i].reaches[1]))
#define IS_FIRST     (i == 0 || !node[i].sees || node[other].life != ACTIVE || !node[other].reaches[0] || !node[other].reaches[1])
#define LEADS	     (IS_ELIGIBLE && IS_FREE && IS_FIRST)
#define FAILS(leg)   (!node[i].reaches[leg] && !node[i].hangs[leg])
#define IS_WRITTEN(leg) (!node[i].unwritten[leg] || OUT(MINE) == leg)
#define IS_DURABLE ((IS_WRITTEN(0) && IS_WRITTEN(1)) || (!HEADER_FIRST && (!node[i].unwritten[0] || !node[i].unwritten[1])))
#define HAS_LOOKED ((node[i].looked[0] && node[i].looked[1]) || (!READS_BOTH && (node[i].looked[0] || node[i].looked[1])))
#define IS_WHOLE       (NOTE(MINE) == NO && OUT(MINE) == NO)
#define IS_WISHED(leg) (IS_WHOLE && (node[i].wish == leg || (node[i].sees && node[other].wish == leg)))
#define IS_PROVED(leg) (node[i].proved[leg] || (node[i].sees && node[other].proved[leg] && node[other].label == MINE))
#define MAY_NOTE(leg)  (IS_WISHED(leg) && node[i].wish != 1 - leg && \
			(CHECKS -> (IS_PROVED(1 - leg) || !PROVES_SURVIVOR) : node[i].reaches[1 - leg]))
#define GIVES_UP_LEG(label, leg) (NOTE(label) == leg || OUT(label) == leg)
#define READS(n, leg) (node[n].devices && node[n].reaches[leg] && !node[n].suspended[leg] && OUT(node[n].devices) != leg)

#define WRITES (node[i].life == ACTIVE && node[i].devices && NOTE(node[i].devices) == NO && \
		(node[i].reaches[0] || OUT(node[i].devices) == 0) && (node[i].reaches[1] || OUT(node[i].devices) == 1))

/* A node that cannot take part in a leg change, and would hold up others. */
#define LACKS(n, leg) (!node[n].reaches[leg] && (!node[n].reaches[1 - leg] || GIVES_UP_LEG(node[n].label, 1 - leg) || \
						 (node[n].life == ENTERING && OUT(node[n].label) != leg)))
#define IS_LOST(n)    (LACKS(n, 0) || LACKS(n, 1) || node[n].heard)

/* A report of this node has come back from the group, so there was no cut. */
#define OTHER_CAN_GO_ON (!cut && ((node[i].sees && node[other].life == ACTIVE) || node[other].life == ENTERING) && \
			 !IS_LOST(other) && node[other].label >= MINE && node[other].label >= node[i].heard)

#define IS_SHADOWED (node[other].life == ACTIVE && IS_LOST(other) && node[other].label > MINE && \
		     disk[LEG_THAT_STAYS(node[other].label)].label < node[other].label)
#define MAY_WAIT    (((LACKS(i, 0) || LACKS(i, 1) || (node[i].heard && node[other].life == ACTIVE)) && !OTHER_CAN_GO_ON) || \
		     IS_SHADOWED || (node[other].stuck && !IS_MAJORITY))

/* This node has done its part, and waits for the other one's reply or for its work as the leader. */
#define HAS_REPLIED(n) SAME(disk[1 - NOTE(MINE)].header[n], MINE)
#define IS_HELD_UP ((NOTE(MINE) == NO) -> (node[i].wish != NO && !IS_FIRST) : \
		    (HAS_REPLIED(i) && (!IS_FIRST || (disk[1 - NOTE(MINE)].header[other] != NOT_USED && !HAS_REPLIED(other)))))

inline must_hold()
{
	assert(!(lacks[0] && OUT(newest) != 0)); /* power lost now: the labels call leg 0 good */
	assert(!(lacks[1] && OUT(newest) != 1));
	assert(!(lacks[0] && (READS(0, 0) || READS(1, 0)))); /* a node reads old data from leg 0 */
	assert(!(lacks[1] && (READS(0, 1) || READS(1, 1))))
}

inline go_by(read)
{
	node[i].label = read; node[i].agreed = false; node[i].proved[0] = false; node[i].proved[1] = false;
	node[i].heard = (node[i].heard > MINE -> node[i].heard : 0);
	node[i].forgotten = (node[i].forgotten > ROUND(MINE) -> node[i].forgotten : 0);
	yielded = yielded || (SITE_CUT && i == MAJORITY && GIVES_UP_LEG(MINE, i));
	if
	:: NOTE(read) != NO || OUT(read) != NO -> node[i].wish = NO
	:: else
	fi
}

inline look(leg)
{
	node[i].looked[leg] = true;
	if
	:: node[i].reaches[leg] && NEWER(disk[leg].label, MINE) -> go_by(disk[leg].label)
	:: else
	fi
}

inline write_label(note, out)
{
	assert(ROUND(MINE) < 12 && node[i].forgotten < 12);
	node[i].next = LABEL((node[i].forgotten -> node[i].forgotten : ROUND(MINE)) + 1, i, note, out);
	printf("node %d: writes the label of round %d: note for leg %d, out is leg %d (2: none)\n", i,
	       ROUND(node[i].next), note, out);
	assert(!lost_first[LEG_THAT_STAYS(node[i].next)]); /* the only leg that may still work is given up */
	node[i].writing[0] = true; node[i].writing[1] = true
}

inline label_lands(leg)
{
	node[i].writing[leg] = false;
	if
	:: node[i].reaches[leg] ->
		printf("node %d: that label is on disk %d\n", i, leg);
		disk[leg].block[ROUND(node[i].next) % 2] = node[i].next;
		disk[leg].label = (disk[leg].block[0] > disk[leg].block[1] -> disk[leg].block[0] : disk[leg].block[1]);
		newest = (disk[0].label > disk[1].label -> disk[0].label : disk[1].label);
		if
		:: LEG_THAT_STAYS(node[i].next) == leg -> node[i].written = true
		:: else
		fi
	:: else -> printf("node %d: disk %d is out of its reach\n", i, leg)
	fi;
	must_hold()
}

inline life_ends()
{
	node[i].label = 0; node[i].replied = 0; node[i].unwritten[0] = false; node[i].unwritten[1] = false;
	node[i].devices = 0; node[i].suspended[0] = false; node[i].suspended[1] = false;
	node[i].next = 0; node[i].writing[0] = false; node[i].writing[1] = false; node[i].written = false;
	node[i].wish = NO; node[i].sees = false; node[i].agreed = false; node[i].looked[0] = false; node[i].looked[1] = false;
	node[i].heard = 0; node[i].forgotten = 0; node[i].proved[0] = false; node[i].proved[1] = false
}

inline machine_dies()
{
	life_ends(); node[i].life = OFF; node[i].stuck = false; node[i].expelled = false; cut = false
}

inline wish_out(leg)
{
	node[i].wish = leg; wished = CHECKS
}

inline lose(leg)
{
	printf("node %d: LOSES DISK %d\n", i, leg);
	node[i].reaches[leg] = false; node[i].hangs[leg] = HANGS;
	lost_first[leg] = CHECKS && !wished && !node[other].reaches[leg]
}

inline hang_ends(leg)
{
	printf("node %d: fails the I/O that is queued for disk %d\n", i, leg);
	node[i].hangs[leg] = false
}

proctype machine(byte i)
{
end:
	do
	/* --- devices and writes --- */
	:: d_step { RUNS && node[i].devices != MINE && (node[i].devices || NOTE(MINE) == NO) &&
		    !node[i].hangs[0] && !node[i].hangs[1] ->
		printf("node %d: its devices stand as its label asks\n", i);
		node[i].devices = MINE;
		if
		:: NOTE(MINE) == NO || !STAYS_SUSPENDED -> node[i].suspended[0] = false; node[i].suspended[1] = false
		:: else
		fi;
		if
		:: NOTE(MINE) != NO -> node[i].suspended[NOTE(MINE)] = true
		:: else
		fi;
		must_hold() }
	:: d_step { node[i].devices && NOTE(node[i].devices) == NO && OUT(node[i].devices) != NO &&
		    node[i].reaches[1 - OUT(node[i].devices)] && !lacks[OUT(node[i].devices)] ->
		printf("node %d: a write is acknowledged without leg %d\n", i, OUT(node[i].devices));
		lacks[OUT(node[i].devices)] = true; must_hold() }

	/* --- what every node does --- */
	:: d_step { node[i].unwritten[0] && node[i].reaches[0] ->
		node[i].unwritten[0] = false; disk[0].header[i] = node[i].replied; printf("node %d: its header is on disk 0\n", i) }
	:: d_step { node[i].unwritten[1] && node[i].reaches[1] ->
		node[i].unwritten[1] = false; disk[1].header[i] = node[i].replied; printf("node %d: its header is on disk 1\n", i) }
	:: d_step { RUNS && IS_FREE && node[i].reaches[0] && NEWER(disk[0].label, MINE) ->
		printf("node %d: reads a newer label on disk 0\n", i); go_by(disk[0].label) }
	:: d_step { RUNS && IS_FREE && node[i].reaches[1] && NEWER(disk[1].label, MINE) ->
		printf("node %d: reads a newer label on disk 1\n", i); go_by(disk[1].label) }
	:: d_step { RUNS && NOTE(MINE) != NO && !SAME(node[i].replied, MINE) &&
		    (!node[i].devices || node[i].devices == MINE || !SUSPENDS_FIRST) ->
		printf("node %d: replies to the note for leg %d\n", i, NOTE(MINE));
		node[i].replied = MINE; node[i].unwritten[0] = true; node[i].unwritten[1] = true }
	:: d_step { SPREADS && RUNS && IS_FREE && node[i].reaches[0] && OUT(MINE) != 0 && NEWER(MINE, disk[0].label) ->
		node[i].next = MINE; node[i].writing[0] = true; node[i].written = true }
	:: d_step { SPREADS && RUNS && IS_FREE && node[i].reaches[1] && OUT(MINE) != 1 && NEWER(MINE, disk[1].label) ->
		node[i].next = MINE; node[i].writing[1] = true; node[i].written = true }
	:: d_step { CHECKS && RUNS && IS_WISHED(1) && node[i].reaches[0] && !node[i].proved[0] ->
		printf("node %d: finds that disk 0 works\n", i); node[i].proved[0] = true }
	:: d_step { CHECKS && RUNS && IS_WISHED(0) && node[i].reaches[1] && !node[i].proved[1] ->
		printf("node %d: finds that disk 1 works\n", i); node[i].proved[1] = true }

	/* --- what ends a wait --- */
	:: d_step { RUNS && node[i].sees && !cut && node[other].life == ACTIVE && node[other].label > MINE &&
		    node[other].label > node[i].heard && !node[i].reaches[LEG_THAT_STAYS(node[other].label)] ->
		printf("node %d: hears of a newer label that it cannot read\n", i); node[i].heard = node[other].label }
	:: d_step { FORGETS && RUNS && IS_FREE && IS_QUORATE && node[i].heard &&
		    (node[other].life == OFF || node[other].life == IDLE) ->
		printf("node %d: forgets that label\n", i);
		node[i].forgotten = (ROUND(node[i].heard) > ROUND(MINE) -> ROUND(node[i].heard) : 0); node[i].heard = 0 }
	:: d_step { EXPELS && node[other].stuck && IS_ELIGIBLE && !IS_LOST(i) && node[i].sees && !cut &&
		    IS_HELD_UP && (IS_MAJORITY || !KEEPS_QUORUM) ->
		printf("node %d: expels node %d\n", i, other); node[other].expelled = true; cut = true;
		assert(IS_MAJORITY) /* the node that remains has no quorum, for any mirror */ }
	:: d_step { FAILS_HANGING && RUNS && node[i].hangs[0] &&
		    (OUT(MINE) == 0 || (IS_QUORATE && node[i].reaches[1] && OUT(MINE) != 1)) -> hang_ends(0) }
	:: d_step { FAILS_HANGING && RUNS && node[i].hangs[1] &&
		    (OUT(MINE) == 1 || (IS_QUORATE && node[i].reaches[0] && OUT(MINE) != 0)) -> hang_ends(1) }

	/* --- what the leader does --- */
	:: d_step { LEADS && MAY_NOTE(0) -> write_label(0, NO) }
	:: d_step { LEADS && MAY_NOTE(1) -> write_label(1, NO) }
	:: d_step { LEADS && NOTE(MINE) != NO && !node[i].agreed && node[i].reaches[1 - NOTE(MINE)] &&
		    SAME(disk[1 - NOTE(MINE)].header[i], MINE) &&
		    (disk[1 - NOTE(MINE)].header[other] == NOT_USED || SAME(disk[1 - NOTE(MINE)].header[other], MINE) || !ALL_REPLY) ->
		printf("node %d: all have replied\n", i);
		node[i].agreed = true }
	:: d_step { LEADS && node[i].agreed &&
		    node[i].reaches[1 - NOTE(MINE)] ->
		write_label(NO, NOTE(MINE)) }
	:: d_step { node[i].writing[0] && !node[i].hangs[0] -> label_lands(0) }
	:: d_step { node[i].writing[1] && !node[i].hangs[1] -> label_lands(1) }
	:: d_step { node[i].next && !node[i].stuck && !node[i].writing[0] && !node[i].writing[1] ->
		if
		:: node[i].written -> go_by(node[i].next)
		:: else
		fi;
		node[i].written = false; node[i].next = 0 }

	/* --- activation: header, then labels. Where somebody uses the mirror, it is his label that counts --- */
	:: d_step { node[i].life == OFF && !IS_IN_USE(i) && !(SITE_CUT && cuts) -> node[i].life = IDLE; printf("node %d: boots\n", i) }
	:: d_step { node[i].life == IDLE && node[i].reaches[0] && node[i].reaches[1] && !IS_IN_USE(i) ->
		printf("node %d: activates the mirror\n", i);
		node[i].life = ENTERING; node[i].replied = 0; node[i].unwritten[0] = true; node[i].unwritten[1] = true;
		node[i].label = newest }
	:: d_step { node[i].life == ENTERING && IS_DURABLE && !node[i].looked[0] && (node[i].reaches[0] || OUT(MINE) == 0) -> look(0) }
	:: d_step { node[i].life == ENTERING && IS_DURABLE && !node[i].looked[1] && (node[i].reaches[1] || OUT(MINE) == 1) -> look(1) }
	:: d_step { node[i].life == ENTERING && HAS_LOOKED && !cut && node[other].life == ACTIVE &&
		    ((node[i].reaches[0] && disk[0].label == node[other].label) || (node[i].reaches[1] && disk[1].label == node[other].label)) ->
		printf("node %d: is active, by the label of node %d\n", i, other);
		node[i].life = ACTIVE; go_by(node[other].label); node[i].sees = true; node[other].sees = true }
	:: d_step { node[i].life == ENTERING && HAS_LOOKED && (cut || node[other].life != ACTIVE) &&
		    (!IS_IN_USE(other) || (disk[0].label == disk[1].label && disk[0].label == MINE) || !READS_BOTH) ->
		node[i].looked[0] = false; node[i].looked[1] = false;
		if
		:: READS_BOTH && (NEWER(disk[0].label, MINE) || NEWER(disk[1].label, MINE)) -> skip /* once more */
		:: else -> node[i].life = ACTIVE; printf("node %d: is active\n", i)
		fi }

	/* --- a life that is over is adopted --- */
	:: d_step { GIVES_UP && IS_FREE && IS_LOST(i) &&
		    (node[i].life == ENTERING || (RUNS && (OTHER_CAN_GO_ON || !STOPS_FOR_MEMBER || EARLY_STOPS))) ->
		printf("node %d: reaches no leg that stays: ends this life\n", i); life_ends(); node[i].life = GAVE_UP;
		yielded = yielded || (SITE_CUT && i == MAJORITY && !cuts) }
	:: d_step { (node[i].life == OFF || node[i].life == IDLE || node[i].life == GAVE_UP) && IS_IN_USE(i) ->
		printf("node %d: its life is over, and adopted\n", i);
		disk[0].header[i] = NOT_USED; disk[1].header[i] = NOT_USED }

	/* --- faults --- */
	:: d_step { node[i].life != OFF && node[i].reaches[0] && lost_paths < LOST_PATHS -> lost_paths++; lose(0) }
	:: d_step { node[i].life != OFF && node[i].reaches[1] && lost_paths < LOST_PATHS -> lost_paths++; lose(1) }
	:: d_step { RUNS && IS_WHOLE && FAILS(0) && node[i].reaches[1] && node[i].wish != 0 -> wish_out(0) }
	:: d_step { RUNS && IS_WHOLE && FAILS(1) && node[i].reaches[0] && node[i].wish != 1 -> wish_out(1) }
	:: d_step { RUNS && IS_WHOLE && node[i].wish == NO && errors < ERRORS && (CHECKS || node[i].reaches[1]) ->
		errors++; wish_out(0); printf("node %d: A WRITE TO DISK 0 FAILS\n", i) }
	:: d_step { RUNS && IS_WHOLE && node[i].wish == NO && errors < ERRORS && (CHECKS || node[i].reaches[0]) ->
		errors++; wish_out(1); printf("node %d: A WRITE TO DISK 1 FAILS\n", i) }
	:: d_step { RUNS && stalls < STUCK -> stalls++; node[i].stuck = true; printf("node %d: ITS DAEMON STANDS STILL\n", i) }
	:: d_step { SITE_CUT && node[i].reaches[other] -> lose(other) }
	:: d_step { i == 0 && !cut && (SITE_CUT -> !cuts : cuts < CUTS && node[0].life == ACTIVE && node[1].life == ACTIVE) ->
		cut = true; cuts++; printf("node 0: THE NETWORK IS CUT\n") }
	:: d_step { node[i].sees && (cut || node[other].life != ACTIVE) -> node[i].sees = false }
	:: d_step { cut && node[i].life != OFF && !node[other].sees && !node[other].expelled &&
		    (node[i].expelled || MAJORITY == other || (MAJORITY == 2 && node[other].life == ACTIVE)) ->
		printf("node %d: IS FENCED\n", i); machine_dies() }
	:: d_step { (node[i].life == ACTIVE || node[i].life == ENTERING || node[i].life == GAVE_UP) && crashes < CRASHES ->
		printf("node %d: DIES\n", i); crashes++; machine_dies() }

	:: timeout ->
		assert(!RUNS || WRITES || MAY_WAIT); /* writes wait for ever */
		assert(!SITE_CUT || i != MAJORITY || WRITES || node[i].stuck || yielded); /* the site with quorum has stopped */
		break
	od
}

init
{
	d_step {
		byte k = 0;
		do
		:: k < 2 ->
			disk[k].block[1] = FIRST; disk[k].label = FIRST; node[k].life = ACTIVE;
			node[k].reaches[0] = true; node[k].reaches[1] = true; node[k].label = FIRST; node[k].devices = FIRST;
			node[k].wish = NO; node[k].sees = true; k++
		:: else -> break
		od;
		k = 0
	}
	atomic { run machine(0); run machine(1) }
}
