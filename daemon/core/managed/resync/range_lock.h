/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The range lock keeps the writes of all nodes out of a window (a run of regions) while it is copied. A copy
 * reads the source and then writes the other legs, so it would undo on those legs any write that came in
 * between.
 *
 * The lock first becomes durable in this node's slot header, and then the marks of the other nodes are read
 * from the disk. The lock is granted only if the window has no mark in force, on disk or broadcast, and no
 * other node (a rival) has an overlapping lock. A write stores its mark first and then reads the locks
 * (intent/write.h).
 *
 * Example: node 2 locks regions 0 to 7, and then finds a mark that node 1 has kept in region 3 since an
 * earlier write. It releases the window, and may copy that region only after node 1 has cleared the mark,
 * which node 2 asks it to do (intent/yield.h).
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
	/*
	 * The version (change counter) of this node's slot that must be durable for the last lock or unlock
	 * to be on the disks.
	 */
	uint64_t version;
	node_set_t nodes_read; /* the nodes whose write-intent bitmaps are being read */
	unsigned read_leg;     /* the leg from which the slots are read */
	unsigned rival_waits;

	bool incoherent;
	/*
	 * If another node has broadcast marks that its bitmap on the disk does not show, the version (change
	 * counter) of its slot in that broadcast; otherwise 0.
	 */
	uint64_t suspect_stamp;
	uint64_t suspect_ns;
};

void range_lock_init(struct range_lock *lock, const struct context *context, struct schedule *schedule);

/*
 * Begin to lock a window (a run of regions) against the writes of all nodes. The caller will read the window
 * from the source or, with `reads_all_legs`, from all legs in sync. The lock is granted only after the
 * heartbeats on those disks have shown that they were not rolled back or replaced.
 */
void range_lock_acquire(struct range_lock *lock, struct window window, bool reads_all_legs);

/*
 * Take the next step towards granting the lock, or release the lock if `allowed` is false. Returns true if
 * the state has changed.
 */
bool range_lock_advance(struct range_lock *lock, bool allowed);

/* Handle the completed read of the other nodes' slots. `bytes` is NULL if the read has failed. */
void range_lock_slots_read(struct range_lock *lock, bool allowed, const uint8_t *bytes, size_t size);

/*
 * True if the locked regions may be copied: no node writes to them, and the heartbeats on the disks to be
 * read show no fault, such as a rollback.
 */
bool range_lock_is_granted(const struct range_lock *lock);

/* True if this node neither holds a resync lock nor is acquiring one. */
bool range_lock_is_free(const struct range_lock *lock);

void range_lock_release(struct range_lock *lock);

/* True if the slot header that records the last lock or unlock is on all legs that have not failed. */
bool range_lock_is_durable(const struct range_lock *lock);

/*
 * True if the disks still lack marks that another node broadcast long ago. The two nodes then do not see the
 * same storage.
 */
bool range_lock_is_incoherent(const struct range_lock *lock);

void range_lock_check_invariants(const struct range_lock *lock);
void range_lock_check_waits(const struct range_lock *lock);

#endif
