/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * One node reads a block from any leg of a set, while another one writes it and dies or gets an error. The set has one leg for
 * local reads and several for spread reads, and can change without a new check. Once the writer is fenced or the error is old,
 * a read must return what the source has, because a resync will make that the content of all three legs.
 *
 * Time is modelled by priority: the two events above wait until the reader's daemon has done what is due. A daemon that is
 * killed cannot do that, which is an exception of guarantee 4 (KILLS=1 shows it).
 *
 * rule PROBES      the reader returns to the source when the group is silent; the view may change just before the fencing
 * rule VIEW        ... and when a node has left
 * rule RESYNC      ... and when a resync bit is broadcast
 * rule EXIT        ... and before an orderly exit
 * rule SUSPEND     ... and before it suspends a leg, because no reload is possible afterwards
 * rule OTHERS      ... also a rejected leg, unless it reads only that one and the source
 * rule DISKS       it reads locally only if the disks show no slot of a missing node, and no resync bit
 * rule HEADERS     that check reads the slot headers before the bitmaps
 */
#ifndef KILLS
#define KILLS 0
#endif

mtype = { IDLE, WRITING, FAILED, DEAD, GONE, RECOVERED, HEADERS_READ };

/* Sets of legs. */
#define SOURCE 1
#define ALL    7

byte differing;		   /* from the source, in that block */
bool is_settled = true;	   /* applications may rely on the block */
mtype writer = IDLE;	   /* DEAD: corosync has not noticed yet */
bool dirt_on_disk, dirt_said;

bool daemon = true;
byte wanted = SOURCE, table = SOURCE, suspended;
mtype check = IDLE;

#define WANTS_OTHERS (wanted != SOURCE)
#define READS_OTHERS (table != SOURCE)

#define SILENT	  (writer == DEAD && PROBES)
#define OBSTACLE  (SILENT || (dirt_said && RESYNC))
#define ACCOUNTED (writer != GONE || !DISKS)
#define CLEAN	  (!dirt_on_disk || !DISKS)
#define IS_DUE	  (daemon && ((OBSTACLE && (WANTS_OTHERS || check != IDLE)) || (READS_OTHERS && !WANTS_OTHERS && !suspended)))

inline to_source()
{
	wanted = SOURCE;
	check = IDLE
}

inline choose_legs()
{
	if :: wanted = 2 :: wanted = 3 :: wanted = 4 :: wanted = 5 :: wanted = 6 :: wanted = ALL fi
}

active proctype cluster()
{
end:	do
	:: d_step { writer == IDLE && is_settled && !dirt_on_disk -> writer = WRITING; is_settled = false }
	:: d_step { writer == WRITING && !differing -> differing = ALL - SOURCE }
	:: d_step { writer == WRITING && !differing -> differing = 2 }
	:: d_step { writer == WRITING && !differing -> differing = 4 }
	:: d_step { writer == WRITING && differing -> differing = 0; writer = IDLE; is_settled = true }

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
	:: d_step { dirt_on_disk && is_settled -> differing = 0; dirt_on_disk = false; dirt_said = false }
	:: d_step { writer == RECOVERED -> writer = IDLE }
	od
}

active proctype reader()
{
end:	do
	:: d_step { daemon && OBSTACLE -> to_source() }
	:: d_step { daemon && !OBSTACLE && !WANTS_OTHERS && !suspended && check == IDLE && (HEADERS -> ACCOUNTED : CLEAN) -> check = HEADERS_READ }
	:: atomic { daemon && !OBSTACLE && check == HEADERS_READ && (HEADERS -> CLEAN : ACCOUNTED) -> check = IDLE; choose_legs() }
	:: atomic { daemon && !OBSTACLE && WANTS_OTHERS -> choose_legs() }
	:: d_step { daemon && !suspended && table != wanted -> table = wanted }
	:: d_step { daemon && !suspended && table != wanted -> table = SOURCE; to_source() } /* the module is missing */

	/* A leg change that is aborted. A rejected leg is suspended without a reload. */
	:: d_step { daemon && !suspended -> to_source(); suspended = 4; table = (SUSPEND -> SOURCE : table) }
	:: d_step { daemon && !suspended && (table & 2) && (!(table & 4) || !OTHERS) -> to_source(); suspended = 2 }
	:: d_step { daemon && suspended -> suspended = 0; table = SOURCE }

	:: d_step { daemon && (!READS_OTHERS || !EXIT || KILLS) -> daemon = false; to_source() }
	:: d_step { !daemon -> daemon = true; table = SOURCE }

	:: d_step { is_settled -> assert((table & ~suspended & differing) == 0) }
	od
}
