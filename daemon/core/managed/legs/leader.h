/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The leader of leg changes: chooses the ballots that this node runs, and counts their votes.
 *
 * The nodes' broadcasts select one leader, but only so that two nodes do not keep overriding each other's
 * ballots. The disks are authoritative, and a new leader continues from them alone.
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
	/* How many ballots this node has begun in one epoch to override (outbid) a ballot of another node. */
	unsigned outbids;
	/* The earliest time at which this node may again override another node's ballot. */
	uint64_t outbid_ns;
	/*
	 * A superblock generation of the epoch in which this node has overridden other nodes' ballots
	 * `outbids` times. In any other epoch, that count is taken as 0.
	 */
	uint64_t outbid;
	/*
	 * During a ballot that limits a shared mirror to one writer, this node broadcasts a request for that
	 * limit, and waits until CPG has delivered it. This number identifies the wait for
	 * nodes_view_is_checked(); 0 if the wait has not begun.
	 */
	uint64_t report_ticket;
};

/*
 * True if this node can lead a ballot. The node broadcasts this, and the node with the lowest ID that can
 * lead is the leader.
 */
bool leg_leader_is_eligible(const struct leader *leader);

bool leg_leader_advance(struct leader *leader);

#endif
