/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Which leg changes are possible, and who has voted for the current proposal. */
#ifndef DAEMON_CORE_MANAGED_LEGS_RULES_H
#define DAEMON_CORE_MANAGED_LEGS_RULES_H

#include "daemon/core/managed/metadata/context.h"

/* True if the change has another disk for its leg than the superblock records. */
bool rules_is_new_disk(const struct context *context, const struct leg_change *change);

/* True if a member requests that the mirror have one writer, which ends the shared mode. */
bool rules_one_writer_is_requested(const struct context *context);

/*
 * True if the daemons of all members know the setting for one writer. It is not requested before, because a
 * leader of release 0.7 would store it without the flag that keeps that release from using the mirror.
 */
bool rules_all_know_one_writer(const struct context *context);

/* Why the mirror cannot take these settings now; NULL if it can. */
const char *rules_settings_obstacle(const struct context *context, const struct upkeep_settings *settings);

#define UNCONVERTED_TEXT                                                                                     \
	"the mirror still has format 1, which cannot do that. It is converted once all nodes that use it "   \
	"are reachable. Next: mirrorlogctl status"

/* True if the mirror still has format 1, and that format cannot express the change. */
bool rules_need_conversion(const struct context *context, const struct leg_change *change);

/*
 * True if the change would replace a leg whose disk has been removed, leaving an empty entry. Such a
 * replacement could never end, and would remove the next disk that the leg is given.
 */
bool rules_replaces_removed_disk(const struct context *context, const struct leg_change *change);

/*
 * Returns the legs that may be failed now. That excludes the source during a log reconnect, when only the
 * source has all data (hazard K2), except in the ballot of `activate --degraded`.
 */
leg_set_t rules_failable_legs(const struct context *context);

bool rules_allow(const struct context *context, const struct leg_change *change);

/* Returns the change that fails `legs`, which must not be empty. */
struct leg_change rules_failure_of(const struct context *context, leg_set_t legs);

/* Returns `failure`, extended so that it also fails the member legs among `legs`. */
struct leg_change rules_widen(const struct context *context, struct leg_change failure, leg_set_t legs);

/*
 * True if a node has deactivated the mirror with regions left to resync, and its slot is not recovered yet.
 */
bool rules_slot_awaits_recovery(const struct context *context);

/*
 * True if every slot is unused, recovered, or that of a running member, and no log reconnect is open. A
 * joining node does not qualify, because it could not store its vote on a new leg.
 */
bool rules_slots_are_accounted_for(const struct context *context);

/*
 * True if the source works, and may have data that the other legs in sync lack, because a node is unreachable
 * or its slot awaits recovery. The source is then neither failed by a command nor removed.
 */
bool rules_source_is_needed(const struct context *context);

/*
 * Returns the node's change request if it is valid: made in the current epoch, and possible now. Otherwise
 * returns NULL.
 */
const struct leg_change *rules_request_of(const struct context *context, node_id_t node);

/* Returns the nodes that have a valid change request, as rules_request_of() defines it. */
node_set_t rules_requesting(const struct context *context);

/* Returns the legs that the node requests to fail, if its request is valid (rules_request_of()). */
leg_set_t rules_legs_failed_by(const struct context *context, node_id_t node);

/* Returns a valid request (rules_request_of()) of any member to fail the leg; NULL if there is none. */
const struct leg_change *rules_failure_request(const struct context *context, unsigned leg);

/* Returns the legs that any member has a valid request (rules_request_of()) to fail. */
leg_set_t rules_failing_legs(const struct context *context);

/* True if the node's request to fail a leg comes from an administrator's command, and not from an error. */
bool rules_is_command(const struct context *context, node_id_t node);

/*
 * Returns why the members request to fail the leg. If some report an error and another a command, the cause
 * is the command.
 */
enum failure_cause rules_failure_cause(const struct context *context, unsigned leg);

/*
 * Returns a member's request to record settings, the result of a verify, or flaws in the next superblock;
 * NULL if there is none.
 */
const struct record_upkeep *rules_upkeep_request(const struct context *context);

/*
 * True if this node or another member has regions in its resync bitmap. The second function asks that only of
 * `nodes`.
 */
bool rules_resync_is_pending(const struct context *context);
bool rules_have_resync_bits(const struct context *context, node_set_t nodes);

/* True if the node's slot is in use, and its header has a vote for the current proposal. */
bool rules_has_voted(const struct context *context, node_id_t node);

/* Returns the lowest node whose vote the proposal still needs; NODE_NONE if all votes are in. */
node_id_t rules_missing_voter(const struct context *context);

/* Returns all nodes whose vote the proposal still needs. */
node_set_t rules_missing_voters(const struct context *context);

/*
 * Returns a node whose vote is still missing after the proposal has been open for REACTION_NS; otherwise
 * NODE_NONE.
 */
node_id_t rules_late_node(const struct context *context);

#endif
