/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Keeps the node record of a mirror in use up to date. That file on the node's local disk says which disks
 * were last in sync, and so shows what a start without a disk would lose (protocol/RECORDS;
 * protocol/model/safe_start.pml).
 */
#ifndef DAEMON_CORE_MANAGED_DISCOVERY_RECORDING_H
#define DAEMON_CORE_MANAGED_DISCOVERY_RECORDING_H

#include "daemon/core/managed/metadata/context.h"

struct recording {
	struct own_record *own; /* this node's local record of the mirror; NULL until the mirror is in use */
	/*
	 * The generation (sequence number) of the superblock from which the record of the mirror on this
	 * node's local disk was last updated; 0: none.
	 */
	uint64_t generation;
	uint64_t renewed_ns;
	/*
	 * For each leg, the sequence number of the last read of its heartbeats that was compared with the
	 * record of the mirror on this node's local disk.
	 */
	uint64_t readings[LEGS];
	/*
	 * True if the record of the mirror on this node's local disk needs an update, because the disks have
	 * new heartbeats of a node that is no longer in the cluster.
	 */
	bool lacks_heartbeats;
	/*
	 * `leaving` has the legs that the record on this node's local disk flags as about to fall out of
	 * sync. `decision` is the generation (sequence number) of the superblock that is expected to take
	 * them out.
	 */
	uint64_t decision;
	leg_set_t leaving;
};

/*
 * Call after an activation has searched for the disks, even though it may still fail. If the disks have a
 * later epoch than this node's local record, the record notes that epoch and its disks in sync as the latest
 * that it has heard of (the "horizon" of protocol/RECORDS).
 */
void recording_note_found(const struct context *context);

/*
 * Updates this node's local record of which disks are in sync. Call while the mirror is in use, before the
 * leader takes a step.
 */
void recording_advance(const struct context *context);

/*
 * Call when this node stops using the mirror. Adds the count of its last heartbeat on each disk to its local
 * record of the mirror.
 */
void recording_end(const struct context *context);

/*
 * True while the leader must not decide the proposed leg change, because no node has recorded on its local
 * disk yet which disks the change takes out of sync. Without that record, --start-after could later start the
 * mirror on such a disk as if it were current.
 */
bool recording_is_awaited(const struct context *context);

void recording_check_waits(const struct context *context);

#endif
