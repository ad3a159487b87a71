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
	/*
	 * True if a node that already uses the mirror has answered this joining node's request for new
	 * heartbeats.
	 */
	bool vouched;
	bool had_disk[LEGS];
	bool had_writer; /* a host outside the group was seen writing heartbeats */

	/*
	 * A joining node broadcasts a random number, its challenge, to ask the active nodes for new
	 * heartbeats. These fields hold this node's answer once it has joined:
	 * - `answering` is the challenge for which it last began to write heartbeats, at `round_ns`.
	 * - `round` is the number of that round of heartbeats.
	 * - `answered` is the last challenge whose heartbeats are done, which this node broadcasts.
	 * - `receipts` has the count of its last heartbeat on each disk, which it broadcasts too.
	 */
	uint64_t answering, round, round_ns, answered;
	struct heartbeat_receipt receipts[LEGS];
};

void admission_init(struct admission *admission);

/*
 * Call before an activation chooses its disks again. Restarts the checks that this node must pass before it
 * writes to the disks, unless they have passed. Even then they restart if this daemon has taken the mirror
 * over from a previous one, and the mirror has no device-mapper devices.
 */
void admission_reset(const struct context *context);

enum admission_result {
	ADMISSION_PENDING,
	ADMISSION_GRANTED, /* this node may write, and its heartbeats have started */
	/*
	 * The heartbeats on a disk show a fault, such as a rollback, or a host outside the CPG group has
	 * written to the disks.
	 */
	ADMISSION_REJECTED,
	ADMISSION_DIVERGED,  /* split brain: a running node uses other disks */
	ADMISSION_DUPLICATE, /* another host with this machine id has the mirror active */
	/*
	 * A host that cannot join the CPG group, such as one of another cluster, has the mirror active.
	 * `ret_wait` has its node ID.
	 */
	ADMISSION_STRANGER,
};

/*
 * Begins or continues the checks that this node must pass before it writes to the disks. With
 * ADMISSION_PENDING, `ret_wait` has the reason for the wait, or CONDITION_NONE.
 */
enum admission_result admission_request(const struct context *context, struct condition *ret_wait);

/*
 * Returns ADMISSION_GRANTED if no host outside the group is writing heartbeats to the disks, or if this node
 * has devices already. An activation repeats this check after it has written its slot header.
 */
enum admission_result admission_check_outsiders(const struct context *context, struct condition *ret_wait);

/* Returns a node that runs the mirror on none of this node's disks (a split brain), or NODE_NONE. */
node_id_t admission_diverged_node(const struct context *context);

/*
 * Answers the requests of joining nodes for new heartbeats. Returns true if it has started heartbeats for
 * that.
 */
bool admission_advance(const struct context *context);

/*
 * Returns the record to broadcast: while this node joins, its request for new heartbeats, and later its
 * answer to such requests of other nodes.
 */
struct record_heartbeat admission_record(const struct context *context);

/*
 * Call with another node's broadcast of its heartbeat counts, before that broadcast is stored. A node
 * normally changes those counts only to answer a joining node. Any other change means that it has found the
 * disk rolled back, so this node checks that disk at once.
 */
void admission_record_arrives(const struct context *context, node_id_t node,
			      const struct record_heartbeat *record);

/*
 * True if this node, having passed the checks for joining, may now write its slot. It must first have read
 * the heartbeats of some disk again without finding a fault. Another host with this node's ID may have taken
 * the slot while those checks waited for a slow disk. The further read is not needed if the mirror's devices
 * exist, or if no disk works.
 */
bool admission_is_confirmed(const struct context *context);

void admission_check_waits(const struct context *context);

#endif
