/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Hosts of two clusters activate one mirror. Two of them are twins: they have the same node ID, and so share a slot and its
 * heartbeats. Twins that start together can both serve, until the one whose heartbeat was overwritten makes its next check. Apart
 * from that one, only the hosts of one cluster may serve.
 *
 * One read stands for the watch of a slot's heartbeats. The check and the write of a heartbeat are one step, except for the first.
 * So are the last check and the release of the slot. That leaves out writes that hang.
 *
 * rule LOOKS_AGAIN a host repeats the liveness check after it has written its slot header
 * rule DOUBTS_HEADER a slot with the header of a member is watched if its last heartbeat is not that member's
 * rule DOUBTS_ANSWER a member's answer does not replace the watch for a twin that the header does not name
 * rule YIELDS a host stops when it finds another's heartbeat in place of its own
 * rule RESTORES a host that serves rewrites a header of its twin
 */
#define NOBODY 3
#define ID(host) (host / 2)
#define CLUSTER(host) (host % 2)
#define OWN ID(_pid)
#define OTHER (1 - OWN)

byte header[2] = NOBODY, heartbeat[2] = NOBODY; /* their last writers, by node ID */
bool beats[4], serves[3];
bool checked[3]; /* it serves, and has made a check since the last write of its twin */

#define IS_MEMBER(host) (CLUSTER(host) == CLUSTER(_pid))
#define OTHER_WRITES (header[OTHER] != NOBODY && (DOUBTS_HEADER || !IS_MEMBER(header[OTHER])) && \
		      beats[heartbeat[OTHER]] && !IS_MEMBER(heartbeat[OTHER]))
#define TWIN_WRITES beats[heartbeat[OWN]]
#define IS_VOUCHED_FOR (serves[2 - _pid] && (header[OWN] == NOBODY || header[OWN] == _pid) && \
			(!DOUBTS_ANSWER || heartbeat[OWN] == header[OWN]))
#define STAYS(host) (serves[host] && (checked[host] || heartbeat[ID(host)] == host))

inline write(block)
{
	atomic {
		block = _pid;
		if
		:: OWN == 0 -> checked[1 - _pid] = false
		:: else
		fi
	}
}

active [3] proctype host()
{
end:	do
	:: atomic { !OTHER_WRITES && (!TWIN_WRITES || IS_VOUCHED_FOR) -> assert(!TWIN_WRITES) };
		atomic { beats[_pid] = true; write(heartbeat[OWN]) };
		write(header[OWN]);
		serves[_pid] = !(LOOKS_AGAIN && OTHER_WRITES);
		do
		:: atomic {
			serves[_pid] && (!YIELDS || heartbeat[OWN] == _pid) ->
			if
			:: RESTORES -> header[OWN] = _pid
			:: else
			fi;
			checked[_pid] = true
		   }
		:: atomic { heartbeat[OWN] == _pid -> serves[_pid] = false; header[OWN] = NOBODY }; break
		:: serves[_pid] = false; break /* it yields or crashes */
		od;
		atomic { beats[_pid] = false; checked[_pid] = false }
	od
}

/* The death of the host in the header would void the marks of this one. */
#define IS_MISNAMED(host) (serves[host] && checked[host] && header[ID(host)] != host)

active proctype observer()
{
	assert(!(STAYS(1) && (STAYS(0) || STAYS(2))) && !IS_MISNAMED(0) && !IS_MISNAMED(1))
}
