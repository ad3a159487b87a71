/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Recognizes a shutdown that would never end. As its last step, systemd-shutdown flushes and removes all device-mapper devices. It
 * does that in process 1, which cannot give up on a mirror whose I/O waits. Failing that I/O would not do: dm-mirror without
 * handle_errors acknowledges a write whatever the log replies, and a disk may hang as well. So the keeper completes the shutdown
 * itself. By then systemd has ended the programs and unmounted all that it can, and to the mirror the result is a crash.
 */
#ifndef DAEMON_PORT_SYSTEM_SHUTDOWN_WATCH_H
#define DAEMON_PORT_SYSTEM_SHUTDOWN_WATCH_H

#define SHUTDOWN_POLL_S 5

/* Process 1 must have been blocked for so many intervals. systemd allows a sync the same 30 s without progress. */
#define SHUTDOWN_STUCK_POLLS 6

struct shutdown_watch {
	const char *process; /* the directory of process 1 in /proc */
	const char *meminfo;
	unsigned long long sleeps, unwritten_kib;
	unsigned blocked_polls;
};

/* Call it every SHUTDOWN_POLL_S. If it returns true, the shutdown is stuck, and `ret_command` is its command for reboot(2). */
bool shutdown_watch_poll(struct shutdown_watch *watch, int *ret_command);

#endif
