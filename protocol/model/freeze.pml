/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A node stops without draining: it suspends its leg devices, which may hold one half of a write. Meanwhile the other node fails,
 * re-adds and resyncs legs. Once that write is acknowledged, every leg in sync must have it. No read may go to any other leg.
 *
 * One block, two legs. A decision is one step; to leg_sets.pml and isolation.pml a freeze is a stop. The report is never withdrawn,
 * which covers any delay of the leader. The daemon may restart at any time, because it then continues from its note.
 *
 * rule MARKS_COUNT  the others resync no region that a frozen incarnation has marked
 * rule KEEPS_MARKS  the next incarnation keeps those marks until its table has drained
 * rule NEW_LIFE     the legs resume only in a new incarnation, even after a restart of the daemon
 * rule AWAITS_EPOCH ... and only with the tables of the newest epoch, while no proposal is open
 * rule NO_DRAIN     a node that has voted does not resume its legs to drain them
 */
#define EPOCHS 7
#define LIVES  3
#define NO     2 /* leg */

mtype = { GOOD, BUILDING, OUT, RUNNING, VOTED, FROZEN, ENTERED };

mtype legs[2] = GOOD, table[2] = GOOD, node = RUNNING;
byte epoch, proposal = NO, life = 1, reported;
bool voted, marked, copied, submitted, acknowledged, held[2], has_write[2];

#define IS_REPORTED (reported == life)
#define NEXT(l)	    (legs[l] == GOOD -> OUT : (legs[l] == OUT -> BUILDING : GOOD))

#define FOR_LEG(l) \
	:: d_step { node == RUNNING && held[l] -> held[l] = false; has_write[l] = has_write[l] || table[l] != OUT } \
	:: d_step { proposal == NO && epoch < EPOCHS && legs[1 - l] == GOOD && (legs[l] != BUILDING || copied) -> proposal = l } \
	:: d_step { proposal == l && (voted || IS_REPORTED && legs[l] == GOOD) -> \
		legs[l] = NEXT(l); printf("leg %d is %e\n", l, legs[l]); epoch++; proposal = NO; voted = false; copied = false } \
	:: d_step { legs[l] != OUT && legs[1 - l] == GOOD && (!marked || IS_REPORTED && !MARKS_COUNT) -> \
		printf("resync to leg %d\n", l); has_write[l] = has_write[1 - l]; copied = true } \
	:: d_step { acknowledged && legs[l] == GOOD -> assert(has_write[l]) } \
	:: d_step { node == RUNNING && table[l] == GOOD -> assert(legs[l] == GOOD) }

active proctype cluster()
{
end:	do
	FOR_LEG(0)
	FOR_LEG(1)
	:: d_step { proposal != NO && epoch < EPOCHS -> epoch++; proposal = NO; voted = false } /* an abort */

	:: d_step { node == RUNNING && !submitted -> submitted = true; marked = true; held[0] = true; held[1] = true }
	:: d_step { submitted && !held[0] && !held[1] -> acknowledged = true; marked = false }

	:: d_step { node == RUNNING && proposal != NO -> printf("the node votes\n"); node = VOTED; voted = true }
	:: d_step { node == VOTED && !NO_DRAIN -> printf("the node drains\n"); node = RUNNING }
	:: d_step { node != FROZEN -> printf("the node freezes\n"); node = FROZEN }
	:: d_step { node == FROZEN -> reported = life }
	:: d_step { node == FROZEN && life < LIVES -> node = ENTERED; life = life + NEW_LIFE; marked = marked && KEEPS_MARKS }
	:: d_step { node == ENTERED && proposal != NO -> voted = true }
	:: d_step { (node == VOTED || node == ENTERED) && (proposal == NO || !AWAITS_EPOCH) ->
		printf("the legs resume\n"); node = RUNNING; table[0] = legs[0]; table[1] = legs[1] }
	od
}
