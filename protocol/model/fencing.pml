/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * One node judges another, which reboots, changes its fencing mode, and leaves the group. A boot that is declared dead must not
 * be able to write.
 *
 * Fencing may report success falsely. The model lets that happen only to a node whose heartbeats then keep reaching the judge;
 * protocol/FENCING has that limit. The judge has witnessed no announcement, and one read stands for the time of silence.
 *
 * rule ONE_MODE    no node activates the mirror while a node with another mode may use it
 * rule OWN_PROOF   a verdict counts only if the node's heartbeats show the judge's mode
 * rule PINNED      the mode changes only while no mirror is active
 * rule BOOT_FIRST  the program begins after the boot was read
 * rule VETO        heartbeats that advance overrule the verdict
 * rule VETO_ALL    they also overrule a new boot, a DEAD record and `confirm-dead`
 * rule SAME_BOOT   a member that does not use the mirror ends only a slot of its own boot
 * rule OWNER_LOCK  the free lock of another machine with that ID is no verdict
 * rule OWNER_POWER the program does not run once another machine has that ID
 */
mtype = { DLM, NONE, PROGRAM };

mtype mode = DLM, recorded = DLM, own;
byte boot = 1, slot, watched;
bool member, locked, writes, unfenced, succeeded, verdict, claimed, replaced, serves;

inline crash() {
	boot++; member = false; locked = false; writes = false; unfenced = false
}

proctype node()
{
end:	do
	/* Its report ends the watch. */
	:: d_step { !member && !unfenced && !replaced -> member = true; claimed = false; watched = 0; verdict = false; succeeded = succeeded && !BOOT_FIRST }
	:: member = false
	/* Another machine reports with its ID, and may leave again. This one may write without heartbeats. */
	:: d_step { !member -> replaced = true }
	/* Its heartbeats reach the disks before it writes data. */
	:: d_step { member && (mode == own || !serves || !ONE_MODE) -> recorded = mode; locked = (mode == DLM); slot = boot; writes = true }
	:: d_step { writes -> writes = false; slot = 0; locked = false }
	:: atomic { !writes || !PINNED ->
		if
		:: mode = DLM
		:: mode = NONE
		:: mode = PROGRAM
		fi }
	:: d_step { boot < 3 -> crash() }
	od
}

proctype judge()
{
end:	do
	:: d_step { slot == 0 || recorded == own || !ONE_MODE -> serves = true }
	:: d_step { serves && writes -> assert(mode == own) }
	:: d_step { !member && slot != 0 && watched == 0 -> watched = slot }
	:: d_step { own == DLM && watched != 0 && (replaced -> !OWNER_LOCK : !locked) -> verdict = true }
	:: d_step { own == PROGRAM && !member && boot < 3 && (watched != 0 || !BOOT_FIRST) && !(replaced && OWNER_POWER) ->
		assert(!replaced); crash(); succeeded = true }
	:: d_step { succeeded && watched != 0 -> verdict = true }
	:: d_step { watched != 0 && writes -> unfenced = true; verdict = true }
	:: d_step { watched != 0 && (boot != watched || (replaced && !SAME_BOOT)) -> claimed = true }
	/* A copy of the machine boots, or another node or an administrator errs. */
	:: d_step { watched != 0 && writes -> unfenced = true; claimed = true }
	:: d_step { claimed && !(VETO_ALL && unfenced && writes) -> assert(!writes || boot != watched) }
	:: d_step { verdict && (!OWN_PROOF || recorded == own) && !(VETO && unfenced && writes) ->
		assert(!writes || boot != watched) }
	od
}

init
{
	if
	:: own = DLM
	:: own = PROGRAM
	fi;
	atomic { run node(); run judge() }
}
