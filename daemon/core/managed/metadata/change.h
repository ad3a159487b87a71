/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * This node's request for a leg change. The request is broadcast, and the leader (legs/leader.c) turns it
 * into a proposal.
 */
#ifndef DAEMON_CORE_MANAGED_METADATA_CHANGE_H
#define DAEMON_CORE_MANAGED_METADATA_CHANGE_H

#include "daemon/core/managed/metadata/context.h"

struct change {
	struct leg_change request;
	uint64_t command; /* the ID of the administrator's command that waits for the leg change; 0: none */
	uint64_t proposal_ns, first_round_ns;
};

/* This node's request for a leg change. Its field `wanted` is false if there is none. */
const struct leg_change *change_request(const struct context *context);

/* Set this node's request for a leg change. Any previous request must have been withdrawn. */
void change_set(const struct context *context, const struct leg_change *request);

/*
 * Make an administrator's command wait for the leg change that this node requests. The command is answered
 * when the request is withdrawn.
 */
void change_set_command(const struct context *context, uint64_t command);
bool change_has_command(const struct context *context);

/*
 * Withdraw this node's request for a leg change, which no ballot can decide any more. A waiting command
 * succeeds if the change has happened, and otherwise fails with the message `why`.
 */
void change_end(const struct context *context, const char *why);

/*
 * Withdraw this node's request for a leg change, although a ballot may still decide it: a leader may have
 * proposed it, even if this node has not read the proposal yet. Unless the change has happened, a command
 * that waits for it fails with the message `why`, and reports that the outcome is still open.
 */
void change_abandon(const struct context *context, const char *why);

/*
 * Request the rebuild of a leg in sync other than the source, because a kernel may have written to the source
 * alone. The caller must have durably recorded in this node's slot that all regions need a resync. Returns
 * true once only the source is in sync.
 */
bool change_request_rebuild(const struct context *context);

/*
 * The nodes among `nodes` that request to fail one of `legs`. The caller chooses which requests count, by
 * passing one of these sets:
 *
 *   ~nodes_left_behind()  Requests that no decision has overruled. They show that a disk has just had an
 *                         error, even to a node that is in another epoch or has no superblock yet.
 *   ~nodes_resigned()     Requests on which their node may still act.
 *   nodes_in_epoch()      Requests that refer to the present legs. A request of another epoch may be
 *                         impossible in this one.
 *   rules_requesting()    Requests of this epoch that a leader may propose now (legs/rules.h).
 */
node_set_t change_nodes_failing(const struct context *context, node_set_t nodes, leg_set_t legs);

/* The legs that these nodes request to fail. */
leg_set_t change_legs_failed_by(const struct context *context, node_set_t nodes);

/* True if, in this epoch, some node has requested or the leader has proposed to fail a leg. */
bool change_failure_is_pending(const struct context *context);

/* The legs whose failure is requested or proposed in this epoch, except a leg that is being removed. */
leg_set_t change_pending_failures(const struct context *context);

/*
 * change_note_proposal() records that this node switches to another superblock now, and change_proposal_ns()
 * returns that time. If the superblock proposes a leg change, this is when the node first saw that ballot.
 * `is_further_round` is true if the previous superblock had a proposal in the same epoch.
 */
void change_note_proposal(const struct context *context, bool is_further_round);
uint64_t change_proposal_ns(const struct context *context);

/*
 * When this node first saw a proposed leg change in this epoch. Further ballots in the same epoch do not
 * change this time.
 */
uint64_t change_first_round_ns(const struct context *context);

void change_check_invariants(const struct context *context);

#endif
