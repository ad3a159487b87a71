/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A leader fails a leg without the vote of a stopped node whose slot header it cannot read. So no disk shows whether that node has
 * resumed, and the group's total order must. The node may stop and resume at any time, and must never run with the failed leg.
 *
 * A sent report enters the order at any later time. Each side receives the order with any delay.
 *
 * rule ANNOUNCES  a node reads the superblocks only after it has received the report of its new incarnation
 * rule ORDERS     the leader counts the stop only after it has received its own report of the stored proposal
 */
#define STOPS 3

mtype = { RUNS, STOPPED, PROPOSED, ENTERING };

chan sent = [2 * STOPS] of { mtype, byte };
chan to_leader = [2 * STOPS + 1] of { mtype };
mtype node = RUNS, seen = RUNS, report;
byte life, ordered_life, reported_life;
bool is_stored, is_ordered, is_received, is_decided;

active proctype cluster()
{
end:	do
	:: d_step { node != STOPPED && life < STOPS -> node = STOPPED; sent!STOPPED, life }
	:: d_step { node == STOPPED -> life++; node = ENTERING; sent!RUNS, life }
	:: d_step { node == ENTERING && (ordered_life == life || !ANNOUNCES) && !is_stored -> printf("resumes\n"); node = RUNS }
	:: d_step { sent?report, reported_life -> ordered_life = reported_life; to_leader!report }

	:: d_step { !is_stored -> printf("proposal stored\n"); is_stored = true }
	:: d_step { is_stored && !is_ordered -> is_ordered = true; to_leader!PROPOSED }
	:: d_step { to_leader?report -> is_received = is_received || report == PROPOSED; seen = (report == PROPOSED -> seen : report) }
	:: d_step { is_stored && seen == STOPPED && (is_received || !ORDERS) -> is_decided = true }

	:: d_step { is_decided -> assert(node != RUNS) }
	od
}
