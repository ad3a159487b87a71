/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Two nodes vote to fail leg 1, while leg 0 loses its write cache. Leg 1 must not be given up if it has the only copy of a
 * write.
 *
 * A disk that has lost cached writes fails the next flush, and only that one. A loss that no flush reveals cannot be handled.
 *
 * rule FLUSHES      a vote follows a flush of the kept leg
 * rule PAUSES_FIRST ... which begins after the node has paused its writes
 * rule AWAITS_FLUSH ... and has succeeded, however long that takes
 * rule OBJECTS      a node whose flush has failed does not vote after a later one
 */
bool cached; /* leg 0 has an acknowledged write only in its cache */
bool lost, unreported;
bool paused[2], flushing[2], flushed[2], failed[2], voted[2];

proctype node(byte i)
{
end:	do
	:: d_step { !paused[i] -> cached = true }
	:: d_step { cached -> cached = false; lost = true; unreported = true }
	:: d_step { !paused[i] -> paused[i] = true }
	:: d_step { FLUSHES && (paused[i] || !PAUSES_FIRST) && !flushed[i] -> flushing[i] = true }
	:: d_step { flushing[i] -> flushing[i] = false;
		failed[i] = failed[i] || unreported; flushed[i] = !unreported && !(OBJECTS && failed[i]);
		cached = false; unreported = false }
	:: d_step { paused[i] && (flushed[i] || !FLUSHES || flushing[i] && !AWAITS_FLUSH) -> voted[i] = true }
	:: d_step { voted[0] && voted[1] -> assert(!lost) }
	od
}

init
{
	atomic { run node(0); run node(1) }
}
