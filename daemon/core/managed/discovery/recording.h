/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Keeps the node record of a mirror in use up to date (protocol/RECORDS; protocol/model/safe_start.pml). */
#ifndef DAEMON_CORE_MANAGED_DISCOVERY_RECORDING_H
#define DAEMON_CORE_MANAGED_DISCOVERY_RECORDING_H

#include "daemon/core/managed/metadata/context.h"

struct recording {
	struct own_record *own; /* NULL until the mirror is in use */
	uint64_t generation;	/* of the superblock whose legs were last recorded; 0: none */
	uint64_t renewed_ns;
	uint64_t readings[LEGS]; /* of heartbeats, as last compared with the record */
	bool lacks_heartbeats;	 /* of a node outside the cluster */
	uint64_t decision;	 /* for which these legs were recorded */
	leg_set_t leaving;
};

/* After the search of an activation, which may yet fail: a later epoch on the disks becomes the record's horizon. */
void recording_note_found(const struct context *context);

/* While the mirror is in use, before the leader takes a step. */
void recording_advance(const struct context *context);

/* Records the last receipts. */
void recording_end(const struct context *context);

/* The proposal must not be decided yet, because a disk that it leaves behind could later pass as current. */
bool recording_is_awaited(const struct context *context);

void recording_check_waits(const struct context *context);

#endif
