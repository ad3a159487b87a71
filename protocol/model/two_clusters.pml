/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Hosts of two clusters, with different node IDs, activate one mirror. At most one of them may serve it. One read stands for the
 * watch of a slot's heartbeats.
 *
 * rule LOOKS_AGAIN a host repeats the check of life after it has written its slot header
 */
bool in_use[2], beats[2], serves[2];

#define OTHER_WRITES (in_use[1 - _pid] && beats[1 - _pid])

active [2] proctype host()
{
end:	do
	:: !OTHER_WRITES ->
		beats[_pid] = true;
		in_use[_pid] = true;
		if
		:: LOOKS_AGAIN && OTHER_WRITES
		:: else -> serves[_pid] = true; assert(!serves[1 - _pid]); serves[_pid] = false
		fi;
		if
		:: in_use[_pid] = false
		:: skip /* it crashes */
		fi;
		beats[_pid] = false
	od
}
