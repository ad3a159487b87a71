/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A disk loses one node's write with its cache, and reports that to another node: the witness. The writer's own flush then
 * succeeds, so it clears its mark, and may deactivate the mirror. The region must get a resync bit all the same.
 *
 * The writer does not die, and a report within the group arrives before it leaves ("Write caches" in LIMITS).
 *
 * rule REMEMBERS   a report also schedules the regions that were cleared recently
 * rule LEAVES_BITS so does a deactivation while the witness is outside the group
 */
bool marked, cached, cleared, resync_bit;
bool lost, unreported, apart;

active proctype cluster()
{
	do
	:: d_step { marked = true; cached = true }
	:: d_step { cached -> cached = false; lost = true; unreported = true }
	:: d_step { marked -> cached = false; marked = false; cleared = true }
	:: d_step { apart = !apart }
	:: d_step { unreported && !apart -> unreported = false; resync_bit = resync_bit || marked || REMEMBERS && cleared }
	:: !marked && (apart || !unreported) -> break
	od;
	resync_bit = resync_bit || LEAVES_BITS && apart && cleared;
	assert(!lost || resync_bit)
}
