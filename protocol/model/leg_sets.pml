/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Leg changes by epochs and ballots on the disks, for a set of legs.
 *
 * Safety: whichever disks an activation sees, if it may proceed then each leg that it calls in sync has every acknowledged
 * write. So has each leg that a kernel reads. An epoch has one configuration, and only --degraded can cause a split brain.
 *
 * Progress: faults end at any step, with at most one leg lost for good, and one node leads from then on. Within four ballots
 * all nodes that use the mirror write again. The exceptions need the lost leg: a proposal has kept it alone, it is the only one
 * in sync, or the leader's daemon has restarted and its kernel does not run the others. isolation.pml has faults that differ
 * from node to node.
 *
 * There is no clock, group or election. Any node may begin a ballot, give it up, or stall at any step. That covers lost paths,
 * partitions and every hand-over. It also covers a node that follows a proposal without voting and then leads the opposite one.
 * A stop is a crash, a reported stop or a deactivation; the others learn of it at once, and never wrongly. A write may land
 * after its node has stopped, restarted or given up, but not after that node's next write to the same disk or its next
 * activation.
 *
 * --degraded begins while no node is active, and discards what its legs lack. The group keeps nodes off the branch that it
 * abandons (degraded.pml), which is judged only with FORK.
 *
 * Removing a leg is failing it, and a later leg with the same index is an addition.
 *
 * Left out: bitmaps (a leg is promoted only if it is complete), write caches, replaced disks and torn reads. Writing one's own
 * block and reading that disk is one step, and so is an application's write. --degraded keeps no rebuilding leg.
 *
 * rule ALL_KEPT       a ballot is stored on every leg that it keeps
 * rule ADOPTS         it adopts the value of the highest accept record
 * rule RECHECKS       it reads again after its accept record
 * rule ALL_VOTE       every node whose slot is in use votes for a leg change
 * rule NEW_SLOT       a voter writes its slot to a leg that is promoted
 * rule SUSPENDS       a voter suspends the legs that are not kept
 * rule PLEDGES        the proposals for which a node votes in one epoch share a kept leg
 * rule STOP_ENDS_LEAD a node that has stopped does not lead
 * rule DECIDED_ONLY   nobody acts on an accept record
 * rule SPREADS        a node resumes only when every leg in sync has the epoch
 * rule SLOT_FIRST     an activation writes its slot before it reads the superblocks
 * rule ALL_MEMBERS    ... and needs the rebuilding legs too
 * rule ENTRY_PLEDGES  ... and is bound by open ballots as if it had voted
 * rule ENTRY_PAUSES   ... and waits for an accept record that changes a leg, as it does for a proposal
 * rule ENTRY_SPREADS  ... and copies its epoch to members that lack it; only progress needs this
 * rule READS_ALL      a leader without a slot on some member reads all members between the votes and its accept record
 * rule LEADS_RUNNING  until a restarted daemon has read all members, it counts votes only for legs that its kernel still runs
 * rule STAYS_IN_DOUBT ... and a new epoch does not end that
 * rule LEADS_PLEDGED  ... and afterwards its own vote counts only within the pledge that it has found
 * rule STAYS_PAUSED   with three legs, a restarted daemon whose kernel is paused waits for any open ballot
 * rule SKIPS          --degraded skips epochs
 * rule OWN_VALUE      ... and adopts no accept record
 * rule OVERTAKES      ... and takes the epoch after that of an accepted --degraded with other legs
 * rule SEES_RIVAL     ... and is a split brain if a leg that it keeps has taken another decision, which does not outrank it
 * rule ONLY_ENTRANTS  ... and gets no vote from an active node
 * rule HOLDS_ENTRY    ... and keeps other nodes from activating while its slot is in use
 * rule AWAITS_WRITE   ... and does not stop while its decision is being written
 */
