/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Which leg changes are possible, and who has voted for the current proposal. */
#ifndef DAEMON_CORE_MANAGED_LEGS_RULES_H
#define DAEMON_CORE_MANAGED_LEGS_RULES_H

#include "daemon/core/managed/metadata/context.h"

/* True if the leg change brings in a new disk: it names another disk for its leg than the superblock does. */
bool rules_is_new_disk(const struct context *context, const struct leg_change *change);

/* True if a node requests that a shared mirror be limited to one writer. */
bool rules_one_writer_is_requested(const struct context *context);

/*
 * True if all daemons in the CPG group know the setting that limits a mirror to one writer. No node requests
 * the setting until then, because release 0.7 does not enforce it. A superblock with the setting must have a
 * feature flag that makes 0.7 refuse the mirror, and a leader of that release would omit the flag.
 */
bool rules_all_know_one_writer(const struct context *context);

/* Why the mirror cannot take these settings now; NULL if it can. */
const char *rules_settings_obstacle(const struct context *context, const struct upkeep_settings *settings);

#define UNCONVERTED_TEXT                                                                                     \
	"the mirror still has format 1, which cannot do that. It is converted once all nodes that use it "   \
	"are reachable. Next: mirrorlogctl status"

/* True if the superblock still has the old on-disk format (version 1), which cannot express the change. */
bool rules_need_conversion(const struct context *context, const struct leg_change *change);

/*
 * True if the change would add a replacement for a leg that has been removed meanwhile, so that the leg's
 * entry in the superblock has no disk. Such a change must be refused. A replacement ends by removing the disk
 * of that entry, so it would either never end, or remove the next disk that gets the entry.
 */
bool rules_replaces_removed_disk(const struct context *context, const struct leg_change *change);

/*
 * Returns the legs that may be failed now. The source is excluded while a node's kernel is reconnecting its
 * log to the daemon, because the kernel may then write to the source alone (hazard K2). Only `activate
 * --degraded` may fail the source even then.
 */
leg_set_t rules_failable_legs(const struct context *context);

bool rules_allow(const struct context *context, const struct leg_change *change);

/* Returns the change that fails `legs`, which must not be empty. */
struct leg_change rules_failure_of(const struct context *context, leg_set_t legs);

/*
 * Returns the leg change `failure`, extended so that it also fails those of `legs` that have not failed yet.
 */
struct leg_change rules_widen(const struct context *context, struct leg_change failure, leg_set_t legs);

/*
 * True if a node has deactivated the mirror with regions left to resync, and no other node has taken over
 * those regions from its slot yet.
 */
bool rules_slot_awaits_recovery(const struct context *context);

/*
 * True if every slot is unused, has been taken over by another node, or belongs to a node that runs the
 * mirror and is in the CPG group. A node that is still joining does not qualify, because it could not store
 * its vote on a new leg. The result is also false while a node's kernel is reconnecting its log to the
 * daemon.
 */
bool rules_slots_are_accounted_for(const struct context *context);

/*
 * True if the source works, and may have data that the other legs in sync lack, because a node is unreachable
 * or the regions in the slot of a dead or departed node have not been taken over yet. The source is then
 * neither failed by a command nor removed.
 */
bool rules_source_is_needed(const struct context *context);

/*
 * Returns the leg change that the node requests, if it is valid: made in the current epoch, and possible now.
 * Otherwise returns NULL.
 */
const struct leg_change *rules_request_of(const struct context *context, node_id_t node);

/*
 * Returns the nodes that have requested a leg change in this epoch that is still possible
 * (rules_request_of()).
 */
node_set_t rules_requesting(const struct context *context);

/*
 * Returns the legs that the node requests to fail, if that request is of this epoch and still possible
 * (rules_request_of()).
 */
leg_set_t rules_legs_failed_by(const struct context *context, node_id_t node);

/* Returns any node's request to fail the leg, if it is of this epoch and still possible; otherwise NULL. */
const struct leg_change *rules_failure_request(const struct context *context, unsigned leg);

/* Returns the legs that any node requests to fail, by a request of this epoch that is still possible. */
leg_set_t rules_failing_legs(const struct context *context);

/* True if the node's request to fail a leg comes from an administrator's command, and not from an error. */
bool rules_is_command(const struct context *context, node_id_t node);

/*
 * Returns why the nodes request to fail the leg. If some report an error and another a command, the cause is
 * the command.
 */
enum failure_cause rules_failure_cause(const struct context *context, unsigned leg);

/*
 * Returns a node's request to record new values in the next superblock: settings, the result of a comparison
 * of the legs (`verify`), or the list of the legs' bad blocks. Returns NULL if there is no such request.
 */
const struct record_upkeep *rules_upkeep_request(const struct context *context);

/*
 * True if this node or another one in the CPG group has regions left to resync. rules_have_resync_bits()
 * considers only `nodes`.
 */
bool rules_resync_is_pending(const struct context *context);
bool rules_have_resync_bits(const struct context *context, node_set_t nodes);

/* True if the node's slot is in use, and its header has a vote for the current proposal. */
bool rules_has_voted(const struct context *context, node_id_t node);

/*
 * Returns the lowest ID of a node whose vote the proposed leg change still needs; NODE_NONE if all votes are
 * in.
 */
node_id_t rules_missing_voter(const struct context *context);

/* Returns all nodes whose vote the proposal still needs. */
node_set_t rules_missing_voters(const struct context *context);

/*
 * Returns a node whose vote is still missing after the proposal has been open for REACTION_NS; otherwise
 * NODE_NONE.
 */
node_id_t rules_late_node(const struct context *context);

#endif
