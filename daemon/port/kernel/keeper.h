/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The netlink socket outlives the daemon, so that no kernel ever finds that nobody listens: then its mirrors
 * would reconnect, and a second crash in that moment lets a write reach one leg unmarked (hazard K2). What
 * the kernel sends while no daemon runs waits in the socket for the next one.
 *
 * The service manager keeps the socket where it started the daemon (FileDescriptorStoreMax= of
 * systemd.service(5)). It gives the socket up when the service is stopped, and SELinux can silently keep it
 * from receiving one. So there is always a keeper too: a process that holds the socket and hands it to
 * whoever connects to keeper.sock in the run directory.
 *
 * The keeper exists as long as any mirror does, so it also ends a shutdown that is stuck on one (shutdown_watch.h).
 */
#ifndef DAEMON_PORT_KEEPER_H
#define DAEMON_PORT_KEEPER_H

/* argv[0] of the keeper, which is this program again. `pkill mirrorlogd` does not find it, and the @ makes a shutdown spare it. */
#define KEEPER_NAME "@mirrorlog-keeper"

/* Take over the socket that a former daemon had. Returns a descriptor, or a negative errno when there is
 * none. */
int keeper_take(const char *run_dir);

/* Have the socket kept from now on. That it cannot be kept is logged. */
void keeper_keep(const char *run_dir, int fd);

/* The daemon ends in order and mirrors stay: keep the socket without the service manager. */
void keeper_leave(const char *run_dir, int fd);

/* No mirror needs the socket any more. */
void keeper_end(const char *run_dir);

/* What the keeper does: its standard input is the socket that it keeps, its standard output listens. Returns
 * the exit status. */
int keeper_main(void);

#endif
