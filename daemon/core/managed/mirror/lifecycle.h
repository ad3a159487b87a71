/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Moves a mirror through its phases (metadata/phase.h), and has the helpers that the files for those phases
 * share.
 */
#ifndef DAEMON_CORE_MANAGED_MIRROR_LIFECYCLE_H
#define DAEMON_CORE_MANAGED_MIRROR_LIFECYCLE_H

#include "daemon/core/managed/mirror/private.h"

/*
 * Enter the phase `next`. Each phase permits only certain states of the incarnation (this node's current
 * activation of the mirror). lifecycle_move() keeps the present state if `next` permits it, and otherwise
 * ends the incarnation. lifecycle_move_with() sets the given state. Both always return true (progress).
 */
bool lifecycle_move(struct mirror *mirror, enum phase next);
bool lifecycle_move_with(struct mirror *mirror, enum phase next, enum incarnation incarnation);

/*
 * Ends this node's part in the mirror (its incarnation) during a deactivation. The node then no longer votes,
 * and does not wait until the release of its slot is stored.
 */
void lifecycle_end_incarnation(struct mirror *mirror);

/*
 * Records why the current phase cannot end, for the status. The texts in `wait` must be static. Always
 * returns false (no progress).
 */
bool lifecycle_wait(struct mirror *mirror, struct condition wait);

/*
 * Records for the status that the activation waits because of `refusal`, a problem that would have ended a
 * new activation. The text is copied, because it may name disks that the mirror does not keep. Always returns
 * false (no progress).
 */
bool lifecycle_wait_refused(struct mirror *mirror, const char *refusal);

/* True if the activation waits because of a problem, and not just for one of its routine steps. */
bool lifecycle_is_blocked(const struct mirror *mirror);

/* Answers the `activate` or `deactivate` command that waits, if there is one. */
void lifecycle_answer(struct mirror *mirror, int error, const char *text);

/*
 * Answers the waiting command of an activation that has failed. Unless the mirror has devices, the cause is
 * also kept for the status.
 */
void lifecycle_fail(struct mirror *mirror, int error, const char *why);

/*
 * True if this node has quorum and is ready to be fenced, as an activation requires. Otherwise it records the
 * wait for the status.
 */
bool lifecycle_require_cluster(struct mirror *mirror);

/*
 * Refuses an activation that has not loaded its slot yet. A new activation ends, but a mirror inherited from
 * the previous daemon tries again later.
 */
void lifecycle_refuse(struct mirror *mirror, const char *why);

void lifecycle_begin_removal(struct mirror *mirror);

/* Enters PHASE_ENDED, after which the mirror can be freed. */
void lifecycle_end(struct mirror *mirror);

/*
 * True once every daemon in the CPG group has broadcast its whole state. If one of them has taken over
 * another node's slot, the disks then show that, because node/reporter.c completes the broadcast only after
 * the slot header that records the takeover is written.
 */
bool lifecycle_group_is_complete(const struct context *context);

void lifecycle_check_invariants(const struct mirror *mirror);
void lifecycle_check_waits(const struct mirror *mirror);

#endif
