/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Decides whether a joining node may begin to write to its disks. It may see a clone of the disks, or another
 * host may be using them under its node ID. The superblocks look valid in both cases.
 *
 * So the joining node broadcasts a random challenge, which the active nodes answer by writing heartbeats that
 * it must then find on its disks. The heartbeats under its own ID must not advance meanwhile. See "Joining an
 * active mirror" in protocol/HEARTBEAT.
 *
 * Example: node 2 is given yesterday's clone of leg 1. Node 1 writes its heartbeat to the original, so node 2
 * rejects the clone.
 */
#ifndef DAEMON_CORE_MANAGED_DISCOVERY_ADMISSION_H
#define DAEMON_CORE_MANAGED_DISCOVERY_ADMISSION_H

#include "daemon/core/managed/condition.h"

struct admission {
	struct machine state;
	uint64_t challenge;
	uint64_t begun_ns, verify_ns;
	bool vouched; /* an admitted node has answered this node's challenge */
	bool had_disk[LEGS];
	bool had_writer; /* a host outside the group was seen writing heartbeats */

	/*
	 * Once this node is admitted, it answers the challenges of others. For the challenges in `answering`,
	 * it has started the heartbeat round `round` at `round_ns`. `answered` has the challenges that its
	 * broadcast answers, and `receipts` the receipts in that broadcast.
	 */
	uint64_t answering, round, round_ns, answered;
	struct heartbeat_receipt receipts[LEGS];
};

void admission_init(struct admission *admission);

/*
 * Call before the disks are chosen again. The admission starts over unless it was granted. It also starts
 * over if the mirror is inherited and has no devices.
 */
void admission_reset(const struct context *context);

enum admission_result {
	ADMISSION_PENDING,
	ADMISSION_GRANTED,   /* this node may write, and its heartbeats have started */
	ADMISSION_REJECTED,  /* a disk has failed the heartbeat check, or an outsider wrote */
	ADMISSION_DIVERGED,  /* split brain: a running node uses other disks */
	ADMISSION_DUPLICATE, /* another host with this machine id has the mirror active */
	/* A host that cannot join this group has the mirror active; `ret_wait` names its node ID. */
	ADMISSION_STRANGER,
};

/*
 * Begins or continues the admission of this node. With ADMISSION_PENDING, `ret_wait` has the reason for the
 * wait, or CONDITION_NONE.
 */
enum admission_result admission_request(const struct context *context, struct condition *ret_wait);

/*
 * Returns ADMISSION_GRANTED if no host outside the group is writing heartbeats to the disks, or if this node
 * has devices already. An activation repeats this check after it has written its slot header.
 */
enum admission_result admission_check_outsiders(const struct context *context, struct condition *ret_wait);

/* Returns a running node that uses none of this node's member disks, or NODE_NONE. */
node_id_t admission_diverged_node(const struct context *context);

/* Answers the challenges of joining nodes. Returns true if it has started heartbeats for that. */
bool admission_advance(const struct context *context);

/* Returns the record to broadcast: this node's challenge while it joins, and later its answer. */
struct record_heartbeat admission_record(const struct context *context);

/*
 * Call with another node's record before it is applied to the replicated state. If a receipt has changed
 * although the record answers no new challenge, that node has rejected the disk. This node then checks the
 * disk at once.
 */
void admission_record_arrives(const struct context *context, node_id_t node,
			      const struct record_heartbeat *record);

/*
 * True if this node may write its slot: a disk has passed a heartbeat check since the admission, the devices
 * exist, or no disk works. The further check is needed because a duplicate of this node may have taken the
 * slot while the admission waited for a slow disk.
 */
bool admission_is_confirmed(const struct context *context);

void admission_check_waits(const struct context *context);

#endif
