/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Ensures that only one node of the cluster runs a task: the automatic re-add or replacement of a failed leg
 * (healing), or a scheduled comparison of the legs (a verify). A node broadcasts a claim to the task, and the
 * total order of CPG decides between claims (protocol/model/claim.pml).
 */
#ifndef DAEMON_CORE_MANAGED_UPKEEP_CLAIM_H
#define DAEMON_CORE_MANAGED_UPKEEP_CLAIM_H

#include "daemon/core/managed/metadata/context.h"

/*
 * Why this node can neither take on a task that only one node may run, nor have the superblock updated now;
 * NULL if it can.
 */
const char *claim_refusal(const struct context *context);

/* Another node that has broadcast that it runs the task, or is about to; NODE_NONE if there is none. */
node_id_t claim_other_node(const struct context *context, enum upkeep_task task);

/*
 * True if CPG has delivered this node's claim to run the task, and has not delivered its withdrawal. A new
 * claim must wait until this is false, or the previous claim, whose withdrawal may be in flight, would pass
 * for the new one.
 */
bool claim_is_delivered(const struct context *context, enum upkeep_task task);

enum claim_verdict { CLAIM_PENDING, CLAIM_WON, CLAIM_LOST };
enum claim_verdict claim_judge(const struct context *context, enum upkeep_task task);

#endif
