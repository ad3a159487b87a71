/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * One node reads a block from its local leg, while another one writes it and dies or gets an error. Once that node is fenced or
 * the error is old, a read must return what the source has, because a resync will make that the content of both legs.
 *
 * Time is modelled by priority: the two events above wait until the reader's daemon has done what is due. A daemon that is
 * killed cannot do that, which is an exception of guarantee 4 (KILLS=1 shows it).
 *
 * rule PROBES      the reader returns to the source when the group is silent; the view may change just before the fencing
 * rule VIEW        ... and when a node has left
 * rule RESYNC      ... and when a resync bit is broadcast
 * rule EXIT        ... and before an orderly exit
 * rule SUSPEND     ... and before it suspends a leg, because no reload is possible afterwards
 * rule DISKS       it reads locally only if the disks show no slot of a missing node, and no resync bit
 * rule HEADERS     that check reads the slot headers before the bitmaps
 */
#ifndef KILLS
#define KILLS 0
#endif

mtype = { IDLE, WRITING, FAILED, DEAD, GONE, RECOVERED, HEADERS_READ };

bit source, near;	   /* the block on both legs */
bool is_settled = true;	   /* applications may rely on the block */
mtype writer = IDLE;	   /* DEAD: corosync has not noticed yet */
bool dirt_on_disk, dirt_said;

bool daemon = true, wants_local, reads_local, suspended;
mtype check = IDLE;

#define SILENT	  (writer == DEAD && PROBES)
#define OBSTACLE  (SILENT || (dirt_said && RESYNC))
#define ACCOUNTED (writer != GONE || !DISKS)
#define CLEAN	  (!dirt_on_disk || !DISKS)
#define IS_DUE	  (daemon && ((OBSTACLE && (wants_local || check != IDLE)) || (reads_local && !wants_local && !suspended)))

inline to_source()
{
	wants_local = false;
	check = IDLE
}

active proctype cluster()
{
end:	do
	:: d_step { writer == IDLE && is_settled && !dirt_on_disk -> writer = WRITING; is_settled = false }
	:: d_step { writer == WRITING && source == near -> source = 1 - source }
	:: d_step { writer == WRITING && source == near -> near = 1 - near }
	:: d_step { writer == WRITING && source != near -> near = source; writer = IDLE; is_settled = true }

	:: d_step { writer == WRITING -> writer = FAILED; dirt_on_disk = true; dirt_said = true }
	:: d_step { writer == FAILED && !IS_DUE -> writer = IDLE; is_settled = true }

	/* After a silence, the view changes and the node is fenced at once. Or its daemon leaves first, and corosync is not silent. */
	:: d_step { writer == WRITING -> writer = DEAD }
	:: d_step { writer == DEAD && !IS_DUE -> writer = GONE; is_settled = true; if :: VIEW -> to_source() :: else fi }
	:: d_step { writer == WRITING -> writer = GONE; if :: VIEW -> to_source() :: else fi }
	:: d_step { writer == GONE && !IS_DUE -> is_settled = true }

	/* A third node recovers the slot. Its broadcast lags behind the disks. */
	:: d_step { writer == GONE && is_settled -> dirt_on_disk = true; writer = RECOVERED }
	:: d_step { dirt_on_disk && !dirt_said -> dirt_said = true }
	:: d_step { dirt_on_disk && is_settled -> near = source; dirt_on_disk = false; dirt_said = false }
	:: d_step { writer == RECOVERED -> writer = IDLE }
	od
}

active proctype reader()
{
end:	do
	:: d_step { daemon && OBSTACLE -> to_source() }
	:: d_step { daemon && !OBSTACLE && !wants_local && !suspended && check == IDLE && (HEADERS -> ACCOUNTED : CLEAN) -> check = HEADERS_READ }
	:: d_step { daemon && !OBSTACLE && check == HEADERS_READ && (HEADERS -> CLEAN : ACCOUNTED) -> check = IDLE; wants_local = true }
	:: d_step { daemon && !suspended && reads_local != wants_local -> reads_local = wants_local }

	/* A leg change that is aborted. */
	:: d_step { daemon && !suspended -> to_source(); suspended = true; reads_local = reads_local && !SUSPEND }
	:: d_step { daemon && suspended -> suspended = false }

	:: d_step { daemon && (!reads_local || !EXIT || KILLS) -> daemon = false; to_source() }
	:: d_step { !daemon -> daemon = true; reads_local = false }

	:: d_step { is_settled && reads_local -> assert(near == source) }
	od
}
