/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Remembers the mirrors whose last activation on this node has failed, or waits for a disk. */
#ifndef DAEMON_CORE_MANAGED_NODE_REFUSALS_H
#define DAEMON_CORE_MANAGED_NODE_REFUSALS_H

#include "daemon/core/managed/node/host.h"
#include "daemon/core/managed/status.h"

void refusals_fini(struct host *host);

/*
 * Notes that an attempt to activate the mirror lacks the disks of the legs in `missing`. Returns the time
 * since which they have been missing, from which the delay of --start-after runs. A new attempt restarts that
 * time unless it follows the last attempt soon, lacks no further leg, and no node has used the mirror in
 * between.
 */
uint64_t refusals_note_missing(struct host *host, const struct uuid *mirror, leg_set_t missing,
			       bool is_new_attempt);

/*
 * Records a refused activation, which replaces any earlier refusal under the same mirror name. If the disks
 * that the activation has found are known to have all of the mirror's writes, `current_in` is the version
 * number (generation) of their superblock; otherwise it is 0.
 */
void refusals_note(struct host *host, const struct status_refusal *status, uint64_t current_in);

/*
 * Records for the status that an activation has failed, for the reason `why`. The status will say that it is
 * unknown whether the disks that were found have all of the mirror's writes. `mirror` is zero if no disk was
 * found.
 */
void refusals_note_failure(struct host *host, const struct uuid *mirror, const char *name, const char *why);

/*
 * Call this whenever a node has broadcast its record of a mirror's last epoch and disks. After a refused
 * activation, the status may say that the disks that were found have all of the mirror's writes. If `record`
 * shows a newer superblock than those disks had, that claim is outdated, so this function removes the refusal
 * from the status. So it does if `record` brings the news that the mirror has ended.
 */
void refusals_check(struct host *host, const struct node_record *record, bool is_renewal);

/*
 * Forgets that an activation of this mirror was refused, and removes the refusal of any other mirror with the
 * same name from the status.
 */
void refusals_forget(struct host *host, const struct uuid *mirror, const char *name);

/*
 * Adds the refused activations to the status. A refusal for a name that this node has never used is shown
 * only for a while, because the name may be a typing error.
 */
void refusals_describe(const struct host *host, uint64_t now_ns, struct core_status *status);

#endif
