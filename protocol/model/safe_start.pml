/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The start with one of two disks missing, on two nodes. A disk that has been failed must never pass as current.
 *
 * Nodes crash, are reinstalled, are restored from a snapshot, cannot write their record, and run release 0.4. degraded.pml covers
 * the exclusion of two starts. A restore must leave the disk a later stamp, or spare a witness; protocol/RECORDS has that assumption.
 *
 * rule RECORD_FIRST  a failure is decided only when a node has stored the proposal
 * rule ALL_ANSWER    every node reports its record
 * rule NEEDS_RECORD  a node with a heartbeat on the disk must have a record
 * rule NEEDS_STAMP   that record must be as new as the heartbeat's stamp
 * rule NEEDS_PROMISE a node whose slot is in use must have left a stamp
 * rule WITHDRAWS     a leader does without the record only after that disk has its heartbeat without a stamp
 * rule KNOWN_STARTER only a node that has written to the missing disk gives it up
 */
#define NONE 2
#define STAMPS 3
#define AT(d, n) (2 * (d) + (n))

/* The disks, by AT(). */
bool traced[4], in_use[4];
byte shown[4];

/* The nodes. A stamp of 0 is no record, and `against` has a bit for each disk. */
bool runs[2], old[2];
byte offered[2], stamp[2], against[2];
byte saved_stamp, saved_against;

byte proposed = NONE, failed = NONE, clock;

#define LEAVING (proposed == NONE -> 0 : 1 << proposed)
#define WITNESS(n) (!old[n] && runs[n] && (against[n] & LEAVING))
#define VOUCHES(d, n) (!old[n] && !(against[n] & 1 << d) && \
	(!NEEDS_RECORD || !traced[AT(d, n)] || stamp[n] != 0) && \
	(!NEEDS_STAMP || stamp[n] >= shown[AT(d, n)]) && \
	(!NEEDS_PROMISE || !in_use[AT(d, n)] || shown[AT(d, n)] != 0))

inline take_slot(d, value) {
	if
	:: failed != d -> in_use[AT(d, n)] = value; traced[AT(d, n)] = true; shown[AT(d, n)] = (old[n] -> 0 : shown[AT(d, n)])
	:: else
	fi
}

inline start_with(d) {
	d_step { !runs[0] && !runs[1] && failed != 1 - d && VOUCHES(d, n) && (!ALL_ANSWER || VOUCHES(d, 1 - n)) &&
		 (!KNOWN_STARTER || stamp[n] != 0) ->
		assert(failed != d);
		proposed = 1 - d; failed = proposed; against[n] = against[n] | LEAVING;
		runs[n] = true; take_slot(d, true) }
}

active [2] proctype node()
{
	bit n = _pid;
end:	do
	:: d_step { !runs[n] -> runs[n] = true; take_slot(0, true); take_slot(1, true) }
	:: d_step { runs[n] -> runs[n] = false; offered[n] = 0; take_slot(0, false); take_slot(1, false) }
	:: d_step { runs[n] -> runs[n] = false; offered[n] = 0 }

	/* A store, one that fails, and a heartbeat on each disk. */
	:: d_step { runs[n] && !old[n] && clock < STAMPS -> clock++; stamp[n] = clock; against[n] = LEAVING; offered[n] = clock }
	:: offered[n] = 0
	:: d_step { runs[n] && failed != 0 -> shown[AT(0, n)] = offered[n] }
	:: d_step { runs[n] && failed != 1 -> shown[AT(1, n)] = offered[n] }

	:: d_step { runs[n] && proposed == NONE -> proposed = 0 }
	:: d_step { runs[n] && proposed == NONE -> proposed = 1 }
	:: d_step { runs[n] && proposed != NONE && failed == NONE &&
		    (!RECORD_FIRST || old[n] || WITNESS(0) || WITNESS(1) ||
		     (offered[n] == 0 && (!WITHDRAWS || shown[AT(proposed, n)] == 0))) -> failed = proposed }

	:: d_step { !runs[n] -> old[n] = !old[n] }
	:: d_step { !runs[n] -> stamp[n] = 0; against[n] = 0 }
	:: d_step { n == 0 -> saved_stamp = stamp[n]; saved_against = against[n] }
	:: d_step { n == 0 && !runs[n] &&
		    (failed == NONE || saved_stamp < shown[AT(failed, n)] || (traced[AT(failed, 1)] && (against[1] & LEAVING))) ->
		stamp[n] = saved_stamp; against[n] = saved_against }

	:: start_with(0)
	:: start_with(1)
	od
}
