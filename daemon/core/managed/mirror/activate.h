/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Activates a mirror on this node. An activation finds the disks (finding.h), reads this node's slot
 * (loading.h), waits until the node may use the mirror, records that use in the slot, and then reads the
 * other slots and the superblocks. metadata/phase.h describes these phases.
 */
#ifndef DAEMON_CORE_MANAGED_MIRROR_ACTIVATE_H
#define DAEMON_CORE_MANAGED_MIRROR_ACTIVATE_H

#include "daemon/core/managed/discovery/degraded.h"
#include "daemon/core/managed/mirror/mirror.h"

/* Takes the next step of the activation. Returns true if it has made progress. */
bool activate_advance(struct mirror *mirror);

/*
 * Ends an attempt to activate without a disk, if the permission to give up that disk no longer holds, for
 * example because `activate --degraded` was interrupted (ACTIVATION 2). The activation then either ends, or
 * continues as a normal one that needs all disks. Returns true if it has made progress.
 */
bool activate_refuse_if_lapsed(struct mirror *mirror);

/*
 * Handles `activate` for a mirror that this node already has. `command` supersedes any earlier command that
 * waits for the activation. With a `consent`, the activation continues without a disk that is missing or
 * failing. Returns false if the mirror is being deactivated.
 */
bool activate_again(struct mirror *mirror, enum consent consent, uint64_t command);

/*
 * Call this when a disk has a superblock that needs a newer release of mirrorlogd. The function refuses the
 * activation, or suspends the mirror's I/O permanently. Returns true if it has made progress.
 */
bool activate_halt(struct mirror *mirror);

#endif
