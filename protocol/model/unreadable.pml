/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * One node's heartbeats on a disk that is rolled back, and whose blocks become unreadable until they are written (../HEARTBEAT).
 * Another leg is in sync. After a rejection the node loses its record, and activates the mirror again.
 *
 * 1. No check passes after a rollback that has lost two heartbeats.
 * 2. No check passes after a rejection.
 * 3. A sound disk is rejected only if a block fails during the write of the other one.
 *
 * rule READS_BACK    a heartbeat counts only once its predecessor was read after it
 * rule REPAIRS_FIRST an unreadable newest heartbeat is written again before its predecessor is overwritten
 * rule SKIPS_FIRST   a first heartbeat gets no receipt, because no readable predecessor could stand in for it
 * rule OUTBIDS       a rejection leaves a receipt that is two higher than the disk shows
 */
#define BEATS  6
#define FAULTS 2
#define NONE   2 /* block */

#define MAX(a, b) ((a) > (b) -> (a) : (b))
#define SEEN(b)	  (bad == (b) -> 0 : counts[b])
#define NEWEST	  MAX(SEEN(0), SEEN(1))
#define HIDDEN	  (bad == (NEWEST + 1) % 2 && NEWEST > 0)
#define HAS_GAP	  (bad == NONE && (counts[0] > counts[1] + 1 || counts[1] > counts[0] + 1))
#define OTHER	  (1 - count % 2)

mtype = { IDLE, WRITING, LANDED };

byte counts[2], snapshot[2], bad = NONE, faults;
mtype step = IDLE;
byte receipt, count, predecessor;
bool unconfirmed;
bool restored, must_reject, may_reject;

active proctype node()
{
end:	do
	:: d_step {
		step == IDLE && count < BEATS ->
		printf("node checks %d and %d against receipt %d\n", SEEN(0), SEEN(1), receipt);
		if
		:: HAS_GAP || NEWEST + HIDDEN < receipt || (unconfirmed && bad == OTHER) ->
			assert(restored || may_reject);
			receipt = (OUTBIDS -> MAX(receipt, NEWEST + 2) : receipt);
			must_reject = true;
			unconfirmed = false
		:: else ->
			assert(!must_reject);
			count = (REPAIRS_FIRST -> NEWEST : count) + 1;
			predecessor = SEEN(OTHER);
			step = WRITING
		fi
	}
	:: d_step {
		step == WRITING ->
		printf("disk: heartbeat %d lands\n", count);
		counts[count % 2] = count;
		bad = (bad == count % 2 -> NONE : bad);
		step = LANDED
	}
	:: d_step {
		step == LANDED ->
		unconfirmed = READS_BACK && count > 1 && (bad == OTHER || counts[OTHER] != predecessor);
		receipt = (SKIPS_FIRST && count == 1 -> 0 : count);
		step = IDLE
	}
	:: d_step { !restored -> printf("disk: snapshot\n"); snapshot[0] = counts[0]; snapshot[1] = counts[1] }
	:: d_step {
		!restored ->
		printf("disk: rollback\n");
		restored = true;
		counts[0] = snapshot[0];
		counts[1] = snapshot[1];
		must_reject = must_reject || MAX(counts[0], counts[1]) + 2 <= receipt
	}
	:: atomic {
		bad == NONE && faults < FAULTS ->
		faults++;
		if :: bad = 0 :: bad = 1 fi;
		printf("disk: block %d is unreadable\n", bad);
		may_reject = may_reject || (step != IDLE && bad == OTHER)
	}
	od
}
