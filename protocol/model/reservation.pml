/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A leg is failed, and mirrorlogctl on either of two nodes prepares its disk for another role. While one command writes to the
 * disk, the disk is no member, no other command writes to it, and no I/O of its former role can reach it.
 *
 * A decision is one step (leg_sets.pml). A daemon that restarts forgets its requests, while its mirrorlogctl and its kernel go
 * on. Both nodes stay in the group: a command is not answered while one is unreachable.
 *
 * rule RESERVES       only the node whose request a decision has recorded starts a drain
 * rule AWAITS_TABLES  a node replies when it has that epoch, and its tables map only members
 * rule AWAITS_IO      ... and its I/O to the disk has ended
 * rule AWAITS_TOOL    ... and no earlier mirrorlogctl runs on it
 * rule AWAITS_REQUEST ... and it no longer requests to add the disk
 * rule ALL_REPLY      a node that has deactivated the mirror replies too
 */
#ifndef COMMANDS
#define COMMANDS 3
#endif

#define NOBODY 2

mtype = { NONE, WAITING, WRITING };

bool member = true;
byte holder = NOBODY;
bool in_use[2] = true, maps[2] = true, io[2];
mtype tool[2] = NONE;
bool adds[2];
byte replies[2]; /* to this node's drain, as a mask */
byte commands, restarts;

#define IS_DRAINED (!in_use[i] && !ALL_REPLY || (!maps[i] || !AWAITS_TABLES) && (!io[i] || !AWAITS_IO) && \
		    (tool[i] != WRITING || !AWAITS_TOOL) && (!adds[i] || !AWAITS_REQUEST))
#define DRAINS(m)  (tool[m] == WAITING && !member && (holder == (m) || !RESERVES))

/* Each epoch restarts the drains. */
inline decide(variable, next)
{
	variable = next; replies[0] = 0; replies[1] = 0
}

inline release()
{
	holder = (holder == i -> NOBODY : holder); replies[i] = 0
}

proctype node(byte i)
{
end:	do
	:: d_step { in_use[i] && maps[i] != member -> maps[i] = member }
	:: d_step { maps[i] && !io[i] -> io[i] = true }
	:: d_step { io[i] -> io[i] = false; assert(tool[0] != WRITING && tool[1] != WRITING) }
	:: d_step { in_use[i] && tool[i] != WAITING -> in_use[i] = false; maps[i] = false; adds[i] = false; release() }
	:: d_step { in_use[i] && member -> decide(member, false) }

	:: d_step { in_use[i] && tool[i] == NONE && commands < COMMANDS -> commands++; tool[i] = WAITING }
	:: d_step { tool[i] == WAITING && holder == NOBODY -> decide(holder, i) }
	:: d_step { DRAINS(0) && IS_DRAINED -> replies[0] = replies[0] | 1 << i }
	:: d_step { DRAINS(1) && IS_DRAINED -> replies[1] = replies[1] | 1 << i }
	:: d_step { DRAINS(i) && replies[i] == 3 -> replies[i] = 0; tool[i] = WRITING; assert(tool[1 - i] != WRITING) }
	:: d_step { tool[i] == WRITING -> assert(!member); adds[i] = in_use[i]; tool[i] = NONE }
	:: d_step { adds[i] && !member -> adds[i] = false; decide(member, true) }

	:: d_step { tool[i] != NONE -> tool[i] = NONE; replies[i] = 0 } /* killed */
	:: d_step { tool[i] == NONE && holder == i -> release() }
	:: d_step { restarts < 1 -> restarts++; adds[i] = false; tool[i] = (tool[i] == WAITING -> NONE : tool[i]); release() }
	od
}

init
{
	atomic { run node(0); run node(1) }
}
