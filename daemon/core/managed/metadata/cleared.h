/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A disk can lose its write cache, and report that only after the marks or resync bits of those writes were cleared.
 *
 * So the regions that were cleared in the last minute or two are remembered, and resynced after any error of a disk (hazard
 * K6).
 *
 * Example: node 1 flushes successfully and clears a mark at 10 s. The disk had lost that write at 9 s, but has reported this
 * only to node 2. When node 2 requests the leg's failure, node 1 sets the region's resync bit.
 */
#ifndef DAEMON_CORE_MANAGED_METADATA_CLEARED_H
#define DAEMON_CORE_MANAGED_METADATA_CLEARED_H

#include "common/aging_set.h"
#include "daemon/core/managed/metadata/context.h"

struct cleared {
	struct aging_set regions;
	struct region_set noted;    /* by the previous daemon */
	uint64_t noted_incarnation; /* 0: there is no note */
};

void cleared_fini(struct cleared *cleared);

void cleared_add(const struct context *context, const struct region_set *regions);

/* The note for the next daemon: the incarnation (8 bytes) and the region set, as in protocol/FORMATS. */
void cleared_write_note(const struct context *context, struct bytes_writer *writer);

/* Keep the note of the previous daemon for cleared_inherit(). One that is empty or malformed is ignored. */
void cleared_read_note(const struct context *context, struct handover_note note);

/* Take over what the previous daemon has cleared. That is every region, unless it has left a note for this incarnation. */
void cleared_inherit(const struct context *context, uint64_t incarnation);

/*
 * The disks of these legs have failed, here or on another node. Schedule resync for everything that this node wrote recently. What a
 * rebuilding leg may have lost is no reason to overwrite the legs in sync.
 */
void cleared_invalidate(const struct context *context, leg_set_t legs);

void cleared_check_added(const struct context *context, const struct region_set *regions);

#endif
