/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Ensures that only one node of the cluster runs a task: healing, or a scheduled verify. A node broadcasts a
 * claim to the task, and the total order of CPG decides between claims (protocol/model/claim.pml).
 */
#ifndef DAEMON_CORE_MANAGED_UPKEEP_CLAIM_H
#define DAEMON_CORE_MANAGED_UPKEEP_CLAIM_H

#include "daemon/core/managed/metadata/context.h"

/* Why this node can neither claim a task nor have the superblock updated now; NULL if it can. */
const char *claim_refusal(const struct context *context);

/* Another member that claims the task; NODE_NONE if there is none. */
node_id_t claim_other_node(const struct context *context, enum upkeep_task task);

/*
 * True if the replicated state has this node's claim to the task. A new claim must wait until the previous
 * one is gone from there, because its withdrawal may be in flight.
 */
bool claim_is_delivered(const struct context *context, enum upkeep_task task);

enum claim_verdict { CLAIM_PENDING, CLAIM_WON, CLAIM_LOST };
enum claim_verdict claim_judge(const struct context *context, enum upkeep_task task);

#endif
