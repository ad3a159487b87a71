/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The disks of all mirrors: EFFECT_FIND, _CLOSE, _READ, _WRITE, _FLUSH, _COPY, _CHECK_IDLE, _SURVEY.
 *
 * Each mirror has threads and descriptors of its own (crew.h), so a disk that hangs delays no other mirror. Effects of one
 * mirror run side by side, too: no order holds between those that are not answered yet.
 *
 * Threads with plain system calls, because the thread that hangs is what keeps the lock of a killed daemon (io_lock.h).
 * Requests of io_uring outlive the process without it, and many hosts forbid io_uring.
 */
#ifndef DAEMON_PORT_DISKS_H
#define DAEMON_PORT_DISKS_H

#include "daemon/port/port.h"

struct disks;

/* Returns 0 or a negative errno. */
int disks_open(const struct port_config *config, struct disks **ret_disks);

/*
 * - EFFECT_FIND leaves out, and logs: disks that do not answer in time (find.h), that something else uses, or that cannot
 *   be opened.
 * - EFFECT_WRITE, _FLUSH: error 0 for a disk that is 0. All disks 0: -ENODEV.
 * - EFFECT_COPY: a piece of the target that cannot be read counts as different. COPY_ALL does not write zeroes where the
 *   target reads as zeroes and is known to keep them (provisioning.h). They may be in its write cache only, so the flush is still
 *   needed.
 */
void disks_perform(struct disks *disks, const struct effect *effect);

/* The number that identifies this daemon's I/O locks (io_lock.h). */
uint64_t disks_daemon(const struct disks *disks);

/* Close all. Waits a moment for I/O, but not for a disk that hangs: the next daemon waits for that. NULL is allowed. */
void disks_close(struct disks *disks);

#endif
