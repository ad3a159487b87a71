/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Two nodes that mount one file system destroy it. So unless a mirror is shared, only one node, the writer,
 * has its device NAME. The others stand by (protocol/WRITER).
 *
 * A node claims the writer's role in its slot header, and creates NAME only if a later read shows no other
 * claim. It marks itself as a standby only after NAME is gone. A dead writer loses the role when another node
 * takes over its slot.
 *
 * Example: nodes 1 and 2 claim the role together. At least one finds the other's claim and withdraws its own.
 * If both do, node 1 tries again first.
 */
#ifndef DAEMON_CORE_MANAGED_MIRROR_ROLE_H
#define DAEMON_CORE_MANAGED_MIRROR_ROLE_H

#include "daemon/core/managed/dm/devices.h"

struct role_change {
	struct context *context;
	struct devices *devices;
	bool inherits_device; /* the previous daemon has left the device NAME */
	/* `demote` has taken the device NAME from this node, although the mirror is shared. */
	bool is_demoted;

	uint64_t command; /* the token of the waiting `promote` or `demote`; 0: none */
	enum role wanted, previous;
	uint64_t begun_ns;
	bool had_role;	 /* This node already had the wanted role when `promote` or `demote` began. */
	bool is_undoing; /* `promote` has timed out, and the device NAME is being removed */

	/* The version of this node's slot in which it last claimed or gave up the writer's role. */
	uint64_t slot_version;
	/* The superblock's generation (version) when this node began to claim the writer's role. */
	uint64_t generation;
	/*
	 * These identify the reads of the slot headers and of the superblocks with which this node looks for
	 * other writers; 0: no read is in progress.
	 */
	uint64_t headers_ticket, superblock_ticket;
	/*
	 * The leg from which the slot headers were read after this node claimed the writer's role. Its disk
	 * must pass a heartbeat check. LEGS: none yet.
	 */
	unsigned verified_leg;
	/* The time of the next attempt to claim the writer's role, and that of the first failed attempt. */
	uint64_t retry_ns, waiting_ns;
};

/*
 * Chooses this node's initial role, writer or standby, in an activation or after a restart of the daemon.
 * `header` is the slot header that was read from the disk; its standby flag is adjusted.
 */
void role_load(struct role_change *change, struct slot_header *header);

/*
 * Begins `promote` or `demote`. Returns NULL if the command will be answered; otherwise the reason why it is
 * refused.
 */
const char *role_start(struct role_change *change, enum role wanted, uint64_t command);

/*
 * Call this when the client of a command has gone. A promotion that still waits is cancelled, because nobody
 * would expect this node to become the writer later.
 */
void role_command_ended(struct role_change *change, uint64_t command);

/*
 * Call this before each step. It sets `role_is_lost` in the context if this node was declared dead while it
 * was the only writer.
 */
void role_watch(struct role_change *change);

bool role_advance(struct role_change *change);

/* True if the status should show this node as a standby, which is a node without the device NAME. */
bool role_is_standby(const struct role_change *change);

/*
 * Returns the role, such as writer or standby, that this node broadcasts. The node reports itself as a
 * standby only once its slot header says so.
 */
struct record_role role_record(const struct context *context);

#endif