#ifndef NODES
#define NODES 2
#endif
#ifndef LEGS
#define LEGS 2
#endif
#define ALL ((1 << LEGS) - 1)
#ifndef SYNC0
#define SYNC0 ALL /* legs that are in sync at first, as a mask */
#endif
#ifndef BUILD0
#define BUILD0 0 /* legs that are rebuilding at first */
#endif
#ifndef RUNNING
#define RUNNING NODES /* nodes that are active at first */
#endif
#ifndef BALLOTS
#define BALLOTS 2
#endif
#ifndef STOPS
#define STOPS 0 /* crashes, reported stops and deactivations */
#endif
#ifndef RESTARTS
#define RESTARTS 0 /* of a daemon, which continues its incarnation */
#endif
#ifndef LATE
#define LATE 0 /* writes that land after their node has stopped, restarted or given up */
#endif
#ifndef COPIES
#define COPIES 0 /* 1: a proposal may also be written to members that it does not keep */
#endif
#ifndef FORCES
#define FORCES 0 /* activate --degraded; at most 3 */
#endif
#ifndef SEVERAL
#define SEVERAL 0 /* 1: --degraded may keep several legs; needs LEGS=3 */
#endif
#ifndef FORK
#define FORK 0 /* 1: also judge the branch that --degraded abandons */
#endif
#ifndef AHEAD
#define AHEAD 0 /* legs that already have a second epoch with the same configuration; needs RUNNING=0 */
#endif
#ifndef PROGRESS
#define PROGRESS 0 /* 1: faults end at some step */
#endif
#ifndef EXCUSES
#define EXCUSES 1 /* 0: allow no exception to progress */
#endif
#ifndef REACH
#define REACH 0 /* one of the cases below: a write in it is reported as an error, to show that a search gets there */
#endif
#define ON_LEG_1      (S == 2)
#define AFTER_RESTART (S == 2 && !restarts)
#define SECOND_FORCE  (branch == 2)

/* A record is one integer, so that comparing records compares generations: (epoch, round, kept legs, node). */
#define EPOCH(r)      ((r) >> 25)
#define ROUND(r)      ((r) >> 21 & 15)
#define KEPT(r)	      ((r) >> 18 & 7) /* not 0: a ballot */
#define FORCE(r)      ((r) >> 14 & 3) /* not 0: the value is that of the --degraded with this number */
#define NEXT_SYNC(r)  ((r) >> 11 & 7)
#define NEXT_BUILD(r) (FORCE(r) -> 0 : (r) >> 8 & 7)
#define EXTRA(r)      ((r) >> 8 & 7) /* with FORCE: further epochs that it skips */
#define SYNC(r)	      ((r) >> 5 & 7)
#define BUILD(r)      ((r) >> 2 & 7)
#define BRANCH(r)     ((r) & 3) /* the last --degraded that it descends from; only the checks read this */
#define MEMBERS(r)    (SYNC(r) | BUILD(r))

#define CONFIG(e, s, b)	((e) << 25 | (s) << 5 | (b) << 2)
#define CHANGE(k, s, b) ((k) << 18 | (s) << 11 | (b) << 8)
#define VALUE_BITS	(255 << 8)
#define SETTLED(r)	((r) & (63 << 25 | 255))
#define DECIDED(r)	(CONFIG(EPOCH(r) + (SKIPS && FORCE(r) -> 16 + EXTRA(r) : 1), NEXT_SYNC(r), NEXT_BUILD(r)) | \
			 (FORCE(r) -> FORCE(r) : BRANCH(r)))
#define CHANGES_LEG(r)	(KEPT(r) && (NEXT_SYNC(r) != SYNC(r) || NEXT_BUILD(r) != BUILD(r)))

#define BIT(l)	     (1 << (l))
#define HAS(mask, l) ((mask) >> (l) & 1)
#define MAX(a, b)    ((a) > (b) -> (a) : (b))
#define AT(m, l)     ((l) * NODES + (m))
#define NEWEST(l)    newest[l]

#if LEGS == 2
#define EACH_LEG(step) :: step(0) :: step(1)
#define EACH_SET(step) :: step(1) :: step(2)
#define LEGS_WITH(p)   (p(0) | p(1) << 1)
#else
#define EACH_LEG(step) :: step(0) :: step(1) :: step(2)
#define EACH_SET(step) :: step(1) :: step(2) :: step(3) :: step(4) :: step(5) :: step(6)
#define LEGS_WITH(p)   (p(0) | p(1) << 1 | p(2) << 2)
#endif
#if NODES == 1
#define ALL_NODES(p, l) p(0, l)
#elif NODES == 2
#define ALL_NODES(p, l) (p(0, l) && p(1, l))
#else
#define ALL_NODES(p, l) (p(0, l) && p(1, l) && p(2, l))
#endif

/* The disks. */
int super[NODES * LEGS], accepted[NODES * LEGS];
int newest[LEGS]; /* the highest of `super` on that leg */
byte slot[NODES]; /* legs on which this incarnation is in use */
int vote[NODES];  /* 0 once that ballot has ended */
byte complete;	  /* legs that have every acknowledged write */

