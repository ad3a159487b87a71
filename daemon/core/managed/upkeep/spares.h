/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Watches whether this node could use the mirror's spares now. Only the status depends on the result, because
 * `spare use` makes its own checks. Every search for the mirror's disks updates the list of spares. While the
 * list has a spare, or the superblock counts one, this module also starts searches of its own.
 */
#ifndef DAEMON_CORE_MANAGED_UPKEEP_SPARES_H
#define DAEMON_CORE_MANAGED_UPKEEP_SPARES_H

#include "daemon/core/managed/metadata/context.h"
#include "daemon/core/managed/status.h"

struct spares *spares_new(const struct context *context);
void spares_free(struct spares *spares);

bool spares_advance(struct spares *spares);

/* Make the next search for spare disks due now, because a command has added or removed a spare. */
void spares_hurry(struct spares *spares);

/*
 * Update the list of spares when any search for the mirror's disks has ended, whatever its purpose. The
 * caller keeps ownership of the disks that were found.
 */
void spares_found(struct spares *spares, const struct event *event);

/*
 * Returns how many spares this node has seen for a while, and has found again under the current superblock.
 * The superblock's count of spares is raised to this number, because it omits any that were added before
 * superblocks had a count.
 */
uint8_t spares_steady(const struct spares *spares);

/*
 * Update the spares of the last search from what can be read without I/O: whether each device is gone, and
 * its traits, such as size and write protection. If one is gone, the next search is due at once.
 */
void spares_refresh(struct spares *spares, disk_is_gone_fn *is_gone, traits_refresh_fn *refresh);

void spares_describe(const struct spares *spares, struct status_spares *ret_status);

#endif
