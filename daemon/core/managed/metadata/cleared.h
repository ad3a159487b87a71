/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Remembers the regions whose marks or resync bits were cleared in the last minute or two, and resyncs them
 * after any disk error (hazard K6). A disk can lose its write cache, and report the loss only after the bits
 * for those writes were cleared.
 *
 * Example: node 1 flushes successfully and clears a mark at 10 s. The disk had lost that write at 9 s, but
 * has reported this only to node 2. When node 2 requests the leg's failure, node 1 sets the region's resync
 * bit.
 */
#ifndef DAEMON_CORE_MANAGED_METADATA_CLEARED_H
#define DAEMON_CORE_MANAGED_METADATA_CLEARED_H

#include "common/aging_set.h"
#include "daemon/core/managed/metadata/context.h"

struct cleared {
	struct aging_set regions;
	/* The recently cleared regions that the previous daemon has handed over at its exit. */
	struct region_set noted;
	/*
	 * The ID of the activation for which the previous daemon has handed over its recently cleared regions
	 * (`noted`); 0 if it has handed nothing over.
	 */
	uint64_t noted_incarnation;
};

void cleared_fini(struct cleared *cleared);

void cleared_add(const struct context *context, const struct region_set *regions);

/*
 * Write the note that this daemon hands over to the next one at its exit. The note has the ID of this
 * activation (its incarnation, 8 bytes) and the regions whose bits were recently cleared (protocol/FORMATS).
 */
void cleared_write_note(const struct context *context, struct bytes_writer *writer);

/*
 * Keep the previous daemon's note of recently cleared regions for cleared_inherit(). An empty or malformed
 * note is ignored.
 */
void cleared_read_note(const struct context *context, struct handover_note note);

/*
 * Take over the regions whose marks or resync bits the previous daemon has cleared recently. Unless that
 * daemon has left a note of them for this activation (`incarnation`), every region counts as recently
 * cleared.
 */
void cleared_inherit(const struct context *context, uint64_t incarnation);

/*
 * Schedule a resync of all regions that this node has marked or recently cleared, because the disks of `legs`
 * have had an error on this or another node. If only rebuilding legs are affected, the cleared regions are
 * copied only to rebuilding legs: their loss is no reason to overwrite the legs in sync.
 */
void cleared_invalidate(const struct context *context, leg_set_t legs);

void cleared_check_added(const struct context *context, const struct region_set *regions);

#endif