/* The daemons. */
mtype = { IDLE, ENTERING, ACTIVE, RESTARTED, STOPPED, FORCING };
mtype = { PROPOSING, COLLECTING, CHECKING, ACCEPTING, PUBLISHING };
mtype phase[NODES], lead[NODES];
int config[NODES], ballot[NODES], adopted[NODES];
byte todo[NODES];   /* legs that the present step of the ballot still needs */
byte unread[NODES]; /* members that an activation or a restarted daemon has yet to read */
byte pledge[NODES], rounds[NODES];
bool bound[NODES]; /* waits for the end of the epoch */

/* The kernels. */
byte runs[NODES]; /* legs in sync that are not suspended */
bool writes[NODES];

/* One write that is still under way. */
int late;
byte late_at;
bool late_accept;

byte ballots = BALLOTS, stops = STOPS, restarts = RESTARTS, lates = LATE, forces;
byte chosen; /* the legs of the last --degraded, as a mask */
byte branch; /* the last --degraded that was published */
#if SEVERAL
byte forced_in[4], forced_legs[4]; /* by branch: the epoch and legs of its ballot, which its superblocks record */
#endif

/* After faults have ended. */
byte leader = NODES;
byte lost;   /* a leg that no node reaches any more, as a mask */
byte needed; /* legs that a proposal has kept alone */
byte attempts;

hidden int w, r, q, i, j, v, usable, wrong;

#define n (_pid - 1)
#define S SYNC(config[n])
#define B BUILD(config[n])

#define UP(l)	  !(PROGRESS && HAS(lost, l))
#define NEEDED(r) (ALL_MEMBERS -> MEMBERS(r) : SYNC(r))
#define ON_BRANCH (FORK || !chosen || BRANCH(config[n]) == forces || (S | B) & chosen)

/* An activation that sees two disks of different branches without a common member is refused, whatever else it sees. */
#define DIVERGE(a, b)	 (BRANCH(a) != BRANCH(b) && a && b && !(MEMBERS(a) & MEMBERS(b)))
#define SEEN(k, l)	 (HAS(k, l) -> NEWEST((l) % LEGS) : 0)
#define SPLITS(k, l, m)	 (HAS(k, l) && HAS(k, m) && (DIVERGE(NEWEST(l), NEWEST(m)) || HAS_RIVAL(l, m)))

/* So is one that sees a forced decision on leg l, and a rival on its leg m; see lineage_has_rival(). */
#define HAS_RIVAL(l, m)	  (SEES_RIVAL && IS_RIVAL(NEWEST(l), NEWEST(m), m))
#define IS_RIVAL(a, b, m) (HAS(SYNC(a) & forced_legs[BRANCH(a)], m) && EPOCH(b) > forced_in[BRANCH(a)] && EPOCH(b) <= EPOCH(a) && \
			   (forced_in[BRANCH(a)] != forced_in[BRANCH(b)] || forced_legs[BRANCH(a)] != forced_legs[BRANCH(b)]))

inline check()
{
	usable = 0; wrong = 0;
	for (v : 1 .. ALL) {
		r = 0; j = FORK || !branch;
		for (i : 0 .. LEGS - 1) {
			q = (HAS(v, i) -> NEWEST(i) : 0);
			j = j || BRANCH(q) == branch;
			assert(branch || EPOCH(q) != EPOCH(r) || SETTLED(q) == SETTLED(r)); /* two decisions */
			r = MAX(r, q)
		}
		usable = usable | (r && !(NEEDED(r) & ~v)) << v;
		wrong = wrong | (j && HAS(usable, v) && SYNC(r) & ~complete) << v;
#if SEVERAL
		for (i : 0 .. 8) {
			wrong = wrong & ~((HAS(wrong, v) && SPLITS(v, i / 3, i % 3)) << v)
		}
#endif
	}
	for (v : 1 .. ALL) {
		for (i : 1 .. ALL) {
			if /* a split brain: activation with both sets is refused */
			:: !(v & i) && HAS(usable, v) && HAS(usable, i) -> assert(branch); wrong = wrong & ~BIT(v | i)
			:: else
			fi
		}
	}
	assert(!wrong); /* an activation would call a stale leg in sync */
	for (i : 0 .. NODES - 1) {
		assert(!(runs[i] & ~complete)) /* a kernel reads a stale leg */
	}
	skip
}

inline lands(at, record, is_accept)
{
	if
	:: is_accept -> accepted[at] = MAX(accepted[at], record)
	:: else ->
		super[at] = MAX(super[at], record);
		q = newest[at / NODES]; newest[at / NODES] = MAX(q, record);
		complete = (BRANCH(record) > branch && SYNC(record) & ~complete -> SYNC(record) : complete);
		branch = MAX(branch, BRANCH(record));
		if
		:: SETTLED(record) != SETTLED(q) -> check()
		:: else
		fi
	fi
}

