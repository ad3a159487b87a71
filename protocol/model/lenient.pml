/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A lenient external table (rules F and G of protocol/EXTERNAL): one region on two legs, written by two nodes. Each write goes to a
 * block of its own, so a leg's content is a set of writes. A leg becomes unreachable for one node or both, and returns or dies.
 * In the end the owner suspends both tables, and continues from one leg: by a reload, by dropping the first leg, or by finishing
 * or aborting a pvmove.
 *
 * Safety: the leg from which the owner continues has every acknowledged write.
 * Progress (PROGRESS=1): after one outage that ends and fails only writes, no reply is withheld for ever.
 *
 * The kernel's worker takes writes and failures in any order. A kernel that has the region as NOSYNC writes only the first leg,
 * without a request. Storing the record of legs is one
 * step (leg_record.pml), and node 0 leads. Not modelled: a third leg, a second region, giving up a copy, the data of reads,
 * write caches, crashes, and erased errors (erased_error.pml).
 *
 * rule WITHHOLDS      SET_REGION_SYNC 0 is not answered while the first leg lacks the write
 * rule NOT_AT_SUSPEND ... even after PRESUSPEND, unless the owner has given the first leg up
 * rule ONLY_DEAD      ... and that leg is dead
 * rule FIRST_OUTDATED a reply without a restore first records the first leg as outdated
 * rule OUTDATES       any other reply first records the second leg as outdated
 * rule ALL_FAILED     ... also if no leg is 'A': the kernel fails only that write, and sends later ones to the first leg
 * rule ONE_COMPLETE   the reply waits if both legs would then be recorded as outdated
 * rule DRAINS         a restore waits for the writes in flight on its source
 * rule EXCLUDES       a restore waits for other members' marks
 * rule SHARES         ... except those of members that wait for the same restore
 * rule ONCE           further failures of a table in a restored region need no second restore
 * rule COPIES_BACK    before POSTSUSPEND is answered, the first leg is copied to a second leg that the owner may keep
 * rule ANY_ERROR      ... also if the error was on the first leg
 * rule LOST_TOO       ... and if the table has lost its file, and so does not know whether LVM has seen 100 %
 * rule COPIES_FIRST   a write waits for the resync of its region even during a suspend
 */
#ifndef PVMOVE
#define PVMOVE 0 /* a core log. LVM has seen 100 %, and suspends the volume above before this table */
#endif
#ifndef FAULTS
#define FAULTS 1
#endif
#ifndef FLUSHES
#define FLUSHES 0 /* the application also flushes */
#endif
#ifndef WRITES
#define WRITES 3 /* or 2 */
#endif
#ifndef PROGRESS
#define PROGRESS 0
#endif
#ifndef UNCOPIED
#define UNCOPIED 0 /* the region is not in sync at first */
#endif
#ifndef LOSES_FILES
#define LOSES_FILES 0 /* a table may lose its file. Its daemon then learns from the letters that it may have written one leg */
#endif
#ifndef REVIVES
#define REVIVES 0 /* a leg that was declared lost may return */
#endif

#define BIT(x) (1 << (x))
#define FIRST  1
#define SECOND 2
#define BOTH   3
#define LEADER 1 /* node 0, in a set of nodes */
#define SINGLE 4 /* in `missed`: a write to one leg, which bypasses the failure list */

mtype = { UNUSED, QUEUED, FLYING, FAILED, ENDED };	  /* a write */
mtype = { LIVE, SUSPENDING, LEAVING, SUSPENDED };	  /* a table; LEAVING awaits the reply to POSTSUSPEND */
mtype = { NONE, REGION, COUNT, FORWARD, BACK };		  /* the request that blocks a worker; a copy's direction */

mtype state[WRITES] = UNUSED;
byte owner[WRITES], pending[WRITES], missed[WRITES]; /* the node; the legs still to be written, and those that have failed */
byte issued, acked, data[2];

/* The kernels. */
mtype table[2] = LIVE, asks[2] = NONE;
byte asks_for[2], errors[2];
bool nosync[2], flush_failure[2];

/* The daemons. `answered`: a SET_REGION_SYNC 0 has had its reply. `alone`: the kernel may have written one leg alone. */
bool marked[2], answered[2], restored[2], alone[2];
bool lost[2], uncopied = UNCOPIED;
byte outdated, buffer;
mtype copy = NONE;

