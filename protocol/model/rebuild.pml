/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The resync bits of one region with three legs and two nodes, while legs fail, return, are replaced and are removed any number of
 * times. One node may crash, and return before or after its slot is recovered.
 *
 * Safety: each leg in sync has every acknowledged write. The legs in sync are equal unless a mark covers the region, or a resync
 * bit that will be copied to all of them.
 *
 * A leg's contents are the set of writes that have reached it. A write is acknowledged once all members have it. Leg changes are
 * atomic decisions after the votes of all live nodes (leg_sets.pml), and a copy excludes writes (copy.pml). Slots are durable at
 * once. On the disk, `dirt` and `retained` are one bit, and the resync scope covers `dirt` without `only`, or more. Left out: write
 * caches and broadcasts. A proposer may therefore miss the work of the other node.
 *
 * rule RETAINS_MARK    while a leg is out, a mark that is cleared leaves a bit for it
 * rule RETAINS_COPY    ... and so does a bit that has been copied
 * rule RETAINS_REBUILD ... or that is dropped because no leg is rebuilding
 * rule RESUMES         retained bits become work when a leg joins
 * rule TAKES_MARKS     ... and so do marks
 * rule TAKES_ALL       ... and for a new disk all regions
 * rule FORGETS_COPY    a copy that was not yet flushed does not count after a proposal
 * rule KEEPS_DIRT      work for a joining leg does not narrow a bit that the legs in sync need
 * rule LEAVES_REBUILD  ... and a voter leaves no such bit to the proposer of a new disk
 * rule RECOVERS_FULL   the marks of a recovered slot, and the bits in its scope, are copied to all members
 * rule AWAITS_RECOVERY no leg becomes in sync while a dead node's slot is not recovered
 */
#ifndef WRITES
#define WRITES 1
#endif
#ifndef CHANGING
#define CHANGING 3 /* the legs that may change their state, as a mask */
#endif
#ifndef REACH
#define REACH 0 /* 1: it is an error if a leg that has missed a write is in sync again */
#endif

#define BIT(l)	     (1 << (l))
#define HAS(mask, l) ((mask) >> (l) & 1)
#define SEVERAL(set) ((set) & ((set) - 1))
#define FIRST(set)   (HAS(set, 0) -> 0 : (HAS(set, 1) -> 1 : 2))
#define MEMBERS	     (sync | building)
#define EACH_LEG(step) :: step(0) :: step(1) :: step(2)

mtype = { NONE, FAIL, REMOVE, RETURN, NEW, PROMOTE };

byte sync = 7, building, out, source; /* a leg in none of the sets is not listed */
byte data[3] = 1, acknowledged = 1;   /* bit 0 is what the mirror held at first */
byte missed;			      /* legs that a write has not reached; only for REACH */

mtype change = NONE;
byte leg, proposer;

bool mark[2], dirt[2], only[2], retained[2], copied[2];
bool voted[2], dead[2], crashed, recovered;
byte writing[2], todo[2];
byte writes;

hidden byte i, targets;

#define n	     (_pid - 1)
#define other	     (1 - n)
#define RUNS	     (!dead[n] && !voted[n])
#define MAY_COPY     (RUNS && SEVERAL(MEMBERS))
#define HAS_BITS(m)  (mark[m] || dirt[m] || retained[m])
#define COVERS(m)    (mark[m] || dirt[m] && !only[m])
#define HAS_VOTED(m) (voted[m] || dead[m] && (recovered || change != PROMOTE || !AWAITS_RECOVERY))
#define IS_SOUND(l)  (!HAS(sync, l) || !(acknowledged & ~data[l]) && (data[l] == data[source] || COVERS(0) || COVERS(1)))

inline add_dirt()
{
	dirt[n] = true; only[n] = false; copied[n] = false
}

inline add_rebuild(m)
{
	only[m] = only[m] || !dirt[m] || !KEEPS_DIRT; dirt[m] = true; copied[m] = false
}

inline resume_retained(m)
{
	if
	:: retained[m] && RESUMES && !dead[m] -> add_rebuild(m); retained[m] = false
	:: else
	fi
}

inline clean(retains)
{
	retained[n] = retained[n] || retains && out; dirt[n] = false; only[n] = false; copied[n] = false
}

/* --- writes and copies --- */

inline write_leg(l)
{
	d_step { !dead[n] && HAS(todo[n], l) -> data[l] = data[l] | writing[n]; todo[n] = todo[n] & ~BIT(l) }
}

inline copy_to(l)
{
	data[l] = (HAS(targets, l) -> data[source] : data[l])
}

#define MAY_READ (MAY_COPY && dirt[n] && !writing[0] && !writing[1] && !(only[n] && !building))

/* The copy to the other leg may never follow. */
inline copy_part(l)
{
	d_step { MAY_READ && HAS((only[n] -> building : MEMBERS), l) -> data[l] = data[source] }
}

/* --- leg changes --- */

#define propose(possible, kind, l) d_step { \
	(possible) && HAS(CHANGING, l) && !dead[n] && change == NONE -> change = kind; leg = l; proposer = n }