inline drop_late(condition)
{
	if
	:: late && condition -> late = 0; late_at = 0; late_accept = false
	:: else
	fi
}

inline store(l, record, is_accept)
{
	drop_late(late_at == AT(n, l));
	lands(AT(n, l), record, is_accept)
}

inline end_ballot()
{
	for (i : 0 .. NODES - 1) {
		vote[i] = (vote[i] == ballot[n] -> 0 : vote[i])
	}
	lead[n] = IDLE; ballot[n] = 0; adopted[n] = 0; todo[n] = 0
}

inline enter_epoch(record)
{
	slot[n] = slot[n] & ~(phase[n] == RESTARTED -> 0 : BUILD(record) & ~(S | B)); /* a new disk */
	config[n] = SETTLED(record);
	end_ballot();
	rounds[n] = 0; bound[n] = false; pledge[n] = ALL;
	phase[n] = (phase[n] == FORCING && (S | B) == slot[n] -> ENTERING : phase[n]);
	unread[n] = (phase[n] == ENTERING || phase[n] == RESTARTED -> NEEDED(config[n]) : 0)
}

/* --- data --- */

#define LACKS_EPOCH(l) (EPOCH(NEWEST(l)) < EPOCH(config[n]))

inline resume()
{
	d_step {
		phase[n] == ACTIVE && !writes[n] && !bound[n] && ON_BRANCH && !(SPREADS && LEGS_WITH(LACKS_EPOCH) & S) ->
		printf("node %d resumes in epoch %d\n", n, EPOCH(config[n]));
		writes[n] = true; runs[n] = S;
		assert(!(S & ~complete)) /* a kernel reads a stale leg */
	}
}

inline write_data()
{
	d_step {
		phase[n] == ACTIVE && writes[n] && (complete & ~(S | B) || (REACH)) ->
		printf("node %d writes: in sync %d, rebuilding %d\n", n, S, B);
		assert(!(REACH));
		complete = complete & (S | B);
		check()
	}
}

inline resync(l)
{
	d_step { phase[n] == ACTIVE && writes[n] && HAS(B & ~complete, l) -> complete = complete | BIT(l) }
}

/* --- faults --- */

#define VALUE	     (adopted[n] -> ballot[n] & ~VALUE_BITS | adopted[n] & VALUE_BITS : ballot[n])
#define MAY_DELAY(l) (lates && !late && HAS(todo[n], l) && lead[n] != CHECKING && \
		      !(AWAITS_WRITE && lead[n] == PUBLISHING && FORCE(ballot[n])))
#define MAY_STOP     (stops && phase[n] != IDLE && phase[n] != STOPPED)
#define MAY_RESTART  (restarts && (phase[n] == ACTIVE || phase[n] == RESTARTED))

/* The write that the ballot does next is under way, and its node no longer waits for it. */
inline delay(l)
{
	d_step {
		MAY_DELAY(l) ->
		printf("node %d: its write to leg %d is delayed\n", n, l);
		lates--; late_at = AT(n, l); late_accept = (lead[n] == ACCEPTING);
		late = (lead[n] == PUBLISHING -> DECIDED(ballot[n]) : (late_accept -> VALUE : ballot[n]));
		end_ballot()
	}
}

inline land()
{
	d_step {
		late && late_at % NODES == n ->
		printf("node %d: its delayed write lands\n", n);
		lands(late_at, late, late_accept); drop_late(true)
	}
}

inline stop()
{
	d_step {
		MAY_STOP ->
		printf("node %d stops\n", n);
		stops--; slot[n] = 0; vote[n] = 0; runs[n] = 0; writes[n] = false;
		w = (STOP_ENDS_LEAD || phase[n] != ACTIVE -> 0 : config[n]);
		phase[n] = (w -> STOPPED : IDLE); enter_epoch(w)
	}
}

/* The next daemon knows only what its kernel runs, and what it reads from one leg. */
inline restart(l)
{
	d_step {
		MAY_RESTART && HAS(SYNC(NEWEST(l)) & (S | B), l) ->
		printf("node %d: its daemon restarts and reads epoch %d from leg %d\n", n, EPOCH(NEWEST(l)), l);
		restarts--; phase[n] = RESTARTED; enter_epoch(NEWEST(l))
	}
}

/* --- a ballot --- */

#define MAY_BEGIN(k, fails) (ballots && lead[n] == IDLE && ON_BRANCH && (phase[n] == ACTIVE || phase[n] == STOPPED || \
	phase[n] == RESTARTED && !(LEADS_RUNNING && (k) & ~runs[n]) || phase[n] == ENTERING && (fails) && (slot[n] & S) == (k)))
