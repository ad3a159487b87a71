/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The regions whose write-intent or resync bits were cleared recently.
 *
 * A disk can lose its write cache, and the failure can be reported after the bits were cleared. These regions are then resynced
 * as well.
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