#define fail(l)	   propose(HAS(MEMBERS, l) && sync != BIT(l), FAIL, l)
#define remove(l)  propose((MEMBERS | out) == 7 && sync != BIT(l), REMOVE, l)
#define re_add(l)  propose(HAS(out, l), RETURN, l)
#define add(l)	   propose(!HAS(MEMBERS, l), NEW, l)
#define promote(l) propose(HAS(building, l), PROMOTE, l)

#define JOINS	  (change == RETURN || change == NEW)
#define MAY_LEAVE (proposer != n && !dead[proposer])

/* rebuild_work_schedule() */
inline schedule()
{
	resume_retained(n);
	if
	:: change == NEW && MAY_LEAVE -> dirt[n] = dirt[n] && !only[n] && SEVERAL(sync) && LEAVES_REBUILD; only[n] = false
	:: else ->
		if
		:: !(change == NEW && TAKES_ALL || mark[n] && TAKES_MARKS)
		:: else ->
			if
			:: SEVERAL(sync) -> add_rebuild(n)
			:: else -> add_dirt()
			fi
		fi;
		if
		:: !SEVERAL(sync) && proposer == n && (dirt[other] || mark[other]) -> add_dirt()
		:: !SEVERAL(sync) && MAY_LEAVE && voted[proposer] && (dirt[proposer] || retained[proposer]) ->
			dirt[n] = false; only[n] = false
		:: true
		fi
	fi
}

inline vote()
{
	atomic {
		RUNS && change != NONE && (change == FAIL || change == REMOVE || !writing[n]) && !(change == PROMOTE && dirt[n]) &&
		!(change == NEW && MAY_LEAVE && !voted[proposer]) ->
		copied[n] = copied[n] && !FORGETS_COPY; voted[n] = true;
		if
		:: JOINS -> schedule()
		:: else
		fi
	}
}

inline end_ballot()
{
	change = NONE; leg = 0; proposer = 0; voted[0] = false; voted[1] = false
}

inline decide()
{
	d_step {
		change != NONE && proposer == n && voted[n] && HAS_VOTED(other) ->
		sync = (change == PROMOTE -> sync | BIT(leg) : sync & ~BIT(leg));
		building = (JOINS -> building | BIT(leg) : building & ~BIT(leg));
		out = (change == FAIL -> out | BIT(leg) : out & ~BIT(leg));
		source = (HAS(sync, source) -> source : FIRST(sync));
		data[leg] = (change == NEW || change == REMOVE -> 0 : data[leg]);
		missed = (change == NEW -> missed & ~BIT(leg) : missed);
		for (i : 0 .. 1) {
			todo[i] = todo[i] & MEMBERS;
			if
			:: JOINS -> resume_retained(i)
			:: else
			fi;
			retained[i] = retained[i] && (out || dead[i])
		}
		end_ballot()
	}
}

proctype node()
{
end:	do
	:: d_step { RUNS && !writing[n] && writes < WRITES ->
		writes++; writing[n] = BIT(writes); todo[n] = MEMBERS; mark[n] = true; missed = (REACH -> missed | out : 0) }
	EACH_LEG(write_leg)
	:: d_step { writing[n] && !todo[n] -> acknowledged = acknowledged | writing[n]; writing[n] = 0 }
	:: d_step { RUNS && mark[n] && !writing[n] ->
		if
		:: SEVERAL(MEMBERS) -> retained[n] = retained[n] || RETAINS_MARK && out
		:: else -> add_dirt()
		fi;
		mark[n] = false }
	EACH_LEG(copy_part)
	:: d_step { MAY_READ -> targets = (only[n] -> building : MEMBERS); copy_to(0); copy_to(1); copy_to(2); copied[n] = true }
	:: d_step { MAY_COPY && copied[n] -> clean(RETAINS_COPY) }
	:: d_step { MAY_COPY && only[n] && !building -> clean(RETAINS_REBUILD) }
	EACH_LEG(fail) EACH_LEG(remove) EACH_LEG(re_add) EACH_LEG(add) EACH_LEG(promote)
	:: vote() :: decide()
	:: d_step { change != NONE && !dead[n] -> end_ballot() }
	:: d_step { n == 1 && !crashed ->
		crashed = true; dead[n] = true; voted[n] = false; writing[n] = 0; todo[n] = 0; copied[n] = false }
	:: d_step { dead[n] && HAS_BITS(n) -> dirt[n] = true; only[n] = false } /* its scope is coarse, or torn */
	:: d_step { dead[n] ->
		only[n] = HAS_BITS(n) && !COVERS(n); dirt[n] = HAS_BITS(n); mark[n] = false; retained[n] = false; dead[n] = false; recovered = false }
	:: d_step { dead[other] && !recovered && !(change == PROMOTE && voted[n]) ->
		if
		:: COVERS(other) && RECOVERS_FULL -> add_dirt()
		:: HAS_BITS(other) && !(COVERS(other) && RECOVERS_FULL) -> add_rebuild(n)
		:: else
		fi;
		recovered = true; mark[other] = false; dirt[other] = false; only[other] = false; retained[other] = false }
	:: d_step { n == 0 && !(IS_SOUND(0) && IS_SOUND(1) && IS_SOUND(2) && !(sync & missed)) -> assert(false) }
	od
}

init
{
	atomic { run node(); run node() }
}
