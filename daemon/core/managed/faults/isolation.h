/* SPDX-License-Identifier: GPL-2.0-or-later */
/* 
 * Decides what a node does that cannot take part in a leg change because it cannot reach a disk.
 *
 * No leg changes without the consent of an active node, so that node knows that its legs are current. To stop is to consent to
 * every change, and gives up that knowledge. So the node stops only for a member that can go on, and otherwise waits.
 */
#ifndef DAEMON_CORE_MANAGED_LEGS_ISOLATION_H
#define DAEMON_CORE_MANAGED_LEGS_ISOLATION_H

#include "daemon/core/managed/legs/participant.h"

struct isolation {
	const struct context *context;
	const struct copier *copier;
	const struct ballot *ballot;
	uint64_t since_ns;    /* 0: not isolated */
	uint64_t view_ticket; /* 0: none */
	/* The last period in which it blocked other nodes. A brief retry of its disks does not end one. */
	uint64_t blocking_since_ns, blocking_until_ns;
};

/* For several seconds this node has not reached a kept leg, the current superblock, or its own range lock. */
bool isolation_is_lasting(struct isolation *isolation);

/* The result of the last such call. */
bool isolation_was_lasting(const struct isolation *isolation);

/* For an active node: it is isolated, and another one gains if it stops. */
bool isolation_must_stop(struct isolation *isolation);

#endif
