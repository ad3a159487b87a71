/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The leader of leg changes: chooses the ballots that this node runs, and counts their votes.
 *
 * The reports in the CPG group select one leader, but only so that two nodes do not keep outbidding each
 * other. The disks are authoritative, and a new leader continues from them alone.
 */
#ifndef DAEMON_CORE_MANAGED_LEGS_LEADER_H
#define DAEMON_CORE_MANAGED_LEGS_LEADER_H

#include "daemon/core/managed/legs/ballot.h"
#include "daemon/core/managed/legs/grow.h"
#include "daemon/core/managed/legs/rebuild_check.h"
#include "daemon/core/managed/legs/survivor.h"

struct leader {
	const struct context *context;
	struct ballot *ballot;
	struct grow *grow;
	struct rebuild_check *check;
	const struct survivor *survivor;
	unsigned outbids;   /* how many ballots this node has begun against a higher one, in one epoch */
	uint64_t outbid_ns; /* the earliest time for the next ballot against a higher one */
	uint64_t outbid;    /* a generation of the epoch for which `outbids` counts */
	/*
	 * In a ballot that ends the shared mode, the ticket that shows when this node's request has been
	 * delivered (nodes_check_view()); 0: none yet.
	 */
	uint64_t report_ticket;
};

/*
 * True if this node can lead a ballot. The node broadcasts this, and the lowest node that can lead is the
 * leader.
 */
bool leg_leader_is_eligible(const struct leader *leader);

bool leg_leader_advance(struct leader *leader);

#endif
