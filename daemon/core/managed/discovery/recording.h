/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Keeps the node record of a mirror in use up to date (protocol/RECORDS; protocol/model/safe_start.pml). */
#ifndef DAEMON_CORE_MANAGED_DISCOVERY_RECORDING_H
#define DAEMON_CORE_MANAGED_DISCOVERY_RECORDING_H

#include "daemon/core/managed/metadata/context.h"

struct recording {
	struct own_record *own; /* this node's record; NULL until the mirror is in use */
	uint64_t generation;	/* the generation whose legs were last recorded; 0: none */
	uint64_t renewed_ns;
	/* For each leg, the number of the heartbeat read that was last compared with the record. */
	uint64_t readings[LEGS];
	/* The disks have heartbeats of a node outside the cluster that the record does not count yet. */
	bool lacks_heartbeats;
	/* The generation of the expected decision for which the legs in `leaving` were recorded. */
	uint64_t decision;
	leg_set_t leaving;
};

/*
 * Call after the search of an activation, even though that activation may still fail. If the disks have a
 * later epoch than this node's record, that epoch becomes the record's horizon (RECORDS).
 */
void recording_note_found(const struct context *context);

/* Updates the node record. Call while the mirror is in use, before the leader takes a step. */
void recording_advance(const struct context *context);

/* Call when this node stops using the mirror. Adds the last heartbeat receipts to the node record. */
void recording_end(const struct context *context);

/*
 * True while the leader must not decide the proposal, because no stored node record shows yet which disks it
 * takes out of sync. Such a disk could later pass as current in a safe start.
 */
bool recording_is_awaited(const struct context *context);

void recording_check_waits(const struct context *context);

#endif
