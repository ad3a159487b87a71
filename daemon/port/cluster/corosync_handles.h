/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The lock for the handle tables of corosync's libraries.
 *
 * libqb creates and destroys handles without a lock, and each connection has its own connector thread. Hold this lock
 * during every call that creates or destroys a connection, an iterator or a tracker. Using an existing handle is safe,
 * so the event loop never takes the lock.
 */
#ifndef DAEMON_PORT_COROSYNC_HANDLES_H
#define DAEMON_PORT_COROSYNC_HANDLES_H

void corosync_handles_lock(void);
void corosync_handles_unlock(void);

#endif
