/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The start with one of two disks missing, on two machines. A disk that has been failed must never pass as current, and a mirror
 * that has ended must never start. degraded.pml covers the exclusion of two starts.
 *
 * Machines crash, cannot write their record, and lose it when they are reinstalled or replaced. WORLD selects what else happens:
 *
 *   RESTORES  they run release 0.4, and are restored from a snapshot that leaves the disk a later stamp, or spares a witness
 *   REMOVALS  they are removed from the node list, and the mirror is destroyed
 *   SAME_ID   they are in different clusters, between which the disks move, and their clocks step
 *   OTHER_ID  the same with different node IDs
 *
 * rule RECORD_FIRST  a failure is decided only when a node has stored the proposal
 * rule ALL_ANSWER    every node reports its record
 * rule NEEDS_RECORD  a node with a heartbeat on the disk must have a record
 * rule NEEDS_STAMP   that record must be as new as the heartbeat's stamp
 * rule NEEDS_PROMISE a node whose slot is in use must have left a stamp
 * rule WITHDRAWS     a leader does without the record only after that disk has its heartbeat without a stamp
 * rule KNOWN_STARTER only a node that has written to the missing disk gives it up
 * rule LEARNS_END    the end of a mirror is passed on to the other members
 * rule LEARNS_READ   a node remembers an epoch that it has read, even if its activation fails
 * rule TELLS_EARLY   an activation drops a disk from its horizon with the proposal, not only once it has succeeded
 * rule NEEDS_BOOT    a record covers only the heartbeats of its own machine
 * rule MARKS_FOREIGN a heartbeat repeats a stamp only if the record covers it
 * rule LAST_USER     no node outside the cluster has written since a member's last stamp
 * rule USED_SINCE    a user that is removed counts as such a node
 */
#define RESTORES 1
#define REMOVALS 2
#define SAME_ID 3
#define OTHER_ID 4
#ifndef WORLD
#define WORLD RESTORES
#endif

#define NONE 2
#define STAMPS (WORLD == RESTORES -> 3 : 2)
#define FOREIGN 9
#define ENDED 3
#define APART (WORLD >= SAME_ID)
#define AT(d, n) (2 * (d) + (WORLD == SAME_ID -> 0 : n))

/* The disks, by AT(). `visited`: the other cluster has written since this node's last stamp. */
bool traced[4], in_use[4], visited[4];
bit writer[4];
byte shown[4];

/* The machines. A stamp of 0 is no record. `against` and `heard`, the horizon, have a bit for each disk that may lack writes. */
bool runs[2], old[2], removed[2];
byte offered[2], stamp[2], against[2], heard[2];
byte saved_stamp, saved_against;

byte proposed = NONE, failed = NONE, clock;
bool destroyed, untold[2]; /* the machine that has destroyed it has not met the other one since */

#define LEAVING (proposed == NONE -> 0 : 1 << proposed)
#define IDLE (!runs[0] && !runs[1] && !removed[n])
#define WITNESS(n) (!old[n] && runs[n] && (against[n] & LEAVING))
#define COVERS(d, n) (!traced[AT(d, n)] || ((!NEEDS_RECORD || stamp[n] != 0) && \
	(!NEEDS_STAMP || stamp[n] >= shown[AT(d, n)]) && (!NEEDS_BOOT || writer[AT(d, n)] == n)))
#define VOUCHES(d, n) (!old[n] && !((against[n] | heard[n]) & 1 << d) && COVERS(d, n) && \
	(!NEEDS_PROMISE || !in_use[AT(d, n)] || shown[AT(d, n)] != 0))
#define OTHER_VOUCHES(d) (WORLD == SAME_ID || \
	(APART || removed[1 - n] -> !in_use[AT(d, 1 - n)] : !ALL_ANSWER || VOUCHES(d, 1 - n)))
#define MAY_START(d) (IDLE && failed != 1 - d && VOUCHES(d, n) && OTHER_VOUCHES(d) && \
	(!KNOWN_STARTER || stamp[n] != 0) && (!LAST_USER || !visited[AT(d, n)]))

inline take_slot(d, value) {
	if
	:: failed != d ->
		shown[AT(d, n)] = (old[n] -> 0 : (APART && MARKS_FOREIGN && !COVERS(d, n) -> FOREIGN : shown[AT(d, n)]));
		in_use[AT(d, n)] = value; traced[AT(d, n)] = true; writer[AT(d, n)] = n;
		visited[AT(d, 1 - n)] = visited[AT(d, 1 - n)] || WORLD == OTHER_ID
	:: else
	fi
}

inline start_with(d) {
	d_step { MAY_START(d) ->
		assert(failed != d && !destroyed);
		proposed = 1 - d; failed = proposed; against[n] = against[n] | LEAVING;
		runs[n] = true; take_slot(d, true) }
}