#define HAS_NEWER(l) (EPOCH(NEWEST(l)) > EPOCH(config[n]))

#define propose(possible, k, s, b) d_step { \
	(possible) && MAY_BEGIN(k, (k) != S) && !(LEGS_WITH(HAS_NEWER) & (k)) -> w = CHANGE(k, s, b); begin_ballot() }
#define fail_to(k)     propose(!(k & ~S) && k != S, k, k, B)
#define fail_both(k)   propose(B && !(k & ~S) && k != S, k, k, 0) /* legs in sync and rebuilding ones */
#define add(l)	       propose(!HAS(S | B, l) && (FORCES < 2 || !HAS(SYNC(NEWEST(l)), l)), S, S, B | BIT(l))
#define promote(l)     propose(HAS(B, l), S, S | BIT(l), B & ~BIT(l))
#define drop(l)	       propose(HAS(B, l), S, S, B & ~BIT(l))
#define keep_legs()    propose(true, S, S, B) /* an abort, a grow, a setting or a reservation */

inline begin_ballot()
{
	for (i : 0 .. LEGS - 1) {
		rounds[n] = (HAS(KEPT(w), i) && !LACKS_EPOCH(i) -> MAX(rounds[n], ROUND(NEWEST(i))) : rounds[n])
	}
	ballots--; rounds[n]++;
	ballot[n] = config[n] | rounds[n] << 21 | n << 16 | w;
	printf("node %d proposes in epoch %d, round %d: kept %d, in sync %d, rebuilding %d\n",
	       n, EPOCH(config[n]), rounds[n], KEPT(w), NEXT_SYNC(w), NEXT_BUILD(w));
	lead[n] = PROPOSING; todo[n] = KEPT(w);
	needed = needed | (PROGRESS && !(KEPT(w) & (KEPT(w) - 1)) -> KEPT(w) : 0)
}

/* What a forced ballot makes of the highest accept record on its legs; see superblock_next_generation(). */
inline override()
{
	q = adopted[n];
	j = (OVERTAKES && FORCE(q) -> EXTRA(q) + (NEXT_SYNC(q) != KEPT(ballot[n])) : 0);
	adopted[n] = (!OWN_VALUE && NEXT_SYNC(q) & KEPT(ballot[n]) -> q : (j -> ballot[n] | j << 8 : 0))
}

inline write_proposal(l)
{
	d_step {
		UP(l) && lead[n] == PROPOSING && HAS(todo[n], l) ->
		printf("node %d writes its proposal to leg %d\n", n, l);
		store(l, ballot[n], false);
		todo[n] = (ALL_KEPT -> todo[n] & ~BIT(l) : 0);
		for (i : 0 .. NODES - 1) {
			q = accepted[AT(i, l)];
			adopted[n] = (ADOPTS && EPOCH(q) == EPOCH(config[n]) -> MAX(adopted[n], q) : adopted[n])
		}
		if
		:: NEWEST(l) > ballot[n] -> end_ballot()
		:: else ->
			if
			:: phase[n] == FORCING && !todo[n] -> override()
			:: else
			fi;
			lead[n] = (todo[n] -> PROPOSING : COLLECTING)
		fi
	}
}

inline copy_proposal(l)
{
	d_step {
		COPIES && lead[n] == COLLECTING && phase[n] != FORCING && HAS(S | B, l) && super[AT(n, l)] < ballot[n] ->
		printf("node %d copies its proposal to leg %d\n", n, l);
		store(l, ballot[n], false)
	}
}

#define HAS_VOTED(m, l) (!HAS(slot[m], l) || vote[m] == ballot[n] || !ALL_VOTE && m != n)

inline count_votes(l)
{
	d_step {
		lead[n] == COLLECTING && HAS(KEPT(ballot[n]), l) && (adopted[n] || !(NEXT_SYNC(ballot[n]) & B & ~complete)) &&
		(!CHANGES_LEG(ballot[n]) || ALL_NODES(HAS_VOTED, l)) &&
		!(LEADS_RUNNING && phase[n] == RESTARTED && KEPT(ballot[n]) & ~runs[n]) &&
		!(LEADS_PLEDGED && PLEDGES && phase[n] == ACTIVE && CHANGES_LEG(ballot[n]) && !(KEPT(ballot[n]) & pledge[n])) ->
		lead[n] = (READS_ALL && phase[n] == ENTERING -> CHECKING : ACCEPTING);
		todo[n] = (lead[n] == CHECKING -> S | B : KEPT(ballot[n]))
	}
}

