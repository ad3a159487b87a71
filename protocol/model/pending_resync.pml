/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The pending resync of another node (rule J of protocol/EXTERNAL): one region and two nodes. The log device fails for the table
 * of the debtor, which writes the first leg alone under a clean bit, and is then suspended or removed. The other node starts
 * activations of its own, in which the log device works. Each node sends its records in order, and both apply them in one order.
 * A view change discards the records under way and what was announced.
 *
 * Invariants:
 *   1  The other node never reports the region in sync while the legs differ.
 *   2  While the legs differ, the log device has a dirty bit, or the debtor has its pending resync.
 *
 * Not modelled: activations with both nodes, in which the marks are replicated (external.pml), the debtor's own payment at its next
 * join, and an absent debtor, whose pending resync nobody knows.
 *
 * rule ANNOUNCES    a node broadcasts its pending resync before its table leaves
 * rule RESTATES     ... and in each view, before any table joins
 * rule HONORS       the leader that starts an activation makes all regions due for an announced pending resync
 * rule STORES_FIRST it sends PAID only when the log device has those bits
 * rule KEEPS        a debtor that still has its table announces the pending resync again after PAID
 */
mtype = { NONE, SUSPENDED, JOINING, RUNNING, LEAVING }; /* a table */
mtype = { OWED, JOIN, LEAVE, STATED };			/* the debtor's records */

chan outbox = [4] of { mtype };
mtype debtor = SUSPENDED, other = NONE;
bool differ, dirty;
bool owes, announced;	      /* the debtor's file, and whether it has sent OWED since the last PAID or view change */
bool listed, is_member, stated = true; /* the replica: the pending resync, the debtor's table, and the end of its restatement */
bool due, pays, sent_paid;    /* the other node as the leader */
byte views = 1;

inline announce() { if :: owes && !announced && ANNOUNCES -> outbox!OWED; announced = true :: else fi }

init
{
end:	do
	/* --- the debtor --- */
	:: d_step { debtor == SUSPENDED && stated && other == NONE && !sent_paid && empty(outbox) -> debtor = JOINING; outbox!JOIN }
	:: d_step { debtor == JOINING && is_member -> debtor = RUNNING }
	:: d_step { debtor == RUNNING -> owes = true; announce(); differ = true }
	:: d_step { debtor == RUNNING -> debtor = LEAVING; outbox!LEAVE }
	:: d_step { debtor == LEAVING && !is_member -> debtor = SUSPENDED }
	:: d_step { debtor == SUSPENDED -> debtor = NONE }
	:: d_step { debtor == NONE && !sent_paid -> debtor = SUSPENDED }

	/* --- the other node --- */
	:: d_step { /* JOIN and LEAD */
		other == NONE && stated && !is_member && debtor != JOINING ->
		other = JOINING; pays = listed && HONORS; due = dirty || pays
	}
	:: d_step { other == JOINING -> dirty = due; other = RUNNING; assert(due || !differ) }
	:: d_step { pays && (other == RUNNING || !STORES_FIRST) -> pays = false; sent_paid = true }
	:: d_step { other == RUNNING && due -> differ = false; due = false; dirty = false }
	:: d_step { other != NONE -> other = NONE; due = false; pays = false }

	/* --- corosync --- */
	:: d_step { outbox?[OWED] -> outbox?OWED; listed = true }
	:: d_step { outbox?[JOIN] -> outbox?JOIN; is_member = true }
	:: d_step { outbox?[LEAVE] -> outbox?LEAVE; is_member = false }
	:: d_step { outbox?[STATED] -> outbox?STATED; stated = true }
	:: d_step { /* PAID */
		sent_paid && (listed || !announced) -> sent_paid = false;
		if
		:: listed && debtor == NONE -> owes = false; announced = false
		:: listed && debtor != NONE && KEEPS -> announced = false; announce()
		:: else
		fi;
		listed = false
	}
	:: d_step {
		views > 0 && debtor != JOINING -> views--;
		do :: nempty(outbox) -> outbox?_ :: empty(outbox) -> break od;
		listed = false; sent_paid = false; pays = false; stated = false; is_member = (debtor == RUNNING);
		announced = announced && !RESTATES; announce(); outbox!STATED
	}
	:: d_step { differ -> assert(dirty || owes) }
	od
}
