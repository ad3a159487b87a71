/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Ballots of two leaders on one disk whose blocks become unreadable, one at a time. All nodes must act on the same value.
 *
 * Each node has two blocks, and writes them in turn. A reader ignores an unreadable block, and a write repairs it. A node may
 * act on the first copy of a decision, and a leader may forget its ballot at any step.
 *
 * rule BOTH_BLOCKS a proposal or an accept record counts once both blocks have it
 * rule CARRIES     every write, including a heartbeat, copies the newer records of the node's other block
 */
#ifndef BALLOTS
#define BALLOTS 2
#endif
#ifndef FAULTS
#define FAULTS 2
#endif

#define NONE	  4 /* block */
#define DECIDED	  64
#define MAX(a, b) ((a) > (b) -> (a) : (b))

/* A ballot is 4 times its number. An accept record and a decision add the value, 1 or 2. */
#define VALUE(r)   ((r) % 4)
#define NEWEST(a)  MAX(MAX(a[0], a[1]), MAX(a[2], a[3]))

mtype = { IDLE, PROPOSING, ACCEPTING, PUBLISHING };

byte super[4], accepted[4]; /* 0 while the block is unreadable */
byte unreadable = NONE;
bit turn[2];
mtype step[2] = IDLE;
byte ballot[2], value[2], copies[2];
byte ballots, faults, acted;

#define TARGET	  (2 * i + turn[i])
#define IS_STORED (copies[i] == 1 + BOTH_BLOCKS)

inline write_block()
{
	super[TARGET] = MAX(super[TARGET], (CARRIES -> super[TARGET ^ 1] : 0));
	accepted[TARGET] = MAX(accepted[TARGET], (CARRIES -> accepted[TARGET ^ 1] : 0));
	unreadable = (unreadable == TARGET -> NONE : unreadable);
	turn[i] = 1 - turn[i]
}

inline give_up()
{
	step[i] = IDLE; ballot[i] = 0; value[i] = 0; copies[i] = 0
}

proctype node(byte i)
{
end:	do
	:: d_step { step[i] == IDLE && ballots < BALLOTS -> ballots++; ballot[i] = 4 * ballots; step[i] = PROPOSING }
	:: d_step { step[i] != IDLE && !IS_STORED ->
		if
		:: step[i] == ACCEPTING -> accepted[TARGET] = ballot[i] + value[i]
		:: else -> super[TARGET] = MAX(super[TARGET], (step[i] == PROPOSING -> ballot[i] : DECIDED + value[i]))
		fi;
		copies[i]++; write_block() }
	:: d_step { step[i] == IDLE || IS_STORED -> write_block() } /* a heartbeat */
	:: d_step { step[i] == PROPOSING && IS_STORED && NEWEST(super) <= ballot[i] ->
		value[i] = (NEWEST(accepted) -> VALUE(NEWEST(accepted)) : i + 1); copies[i] = 0; step[i] = ACCEPTING }
	:: d_step { step[i] == ACCEPTING && IS_STORED && NEWEST(super) <= ballot[i] -> copies[i] = 0; step[i] = PUBLISHING }
	:: d_step { step[i] != IDLE -> give_up() }
	:: d_step { super[TARGET ^ 1] > DECIDED ->
		assert(!acted || acted == VALUE(super[TARGET ^ 1])); acted = VALUE(super[TARGET ^ 1]) }
	:: d_step { unreadable == NONE && faults < FAULTS -> faults++; unreadable = TARGET; super[TARGET] = 0; accepted[TARGET] = 0 }
	:: d_step { unreadable == NONE && faults < FAULTS ->
		faults++; unreadable = TARGET ^ 1; super[unreadable] = 0; accepted[unreadable] = 0 }
	od
}

init
{
	atomic { run node(0); run node(1) }
}
