/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A disk loses one node's write with its cache, and reports that to another node: the witness. The writer's own flush then
 * succeeds, so it clears its mark. It may die or deactivate the mirror at any time, and return. The region must get a resync bit
 * all the same.
 *
 * The witness does not die, and learns of the error while the events before it are recent (LIMITS 1).
 *
 * rule REMEMBERS  a voter also schedules the regions that it has cleared recently
 * rule COPIES_ALL the witness schedules every region if the writer is gone
 * rule LOOKS_BACK and also if an earlier incarnation has ended recently
 */
bool marked, cached, cleared, resync_bit;
bool lost, voted, gone, ended;

active proctype cluster()
{
	do
	:: d_step { !gone && !voted -> marked = true; cached = true }
	:: d_step { cached -> cached = false; lost = true }
	:: d_step { marked -> cached = false; marked = false; cleared = true }
	:: d_step { resync_bit = resync_bit || marked; marked = false; cleared = false; voted = false; gone = true; ended = true }
	:: gone = false
	:: d_step { lost && !gone -> voted = true; resync_bit = resync_bit || marked || REMEMBERS && cleared }
	:: lost && (voted || gone) -> break
	od;
	resync_bit = resync_bit || (gone -> COPIES_ALL : LOOKS_BACK && ended);
	assert(resync_bit)
}