bool drops; /* the owner has preloaded a table without the first leg, or has run `fail-kept` */
byte faults = FAULTS, down[2], dead; /* `down`: for each leg, the nodes that cannot reach it */

#define ANY(test, n)	 (test(0, n) || test(1, n) || test(WRITES - 1, n))
#define is_open(w, n)	 (owner[w] == n && state[w] != UNUSED && state[w] != ENDED)
#define is_begun(w, n)	 (owner[w] == n && (state[w] == FLYING || state[w] == FAILED))
#define on_second(w, n)	 (owner[w] == n && pending[w] & SECOND)
#define may_outdate(leg) (!(outdated & ~(leg)) || !ONE_COMPLETE)
#define needs_restore(n) (asks[n] == REGION && errors[n] == FIRST && !restored[n])
#define is_drained(n)	 (!ANY(on_second, n) || !DRAINS)
#define lets_restore(m, n) (!marked[m] || !EXCLUDES || SHARES && needs_restore(m) && is_drained(m))
#define copies_back(n)	 (COPIES_BACK && alone[n] && !(outdated & FIRST) && (!lost[n] || LOST_TOO) && \
			  (PVMOVE && errors[n] & SECOND || ANY_ERROR && errors[n] == FIRST))

inline fail_legs(n, legs) { errors[n] = errors[n] | legs }

inline end_write(w, succeeds)
{
	acked = acked | (succeeds) << w;
	state[w] = ENDED;
	missed[w] = 0;
	nosync[owner[w]] = nosync[owner[w]] || flush_failure[owner[w]] && !ANY(is_begun, owner[w]);
	owner[w] = 0
}

/* The reply to the request that blocks the worker of node n. */
inline reply(n, legs)
{
	outdated = outdated | legs;
	alone[n] = true;
	if
	:: asks[n] == REGION -> answered[n] = true; nosync[n] = true; end_write(asks_for[n], errors[n] != BOTH)
	:: else
	fi;
	asks[n] = NONE;
	asks_for[n] = 0
}

#define dispatch(w) d_step { \
	state[w] == QUEUED && owner[w] == n && asks[n] == NONE && (marked[n] || copy == NONE) && \
	(!uncopied || table[n] == SUSPENDING && !COPIES_FIRST) -> \
	marked[n] = true; state[w] = FLYING; pending[w] = (nosync[n] -> FIRST : BOTH); \
	missed[w] = nosync[n] * SINGLE }
#define land(w, l) d_step { \
	owner[w] == n && pending[w] & BIT(l) -> pending[w] = pending[w] & ~BIT(l); \
	if :: down[l] & BIT(n) -> missed[w] = missed[w] | BIT(l) :: else -> data[l] = data[l] | BIT(w) fi; \
	if \
	:: !pending[w] && missed[w] && missed[w] < SINGLE -> \
		state[w] = FAILED; fail_legs(n, missed[w]); missed[w] = 0 \
	:: !pending[w] && (!missed[w] || missed[w] >= SINGLE) -> end_write(w, !(missed[w] & BOTH)) \
	:: else \
	fi }
#define report(w) d_step { state[w] == FAILED && owner[w] == n && asks[n] == NONE -> asks[n] = REGION; asks_for[n] = w }
#define fail_flush(l) d_step { \
	FLUSHES && table[n] == LIVE && asks[n] == NONE && down[l] & BIT(n) && !flush_failure[n] -> \
	fail_legs(n, BIT(l)); flush_failure[n] = true; \
	asks[n] = COUNT }
#define EACH_WRITE(w) :: dispatch(w) :: land(w, 0) :: land(w, 1) :: report(w)

