/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A joining node may see a clone of the disks, or another host may use them under its identity. Both look valid.
 *
 * So before it writes, the active nodes must answer its challenge with heartbeats on those disks, and the heartbeats under its
 * own ID must stand still. See "Joining an active mirror" in protocol/HEARTBEAT.
 *
 * Example: node 2 is given yesterday's clone of leg 1. Node 1 writes its answer to the original, so node 2 rejects the clone.
 */
#ifndef DAEMON_CORE_MANAGED_METADATA_ADMISSION_H
#define DAEMON_CORE_MANAGED_METADATA_ADMISSION_H

#include "daemon/core/managed/condition.h"

struct admission {
	struct machine state;
	uint64_t challenge;
	uint64_t begun_ns, verify_ns;
	bool vouched; /* an admitted node has answered */
	bool had_disk[LEGS];
	bool had_writer; /* outside the group */

	/* As an admitted node: the challenges that `round` of heartbeats is for, and those that were answered. */
	uint64_t answering, round, round_ns, answered;
	struct heartbeat_receipt receipts[LEGS];
};

void admission_init(struct admission *admission);

/* The disks are chosen again. A granted admission remains, unless the mirror is inherited and has no devices. */
void admission_reset(const struct context *context);

enum admission_result {
	ADMISSION_PENDING,
	ADMISSION_GRANTED,   /* heartbeats have started */
	ADMISSION_REJECTED,  /* a disk is not what it seemed, or may have changed */
	ADMISSION_DIVERGED,  /* see admission_diverged_node() */
	ADMISSION_DUPLICATE, /* another host with this machine id has the mirror active */
	ADMISSION_STRANGER,  /* so has a host that cannot join this group; `ret_wait` names it */
};

/* Begin or continue. With ADMISSION_PENDING, `ret_wait` tells why, or is CONDITION_NONE. */
enum admission_result admission_request(const struct context *context, struct condition *ret_wait);

/* Whether hosts outside the group let this node activate. An activation asks again after it has written its slot header. */
enum admission_result admission_check_outsiders(const struct context *context, struct condition *ret_wait);

/* A running node that uses none of the disks of this node's superblock; NODE_NONE if there is none. */
node_id_t admission_diverged_node(const struct context *context);

/* Answer the challenges of joining nodes. */
bool admission_advance(const struct context *context);

/* What this node broadcasts. */
struct record_heartbeat admission_record(const struct context *context);

/* Call before the replica takes the record. A new receipt without a new answer is for a rejected disk, which is checked at once. */
void admission_record_arrives(const struct context *context, node_id_t node,
			      const struct record_heartbeat *record);

/* A duplicate node may have taken the slot while the admission waited for a slow disk. So a later check must pass before it is written. */
bool admission_is_confirmed(const struct context *context);

void admission_check_waits(const struct context *context);

#endif
