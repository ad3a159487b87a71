/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * When a mirror with superblocks of version 1 gets its first ballot, which converts it. Older daemons cannot use it after that.
 * Until then this daemon votes when one of them leads, and writes no superblock.
 */
#ifndef DAEMON_CORE_MANAGED_LEGS_CONVERSION_H
#define DAEMON_CORE_MANAGED_LEGS_CONVERSION_H

#include "daemon/core/managed/metadata/context.h"

/* A member with an older daemon leads this mirror, or would. */
bool conversion_yields_lead(const struct context *context);

/* A node that may be running the mirror under an older daemon, so that no ballot may begin; NODE_NONE if there is none. */
node_id_t conversion_obstacle(const struct context *context);

/* Nothing shows an older daemon in the cluster, so the mirror is converted although no superblock has to be written. */
bool conversion_is_due(const struct context *context);

/*
 * The first record of version 2 is in flight, or was not read back yet. It would hide what an older daemon commits
 * meanwhile, so this node must remain one whose vote that daemon needs and does not get.
 */
bool conversion_is_writing(const struct context *context);

/* For the same reason, before a ballot. Returns the slot version that has withdrawn a vote for an older leader; 0 after conversion. */
uint64_t conversion_withdraw_vote(const struct context *context);

#endif
