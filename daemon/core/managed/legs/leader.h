/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The coordinator of the two-phase commit that changes a leg. It is the only writer of superblocks.
 *
 * It writes a superblock with the proposal, and collects the acknowledgements from the slot headers (participant.h). Then it
 * writes one with the new state, or aborts. The disks are authoritative: a new leader continues from the superblock alone.
 */
#ifndef DAEMON_CORE_MIRROR_LEGS_LEADER_H
#define DAEMON_CORE_MIRROR_LEGS_LEADER_H

#include "daemon/core/managed/legs/follow.h"
#include "daemon/core/managed/legs/grow.h"
#include "daemon/core/managed/legs/rebuild_check.h"
#include "daemon/core/managed/legs/survivor.h"

struct leader {
	const struct context *context;
	const struct follow *follow;
	struct grow *grow;
	struct rebuild_check *check;
	const struct survivor *survivor;
	struct machine state;
};

void leg_leader_init(struct leader *leader, const struct context *context, const struct follow *follow,
		     struct grow *grow, struct rebuild_check *check, const struct survivor *survivor);

/* This node could lead, if it is the lowest that can. */
bool leg_leader_is_eligible(const struct context *context);

bool leg_leader_advance(struct leader *leader);

#endif
