/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A copy reads the source and then writes the other legs. A write of any node in between would be undone on those.
 *
 * So the lock of a window becomes durable in this node's slot header first, and then the marks of the other nodes are read from
 * the disk. It is granted only if the window has no mark in force, on disk or broadcast, and no rival lock. Writes take the
 * opposite order (intent/write.h).
 *
 * Example: node 2 locks regions 0 to 7, and then finds a lingering mark of node 1 in region 3. It releases the window, and may
 * copy that region only after node 1 has cleared the mark, which a yield request asks for (intent/yield.h).
 */
#ifndef DAEMON_CORE_MANAGED_RESYNC_RANGE_LOCK_H
#define DAEMON_CORE_MANAGED_RESYNC_RANGE_LOCK_H

#include "daemon/core/managed/resync/schedule.h"

struct range_lock {
	const struct context *context;
	struct schedule *schedule;
	struct machine state;
	struct window window;
	bool reads_all_legs;
	uint64_t version;      /* of the slot */
	node_set_t nodes_read; /* whose write-intent bits are being read */
	unsigned read_leg;     /* from which they are read */
	unsigned rival_waits;

	bool incoherent;
	uint64_t suspect_stamp; /* of the broadcast whose bits are missing on the disk; 0: none */
	uint64_t suspect_ns;
};

void range_lock_init(struct range_lock *lock, const struct context *context, struct schedule *schedule);

/* Begin to lock a window that will be read from the source, or from all legs in sync. */
void range_lock_acquire(struct range_lock *lock, struct window window, bool reads_all_legs);

/* Take the next step of the acquisition. `allowed` is false when it must be given up. */
bool range_lock_advance(struct range_lock *lock, bool allowed);

/* The read of the other nodes' slots has ended, with an error if `bytes` is NULL. */
void range_lock_slots_read(struct range_lock *lock, bool allowed, const uint8_t *bytes, size_t size);

/* No node writes to the window, and the disk to read has passed its heartbeat check. */
bool range_lock_is_granted(const struct range_lock *lock);

/* Neither granted nor being acquired. */
bool range_lock_is_free(const struct range_lock *lock);

void range_lock_release(struct range_lock *lock);

/* The last acquisition or release is on all legs. */
bool range_lock_is_durable(const struct range_lock *lock);

/* The disks do not show write-intent bits that another node has broadcast long ago. */
bool range_lock_is_incoherent(const struct range_lock *lock);

void range_lock_check_invariants(const struct range_lock *lock);
void range_lock_check_waits(const struct range_lock *lock);

#endif
