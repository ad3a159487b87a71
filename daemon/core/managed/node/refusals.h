/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Remembers the mirrors whose last activation on this node has failed, or waits for a disk. */
#ifndef DAEMON_CORE_MANAGED_NODE_REFUSALS_H
#define DAEMON_CORE_MANAGED_NODE_REFUSALS_H

#include "daemon/core/managed/node/host.h"
#include "daemon/core/managed/status.h"

void refusals_fini(struct host *host);

/*
 * Notes that an attempt to activate the mirror lacks these legs, and returns since when they are known to be
 * missing. A new attempt keeps that time from the last attempt only if it follows soon, lacks no further leg,
 * and no node has used the mirror in between.
 */
uint64_t refusals_note_missing(struct host *host, const struct uuid *mirror, leg_set_t missing,
			       bool is_new_attempt);

/*
 * Records a refused activation, which replaces any earlier refusal under the same mirror name. `current_in`
 * is the superblock generation (version) of the visible disks if they have all writes, and otherwise 0.
 */
void refusals_note(struct host *host, const struct status_refusal *status, uint64_t current_in);

/*
 * Records an activation that has failed for any reason, without judging whether the visible disks have all
 * writes. `mirror` is zero if no disk was found.
 */
void refusals_note_failure(struct host *host, const struct uuid *mirror, const char *name, const char *why);

/*
 * Call this whenever a node's broadcast record of a mirror is delivered. The status of a refused activation
 * may say that the visible disks have all writes. That refusal is withdrawn if the record shows a newer
 * superblock than those disks had.
 */
void refusals_check(struct host *host, const struct node_record *record, bool is_renewal);

/*
 * Forgets that an activation of this mirror was refused, and removes the refusal of any other mirror with the
 * same name from the status.
 */
void refusals_forget(struct host *host, const struct uuid *mirror, const char *name);

/*
 * Adds the refused activations to the status. One for a name that this node has never used is shown only for
 * a while, because the name may be a typing error.
 */
void refusals_describe(const struct host *host, uint64_t now_ns, struct core_status *status);

#endif