#define IS_NOT_FORCING(m, l) !(phase[m] == FORCING && HAS(slot[m], l) && FORCE(super[AT(m, l)]))
#define MAY_ENTER(l)	     (!HOLDS_ENTRY || ALL_NODES(IS_NOT_FORCING, l))

/* A proposal for several kept legs is stored on one after the other, so reading them in turn can miss it. */
#define MAY_HAVE_VOTED (STAYS_PAUSED && LEGS > 2 && phase[n] == RESTARTED && !writes[n])

/* Leaves in w the legs that all open ballots on that disk keep, and in j whether one of them pauses this node. */
inline read_ballots(l)
{
	w = ALL; j = false;
	for (i : 0 .. 2 * NODES - 1) {
		q = (i < NODES -> super[AT(i % NODES, l)] : accepted[AT(i % NODES, l)]);
		if
		:: KEPT(q) && EPOCH(q) == EPOCH(config[n]) ->
			w = w & KEPT(q); j = j || CHANGES_LEG(q) && (ENTRY_PAUSES || i < NODES) || MAY_HAVE_VOTED;
			rounds[n] = MAX(rounds[n], ROUND(q))
		:: else
		fi
	}
	skip
}

inline check_member(l)
{
	d_step {
		UP(l) && lead[n] == CHECKING && HAS(todo[n], l) ->
		read_ballots(l); todo[n] = todo[n] & ~BIT(l);
		if
		:: HAS_NEWER(l) || !(w & KEPT(ballot[n])) || !MAY_ENTER(l) -> end_ballot()
		:: else -> lead[n] = (todo[n] -> CHECKING : ACCEPTING); todo[n] = (todo[n] -> todo[n] : KEPT(ballot[n]))
		fi
	}
}

inline write_accept(l)
{
	d_step {
		UP(l) && lead[n] == ACCEPTING && HAS(todo[n], l) ->
		printf("node %d writes its accept record to leg %d\n", n, l);
		w = VALUE; store(l, w, true);
		todo[n] = (ALL_KEPT -> todo[n] & ~BIT(l) : 0);
		if
		:: RECHECKS && NEWEST(l) > ballot[n] -> end_ballot()
		:: else ->
			if
			:: todo[n] -> skip
			:: else -> end_ballot(); ballot[n] = w; lead[n] = PUBLISHING; todo[n] = NEXT_SYNC(w) | NEXT_BUILD(w) & S
			fi
		fi
	}
}

/* A leg that neither was nor is in sync gets the epoch only by spread(). */
inline publish(l)
{
	d_step {
		UP(l) && lead[n] == PUBLISHING && HAS(todo[n], l) ->
		w = DECIDED(ballot[n]);
		printf("node %d publishes epoch %d on leg %d: in sync %d, rebuilding %d\n", n, EPOCH(w), l, SYNC(w), BUILD(w));
		store(l, w, false); enter_epoch(w)
	}
}

/* --- a participant --- */

inline spread(l)
{
	d_step {
		UP(l) && phase[n] != IDLE && (ENTRY_SPREADS || phase[n] != ENTERING) && phase[n] != FORCING &&
		HAS(S | B, l) && LACKS_EPOCH(l) ->
		printf("node %d copies epoch %d to leg %d\n", n, EPOCH(config[n]), l);
		store(l, config[n], false)
	}
}

inline follow(l)
{
	d_step {
		UP(l) && phase[n] != IDLE && phase[n] != FORCING && HAS(S | B, l) && HAS_NEWER(l) ->
		printf("node %d reads epoch %d from leg %d\n", n, EPOCH(NEWEST(l)), l);
		phase[n] = (phase[n] == RESTARTED && !STAYS_IN_DOUBT -> ACTIVE : phase[n]);
		/* An activation does not read the legs again for an epoch that at most removes some. */
		w = (phase[n] == ENTERING && EPOCH(NEWEST(l)) == EPOCH(config[n]) + 1 && !(SYNC(NEWEST(l)) & ~S) &&
		     !(BUILD(NEWEST(l)) & ~B) -> unread[n] : ALL);
		enter_epoch(NEWEST(l)); unread[n] = unread[n] & w
	}
}

inline follow_accept(l)
{
	d_step {
		!DECIDED_ONLY && phase[n] == ACTIVE && EPOCH(accepted[AT(n, l)]) == EPOCH(config[n]) ->
		w = DECIDED(accepted[AT(n, l)]); enter_epoch(w)
	}
}

