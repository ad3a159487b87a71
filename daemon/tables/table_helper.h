/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The table helper, a process that changes and reads the device-mapper devices of mirrors. The daemon runs it
 * (daemon/port/dm/helper.h).
 *
 *   (no argument)  carry out the plan on the standard input (protocol/local/table_plan.h); print "ok"
 *   route          the same for a plan of the write shortcut (protocol/local/route_plan.h, which has the answer to both)
 *   standing       list the managed mirrors and the targets of external tables (table_listing.h)
 *   health NAME    print the error letters of the mirror (query.h)
 *   fail-queued MAP [OTHER]  end the I/O that a multipath map has queued (multipath.h)
 *   wake PLACE     read one block of an external table on request (daemon/port/dm/wake.h)
 *   examine PLACE  print the status of one target of an external table (daemon/port/dm/examiner.h)
 *   launcher       fork a helper for each request of the daemon (daemon/port/dm/launcher.h)
 *
 * Instead of an answer it may print "error ERRNO TEXT".
 *
 * It is a process because a signal that interrupts the suspend of a mirror breaks that mirror until the node
 * reboots (hazard K4), and because the daemon itself, or the next one, answers the question for the status.
 */
#ifndef DAEMON_TABLE_HELPER_H
#define DAEMON_TABLE_HELPER_H

/* main() calls this before anything else when argv[0] is HELPER_NAME. Returns the exit status. */
int table_helper_main(char *argv[]);

#endif
