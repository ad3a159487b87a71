/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * mirrorlogctl writes the metadata of a disk that is to join. Another command or a late write could overwrite that.
 *
 * So it needs the disk-preparation lock, here called the reservation. The node broadcasts a request, and a ballot records it in
 * the superblock. The node then starts a drain (../drain.h), and answers mirrorlogctl when all members of the group have
 * completed it and no node is unreachable. It withdraws the request when that process has exited.
 *
 * Example: a heartbeat of node 2 hangs on a disk that is then failed. `re-add` on node 1 waits until that write has ended.
 */
#ifndef DAEMON_CORE_MANAGED_LEGS_RESERVATION_H
#define DAEMON_CORE_MANAGED_LEGS_RESERVATION_H

#include "daemon/core/managed/dm/devices.h"

/* With the ID of the node. */
#define RESERVATION_HELD_TEXT "node %u runs a mirrorlogctl that is preparing a disk. Repeat the command"

struct reservation {
	const struct context *context;
	const struct devices *devices;
	struct record_reservation record;

	uint64_t command; /* that waits for the reservation; 0: none */
	uint64_t begun_ns, headers_ticket;
	leg_set_t listed; /* when this daemon last granted it; 0: never */

	/* The poll for the exit of mirrorlogctl. Another command makes its result obsolete. */
	enum { POLL_NONE, POLL_PENDING, POLL_OBSOLETE } poll;
	uint64_t poll_ns, polling_since_ns;
	bool
	    inherits_tool; /* one that had the reservation earlier, or under the previous daemon, may still run */
};

/* --- for the leader --- */

/* The member that holds the reservation; NODE_NONE if there is none. */
node_id_t reservation_holder(const struct context *context);

/* False if the node's request would bring in a disk while another node may write to it. */
bool reservation_allows(const struct context *context, node_id_t node, const struct leg_change *change);

/* Returns true if `next` gives the reservation to a node that waits for it. */
bool reservation_prepare_superblock(const struct context *context, struct superblock *next);

/* --- for mirrorlogctl on this node --- */

/* Returns NULL if the command will be answered, or why it is refused. A holder keeps its reservation, and drains again. */
const char *reservation_start(struct reservation *reservation, const struct uuid *target, uint64_t command);

/* The mirrorlogctl that has the lock on this node waits for its reservation, so it does not write. */
bool reservation_is_awaited(const struct reservation *reservation);

void reservation_inherit(struct reservation *reservation);

/* It may be preparing a disk. The node keeps its slot meanwhile, because only that makes other commands wait if the daemon ends. */
bool reservation_has_tool(const struct reservation *reservation);

bool reservation_advance(struct reservation *reservation);
void reservation_polled(struct reservation *reservation, bool tool_runs);

struct record_reservation reservation_record(const struct reservation *reservation);

/* --- for a drain --- */

/* DRAIN_DONE if this node will start no more I/O to a disk that is not a member at that generation. */
enum drain_state reservation_drain_state(const struct reservation *reservation, uint64_t generation);

void reservation_check_waits(const struct reservation *reservation);

#endif