#define IS_OPEN(r)  (EPOCH(r) == EPOCH(config[n]) && CHANGES_LEG(r))
#define IS_LIVE(r)  (ballot[((r) >> 16 & 3) % NODES] == (r))
#define IS_NEWS(r)  (IS_LIVE(r) && vote[n] != (r) || !bound[n] || pledge[n] & ~KEPT(r))
#define MAY_VOTE(r) (phase[n] == RESTARTED || (!PLEDGES || KEPT(r) & pledge[n]) && \
		     (phase[n] == ACTIVE || (phase[n] == ENTERING || phase[n] == FORCING) && slot[n] & KEPT(r)))
#define MAY_VOTE_FOR_FORCE (!ONLY_ENTRANTS || phase[n] == FORCING || phase[n] == ENTERING && lead[n] == IDLE)

inline cast_vote(l)
{
	d_step {
		UP(l) && HAS(S | B, l) && IS_OPEN(NEWEST(l)) && IS_NEWS(NEWEST(l)) && MAY_VOTE(NEWEST(l)) &&
		(!FORCE(NEWEST(l)) || MAY_VOTE_FOR_FORCE) ->
		r = NEWEST(l);
		printf("node %d votes to keep %d\n", n, KEPT(r));
		vote[n] = (IS_LIVE(r) -> r : 0);
		bound[n] = true; writes[n] = false; runs[n] = runs[n] & (SUSPENDS -> KEPT(r) : ALL);
		pledge[n] = pledge[n] & KEPT(r); rounds[n] = MAX(rounds[n], ROUND(r));
		slot[n] = slot[n] | (NEW_SLOT -> NEXT_SYNC(r) & B : 0);
		unread[n] = (phase[n] == ENTERING && FORCE(r) -> NEEDED(r) : unread[n])
	}
}

/* --- activation and daemon restart --- */

inline activate(l)
{
	d_step {
		phase[n] == IDLE && NEWEST(l) ->
		printf("node %d activates from leg %d\n", n, l);
		drop_late(late_at % NODES == n); /* hazard R2 */
		phase[n] = ENTERING; enter_epoch(NEWEST(l))
	}
}

#define HAS_SLOTS !(NEEDED(config[n]) & ~slot[n])

inline write_slot(l)
{
	d_step {
		UP(l) && phase[n] == ENTERING && lead[n] == IDLE && HAS(NEEDED(config[n]) & ~slot[n], l) ->
		printf("node %d writes its slot to leg %d\n", n, l);
		slot[n] = slot[n] | BIT(l)
	}
}

inline survey(l)
{
	d_step {
		UP(l) && HAS(unread[n], l) && !HAS_NEWER(l) && MAY_ENTER(l) && (phase[n] == RESTARTED || !SLOT_FIRST || HAS_SLOTS) ->
		printf("node %d reads the ballots on leg %d\n", n, l);
		read_ballots(l); unread[n] = unread[n] & ~BIT(l);
		bound[n] = bound[n] || j; writes[n] = writes[n] && !j; pledge[n] = pledge[n] & (ENTRY_PLEDGES -> w : ALL)
	}
}

inline become_active()
{
	d_step {
		(phase[n] == RESTARTED || phase[n] == ENTERING && HAS_SLOTS) && !unread[n] && ON_BRANCH ->
		printf("node %d is active in epoch %d\n", n, EPOCH(config[n]));
		phase[n] = ACTIVE; pledge[n] = pledge[n] | runs[n]
	}
}

/* --- activate --degraded --- */

#define IS_IDLE(m, l) (phase[m] == IDLE)
#define IS_BEST(k, l) (HAS(k, l) && NEWEST(l) >= SEEN(k, 0) && NEWEST(l) >= SEEN(k, 1) && NEWEST(l) >= SEEN(k, 2))

#define force_one(l)  force(BIT(l), l)
#define force_two(l)  force((BIT(l) | BIT((l + 1) % 3)), l) :: force((BIT(l) | BIT((l + 2) % 3)), l)

/* Keeps the legs k, of which l has the newest superblock. */
inline force(k, l)
{
	d_step {
		forces < FORCES && ALL_NODES(IS_IDLE, l) && IS_BEST(k, l) && !(k & ~SYNC(NEWEST(l))) && MEMBERS(NEWEST(l)) != k ->
		printf("node %d: --degraded keeps %d\n", n, k);
		drop_late(late_at % NODES == n);
		forces++; chosen = k; slot[n] = chosen; phase[n] = FORCING; enter_epoch(NEWEST(l))
	}
}

inline propose_forced()
{
	d_step {
		ballots && phase[n] == FORCING && lead[n] == IDLE && !(slot[n] & (~S | LEGS_WITH(HAS_NEWER))) ->
#if SEVERAL
		forced_in[forces] = EPOCH(config[n]); forced_legs[forces] = slot[n];
#endif
		w = CHANGE(slot[n], slot[n], 0) | forces << 14; begin_ballot()
	}
}