inline store(value) {
	stamp[n] = value; offered[n] = stamp[n]; against[n] = LEAVING;
	heard[n] = (WORLD == REMOVALS && failed != NONE -> LEAVING : 0);
	visited[AT(0, n)] = false; visited[AT(1, n)] = false
}

active [2] proctype node()
{
	bit n = _pid;
end:	do
	:: d_step { !runs[n] && !removed[n] && !destroyed && !(APART && runs[1 - n]) ->
		runs[n] = true; take_slot(0, true); take_slot(1, true) }
	:: d_step { runs[n] -> runs[n] = false; offered[n] = 0; take_slot(0, false); take_slot(1, false) }
	:: d_step { runs[n] -> runs[n] = false; offered[n] = 0 }

	/* A store, one that fails, and a heartbeat on each disk. The stamps of different clusters are unrelated. */
	:: d_step { !APART && runs[n] && !old[n] && clock < STAMPS -> clock++; store(clock) }
	:: d_step { APART && runs[n] && stamp[n] < STAMPS -> store(stamp[n] + 1) }
	:: d_step { APART && runs[n] && stamp[n] < STAMPS -> store(STAMPS) }
	:: offered[n] = 0
	:: d_step { runs[n] && failed != 0 -> shown[AT(0, n)] = offered[n] }
	:: d_step { runs[n] && failed != 1 -> shown[AT(1, n)] = offered[n] }

	:: d_step { runs[n] && proposed == NONE -> proposed = 0 }
	:: d_step { runs[n] && proposed == NONE -> proposed = 1 }
	:: d_step { runs[n] && proposed != NONE && failed == NONE &&
		    (!RECORD_FIRST || old[n] || WITNESS(0) || WITNESS(1) ||
		     (offered[n] == 0 && (!WITHDRAWS || shown[AT(proposed, n)] == 0))) -> failed = proposed }

	:: d_step { !runs[n] && !untold[n] -> stamp[n] = 0; against[n] = 0; heard[n] = 0 }
#if WORLD == RESTORES
	:: d_step { !runs[n] -> old[n] = !old[n] }
	:: d_step { n == 0 -> saved_stamp = stamp[n]; saved_against = against[n] }
	:: d_step { n == 0 && !runs[n] &&
		    (failed == NONE || saved_stamp < shown[AT(failed, n)] || (traced[AT(failed, 1)] && (against[1] & LEAVING))) ->
		stamp[n] = saved_stamp; against[n] = saved_against; heard[n] = 0 }
	/* Any snapshot is harmless once an activation has read the disk that was kept. */
	:: d_step { n == 0 && !runs[n] && !old[n] && failed != NONE ->
		stamp[n] = saved_stamp; against[n] = saved_against; heard[n] = (LEARNS_READ -> LEAVING : 0) }
#elif WORLD == REMOVALS
	:: d_step { !runs[n] && !removed[n] && !(untold[n] && destroyed) ->
		removed[n] = true;
		visited[AT(0, 1 - n)] = USED_SINCE && traced[AT(0, n)]; visited[AT(1, 1 - n)] = USED_SINCE && traced[AT(1, n)] }
	/* `activate --degraded`, while the other node is down. */
	:: d_step { IDLE && !destroyed && proposed == NONE && traced[AT(0, n)] ->
		proposed = 0; failed = 0; against[n] = 1; heard[n] = heard[n] | 1; untold[n] = true }
	/* The same by a node that may never have used the disk, and does not become active. The other hears only of the proposal. */
	:: d_step { IDLE && !destroyed && proposed == NONE ->
		proposed = 0; failed = 0; against[n] = 1; heard[n] = heard[n] | TELLS_EARLY; heard[1 - n] = heard[1 - n] | heard[n] }
	:: d_step { IDLE && !destroyed -> destroyed = true; untold[n] = true; heard[n] = ENDED }

	/* The other node merges a horizon, or takes that of a renewal. */
	:: d_step { !removed[n] -> heard[1 - n] = heard[1 - n] | (destroyed && !LEARNS_END -> 0 : heard[n]); untold[n] = false }
	:: d_step { runs[n] && offered[n] != 0 -> heard[1 - n] = heard[n] }
#elif WORLD == SAME_ID
	/* `activate --degraded` on the failed disk is given up after its first heartbeat. */
	:: d_step { IDLE && failed != NONE ->
		shown[AT(failed, n)] = (MARKS_FOREIGN && !COVERS(failed, n) -> FOREIGN : shown[AT(failed, n)]);
		writer[AT(failed, n)] = n }
#endif

	:: start_with(0)
	:: start_with(1)
	od
}
