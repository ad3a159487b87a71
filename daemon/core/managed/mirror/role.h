/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Two nodes that mount one file system destroy it. So unless a mirror is shared, only one node, the writer, has
 * its device NAME. The others stand by (protocol/WRITER).
 *
 * A node claims the role in its slot header, and creates NAME only if a later read shows no other claim. It marks
 * itself as a standby only after NAME is gone. A dead writer loses the role when its slot is recovered.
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
	bool inherits_device; /* the previous daemon has left NAME */
	bool is_demoted;      /* by a command, although the mirror is shared */

	uint64_t command; /* 0: none */
	enum role wanted, previous;
	uint64_t begun_ns;
	bool had_role;	 /* this node had the wanted role when the command began */
	bool is_undoing; /* a promotion has timed out, and NAME is being removed */

	uint64_t slot_version;			    /* of the last change of the header */
	uint64_t generation;			    /* under which the claim was made */
	uint64_t headers_ticket, superblock_ticket; /* of the reads in progress; 0: none */
	unsigned verified_leg;	       /* from which the headers were read after the claim; LEGS: none yet */
	uint64_t retry_ns, waiting_ns; /* the next attempt, and the first that has failed */
};

/* Chooses the role of an activation or a restarted daemon, and adjusts the header that was read from its slot. */
void role_load(struct role_change *change, struct slot_header *header);

/* Begins `promote` or `demote`. Returns NULL if the command will be answered, or why it is refused. */
const char *role_start(struct role_change *change, enum role wanted, uint64_t command);

/* The client has gone. A promotion that still waits is given up, because nobody would expect it later. */
void role_command_ended(struct role_change *change, uint64_t command);

/* Call before each step. Notices that this node was declared dead while it was the only writer. */
void role_watch(struct role_change *change);

bool role_advance(struct role_change *change);

/* For the status. */
bool role_is_standby(const struct role_change *change);

/* The role as other nodes may rely on it: a node counts as a standby only once its slot header says so. */
struct record_role role_record(const struct context *context);

#endif
