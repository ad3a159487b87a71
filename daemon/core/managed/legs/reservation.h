/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The disk-preparation lock, here called the reservation. mirrorlogctl needs it to write the metadata of a
 * disk that is to join, because another command or a late write could overwrite that metadata.
 *
 * The node broadcasts a request, and a ballot records it in the superblock. The node then asks all members of
 * the group to wait for their in-flight writes to the disk, which is called a drain (node/drain.h). It
 * answers mirrorlogctl when all have done so and no node is unreachable. It withdraws the request when that
 * process has exited.
 *
 * Example: a heartbeat of node 2 hangs on a disk that is then failed. `re-add` on node 1 waits until that
 * write has ended.
 */
#ifndef DAEMON_CORE_MANAGED_LEGS_RESERVATION_H
#define DAEMON_CORE_MANAGED_LEGS_RESERVATION_H

#include "daemon/core/managed/dm/devices.h"

/*
 * The message that refuses a command because another node holds the lock to prepare a disk. Its argument is
 * the ID of that node.
 */
#define RESERVATION_HELD_TEXT "node %u runs a mirrorlogctl that is preparing a disk. Repeat the command"

struct reservation {
	const struct context *context;
	const struct devices *devices;
	struct record_reservation record;

	/* The command that waits for the lock to prepare a disk (the reservation); 0: none. */
	uint64_t command;
	uint64_t begun_ns, headers_ticket;
	/*
	 * The mirror's legs when this daemon last allowed mirrorlogctl to write the metadata of a joining
	 * disk; 0 if it never has. A comparison with the present legs shows whether one was removed since.
	 */
	leg_set_t listed;

	/*
	 * The state of the poll that detects the exit of mirrorlogctl. A new command makes the result of a
	 * pending poll obsolete.
	 */
	enum { POLL_NONE, POLL_PENDING, POLL_OBSOLETE } poll;
	uint64_t poll_ns, polling_since_ns;
	/*
	 * True if a local mirrorlogctl may still be preparing a disk without holding the lock for that (the
	 * reservation): this node has lost the lock since, or the previous daemon had granted it.
	 */
	bool inherits_tool;
};

/* --- for the leader --- */

/*
 * The node in the CPG group that holds the lock to prepare a disk (the reservation); NODE_NONE if there is
 * none.
 */
node_id_t reservation_holder(const struct context *context);

/*
 * False if the leg change that `node` requests must be refused, because it would add a disk to the mirror
 * while another node holds the cluster-wide lock to prepare disks. The holder's mirrorlogctl may be writing
 * to that disk.
 */
bool reservation_allows(const struct context *context, node_id_t node, const struct leg_change *change);

/*
 * If no node holds the lock to prepare a disk (the reservation) and one has requested it, grant the lock by
 * recording that request in the superblock `next`, and return true.
 */
bool reservation_prepare_superblock(const struct context *context, struct superblock *next);

/* --- for mirrorlogctl on this node --- */

/*
 * Request the cluster-wide lock to prepare a disk (the reservation) for the local mirrorlogctl. Returns NULL
 * if the command will be answered, or why it is refused. If this node already holds the reservation, it keeps
 * it, and waits again for all nodes' in-flight writes to the disk.
 */
const char *reservation_start(struct reservation *reservation, const struct uuid *target, uint64_t command);

/*
 * True if a local mirrorlogctl is still waiting for the cluster-wide lock to prepare a disk (the
 * reservation). That process already holds this node's file lock, but is not writing to the disk yet.
 */
bool reservation_is_awaited(const struct reservation *reservation);

void reservation_inherit(struct reservation *reservation);

/*
 * True if a mirrorlogctl on this node may be writing metadata to a disk that is to join. The node must not
 * release its slot meanwhile. If this daemon ended, only the slot in use would keep commands on other nodes
 * from preparing a disk at the same time.
 */
bool reservation_has_tool(const struct reservation *reservation);

bool reservation_advance(struct reservation *reservation);
void reservation_polled(struct reservation *reservation, bool tool_runs);

struct record_reservation reservation_record(const struct reservation *reservation);

/* --- for another command's wait for in-flight writes --- */

/*
 * Returns DRAIN_DONE if this node will start no more I/O to any disk that has failed, or is not a leg at all,
 * in the superblock with that `generation`. Any other value says what the node still waits for.
 */
enum drain_state reservation_drain_state(const struct reservation *reservation, uint64_t generation);

void reservation_check_waits(const struct reservation *reservation);

#endif