proctype node(byte n)
{
end:	do
	/* --- the application and the kernel --- */
	:: d_step { issued < WRITES && table[n] == LIVE && !(PVMOVE && table[1 - n] != LIVE) ->
		owner[issued] = n; state[issued] = QUEUED; issued++ }
	EACH_WRITE(0)
	EACH_WRITE(1)
	EACH_WRITE(WRITES - 1)
	:: fail_flush(0)
	:: fail_flush(1)
	:: d_step { marked[n] && !nosync[n] && asks[n] == NONE && !ANY(is_begun, n) -> marked[n] = false }
	:: d_step { LOSES_FILES && table[n] == LIVE && !lost[n] -> lost[n] = true }

	/* --- the daemon's replies --- */
	:: d_step { /* the first leg has the write */
		asks[n] != NONE && copy == NONE && may_outdate(SECOND) && errors[n] != BOTH &&
		(errors[n] == SECOND || asks[n] == COUNT || restored[n] || !WITHHOLDS) ->
		restored[n] = restored[n] && ONCE; reply(n, OUTDATES * SECOND)
	}
	:: d_step { /* no leg is 'A' */
		asks[n] != NONE && copy == NONE && errors[n] == BOTH && (may_outdate(SECOND) || !ALL_FAILED) ->
		reply(n, ALL_FAILED * SECOND)
	}
	:: d_step { /* the first leg is given up */
		asks[n] != NONE && copy == NONE && errors[n] == FIRST && table[n] == SUSPENDING && may_outdate(FIRST) &&
		(drops && (dead & FIRST || !ONLY_DEAD) || !NOT_AT_SUSPEND) ->
		reply(n, FIRST_OUTDATED * FIRST)
	}
	:: d_step { /* a restore reads the second leg, unless that may lack acknowledged writes */
		needs_restore(n) && copy == NONE && is_drained(n) && lets_restore(1 - n, n) && !(down[1] & LEADER) &&
		!answered[0] && !answered[1] && !uncopied -> copy = FORWARD; buffer = data[1]
	}
	:: d_step { /* a copy back reads the first leg */
		table[n] == LEAVING && copies_back(n) && copy == NONE && !(down[0] & LEADER) &&
		(!marked[1 - n] || table[1 - n] == LEAVING || table[1 - n] == SUSPENDED) -> copy = BACK; buffer = data[0]
	}
	:: d_step { table[n] == LEAVING && (!copies_back(n) || !PVMOVE && dead) -> table[n] = SUSPENDED }

	/* --- the owner --- */
	:: d_step { !drops && errors[n] == FIRST -> drops = true }
	:: d_step { table[n] == LIVE && !(PVMOVE && (ANY(is_open, 0) || ANY(is_open, 1))) -> table[n] = SUSPENDING }
	:: d_step { table[n] == SUSPENDING && !ANY(is_open, n) && asks[n] == NONE -> table[n] = LEAVING }
	od
}

#define cut(l, nodes) d_step { faults > 0 && !down[l] -> faults--; down[l] = nodes }
#define EACH_FAULT(l) \
	:: cut(l, 1) :: cut(l, 2) :: cut(l, 3) \
	:: d_step { down[l] && (!(dead & BIT(l)) || REVIVES) -> down[l] = 0; dead = dead & ~BIT(l) } \
	:: d_step { down[l] == 3 && !PROGRESS && !dead -> dead = BIT(l) }
#define has_all(l) ((acked & ~data[l]) == 0)
#define suspended  (table[0] == SUSPENDED && table[1] == SUSPENDED)

init
{
	atomic { run node(0); run node(1) }
	do
	EACH_FAULT(0)
	EACH_FAULT(1)
	:: d_step {
		copy == FORWARD && !(down[0] & LEADER) -> data[0] = buffer; buffer = 0; copy = NONE;
		restored[0] = restored[0] || needs_restore(0); restored[1] = restored[1] || needs_restore(1)
	}
	:: d_step {
		copy == BACK && !(down[1] & LEADER) -> data[1] = buffer; buffer = 0; copy = NONE;
		alone[0] = alone[0] && table[0] != LEAVING; alone[1] = alone[1] && table[1] != LEAVING
	}
	:: d_step { uncopied && !marked[0] && !marked[1] && !((down[0] | down[1]) & LEADER) -> data[1] = data[0]; uncopied = false }
	:: d_step { copy != NONE && dead -> copy = NONE; buffer = 0 }
	:: timeout -> break
	:: suspended -> break
	od;
	atomic {
		assert(suspended || !PROGRESS);
		/* A reload, or the abort of a pvmove. Rule 20 refuses an outdated first leg beside a complete one. */
		assert(!suspended || has_all(0) || outdated == FIRST);
		/* The owner drops the first leg because the record, or the kernels' status, shows no fault on the second. */
		assert(!suspended || has_all(1) || outdated & SECOND);
		assert(!suspended || has_all(1) || (errors[0] | errors[1]) != FIRST || dead);
		/* A pvmove finishes. */
		assert(!suspended || has_all(1) || !PVMOVE)
	}
}
