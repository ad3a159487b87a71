/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Simultaneous `create` commands compete for the turn on their first disk (daemon/ctl/disks/turn.h). At most one may write
 * metadata at a time, and none after a mirror exists. A command may crash at any step.
 *
 * A command reads all three tickets and the superblock in one request. Its timeouts are long enough: it does not give up on a
 * running command that has written ENTERED and not lost yet.
 *
 * rule AWAITS   a command begins only when no other one is at work
 * rule RECHECKS after writing ARRIVED, it checks that ENTERED, WORKING and the superblock are unchanged
 * rule CONFIRMS after writing ENTERED, it checks that ARRIVED still has its ticket
 */
#define COMMANDS 3
#define ATTEMPTS 2
#define ADVANCED (entered != found_entered || working != found_working || has_mirror)

byte arrived, entered, working;
bool has_mirror;
bool is_inside[COMMANDS], writes[COMMANDS];

#define SOMEONE(flags) (flags[0] || flags[1] || flags[2])

active [COMMANDS] proctype create()
{
	byte attempt, ticket, found_entered, found_working;

again:	atomic {
		is_inside[_pid] = false;
		if
		:: attempt == ATTEMPTS -> goto done
		:: else -> attempt++; ticket = _pid * ATTEMPTS + attempt
		fi
	}
	atomic {
		!AWAITS || !SOMEONE(is_inside) ->
		found_entered = entered;
		found_working = working;
		if
		:: has_mirror -> goto done
		:: else
		fi
	}
	if
	:: ADVANCED -> goto again
	:: else
	fi;
	arrived = ticket;
	if
	:: RECHECKS && ADVANCED -> goto again
	:: !RECHECKS || !ADVANCED
	:: goto done
	fi;
	atomic { entered = ticket; is_inside[_pid] = true }
	if
	:: CONFIRMS && arrived != ticket -> goto again
	:: !CONFIRMS || arrived == ticket
	:: goto done
	fi;
	working = ticket;
	d_step { assert(!SOMEONE(writes) && !has_mirror); writes[_pid] = true }
	if
	:: has_mirror = true
	:: goto done
	fi;
	atomic { arrived = 0; entered = 0; working = 0 }
done:	atomic { is_inside[_pid] = false; writes[_pid] = false }
}
