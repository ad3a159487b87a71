/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Moves a mirror through its phases (metadata/phase.h), and has what their files share. */
#ifndef DAEMON_CORE_MANAGED_MIRROR_LIFECYCLE_H
#define DAEMON_CORE_MANAGED_MIRROR_LIFECYCLE_H

#include "daemon/core/managed/mirror/private.h"

/* Enter the next phase. That ends an incarnation whose state it does not permit. Both always return true (progress). */
bool lifecycle_move(struct mirror *mirror, enum phase next);
bool lifecycle_move_with(struct mirror *mirror, enum phase next, enum incarnation incarnation);

/* During a deactivation: neither vote any more, nor wait until the release of the slot is stored. */
void lifecycle_end_incarnation(struct mirror *mirror);

/* Record why the phase cannot end, for the status. Its texts must be static. Always returns false (no progress). */
bool lifecycle_wait(struct mirror *mirror, struct condition wait);

/* The same with a refusal that would have ended a new activation. It is copied, since it may name disks that are not kept. */
bool lifecycle_wait_refused(struct mirror *mirror, const char *refusal);

/* The activation waits, and not for one of its routine steps. */
bool lifecycle_is_blocked(const struct mirror *mirror);

/* Answer the command that waits, if there is one. */
void lifecycle_answer(struct mirror *mirror, int error, const char *text);

/* The same for an activation that has failed. The status keeps the cause, unless the mirror has devices. */
void lifecycle_fail(struct mirror *mirror, int error, const char *why);

/* An activation needs quorum and fencing. Records the wait if one is missing. */
bool lifecycle_require_cluster(struct mirror *mirror);

/* Before the slot is loaded: end the activation, or let an inherited mirror try again. */
void lifecycle_refuse(struct mirror *mirror, const char *why);

void lifecycle_begin_removal(struct mirror *mirror);

/* The mirror can be freed after this. */
void lifecycle_end(struct mirror *mirror);

/* Every member has broadcast its whole state, so each slot recovery that it has recorded is on the disks (reporter.c). */
bool lifecycle_group_is_complete(const struct context *context);

void lifecycle_check_invariants(const struct mirror *mirror);
void lifecycle_check_waits(const struct mirror *mirror);

#endif