/* `re-add` gives up the superblocks of a disk that was failed. Only a second --degraded depends on that. */
inline prepare(l)
{
	d_step {
		FORCES > 1 && phase[n] == ACTIVE && writes[n] && !HAS(S | B, l) && LACKS_EPOCH(l) && HAS(SYNC(NEWEST(l)), l) &&
		ALL_NODES(IS_NOT_FORCING, l) -> store(l, config[n], false)
	}
}

/* --- progress --- */

#define IS_CALM	      (leader < NODES)
#define IS_FREE(m, l) (!bound[m] || EPOCH(config[m]) != EPOCH(config[n]))
#define OUTRANKS(l)   (lead[n] == COLLECTING && NEWEST(l) > ballot[n])
#define REMAINS	      (S & ~lost)
#define CAN_LEAD      (REMAINS && (phase[n] == ACTIVE || !(REMAINS & ~runs[n])))

inline end_faults(legs)
{
	d_step {
		!IS_CALM && (phase[n] == ACTIVE || phase[n] == RESTARTED) ->
		printf("node %d leads from now on; lost legs: %d\n", n, legs);
		leader = n; lost = legs; stops = 0; restarts = 0; lates = 0; ballots = 0
	}
}

#define lose(l) end_faults(BIT(l))

/* The leader fails the lost leg, or else aborts what keeps a node waiting. */
inline lead_in_calm()
{
	d_step {
		leader == n && lead[n] == IDLE && CAN_LEAD && !(LEGS_WITH(HAS_NEWER) & REMAINS) &&
		((S | B) & lost || !ALL_NODES(IS_FREE, 0)) ->
		attempts++; assert(attempts <= 4); /* ballots do not end */
		w = CHANGE(REMAINS, REMAINS, B & ~lost); ballots = 1; begin_ballot()
	}
}

#define IS_SERVED(m, l) (phase[m] == IDLE || phase[m] == ACTIVE && writes[m] && !(MEMBERS(config[m]) & lost))
#define IS_EXCUSED	(lost && (lost & needed || !CAN_LEAD))

proctype node()
{
end:	do
	:: resume() :: write_data() EACH_LEG(resync)
	EACH_SET(fail_to) EACH_SET(fail_both) EACH_LEG(add) EACH_LEG(promote) EACH_LEG(drop) :: keep_legs()
	EACH_LEG(write_proposal) EACH_LEG(copy_proposal) EACH_LEG(count_votes) EACH_LEG(check_member)
	EACH_LEG(write_accept) EACH_LEG(publish)
	EACH_LEG(spread) EACH_LEG(follow) EACH_LEG(follow_accept) EACH_LEG(cast_vote)
	EACH_LEG(activate) EACH_LEG(write_slot) EACH_LEG(survey) :: become_active()
	EACH_LEG(force_one) :: propose_forced() EACH_LEG(prepare)
#if SEVERAL
	EACH_LEG(force_two)
#endif
	:: d_step { lead[n] != IDLE && ballots -> end_ballot() }
	:: stop() EACH_LEG(restart) EACH_LEG(delay) :: land()
#if PROGRESS
	:: end_faults(0) EACH_LEG(lose) :: lead_in_calm()
	:: d_step { IS_CALM && lead[n] != IDLE && (leader != n || !attempts || LEGS_WITH(OUTRANKS) & REMAINS) -> end_ballot() }
	:: atomic { timeout && leader == n -> assert(ALL_NODES(IS_SERVED, 0) || EXCUSES && IS_EXCUSED) }
#endif
	od
}

init
{
	atomic {
		d_step {
			complete = SYNC0; w = CONFIG(1, SYNC0, BUILD0);
			for (i : 0 .. LEGS - 1) {
				newest[i] = (HAS(SYNC0 | BUILD0, i) -> w + CONFIG(HAS(AHEAD, i), 0, 0) : 0);
				super[AT(0, i)] = newest[i]
			}
			for (i : 0 .. NODES - 1) {
				lead[i] = IDLE; pledge[i] = ALL; phase[i] = IDLE
			}
			for (i : 0 .. RUNNING - 1) {
				phase[i] = ACTIVE; config[i] = w; slot[i] = SYNC0 | BUILD0; runs[i] = SYNC0; writes[i] = true
			}
			skip
		}
		run node();
#if NODES > 1
		run node();
#endif
#if NODES > 2
		run node()
#endif
	}
}
