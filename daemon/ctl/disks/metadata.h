/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The metadata of mirrors on disks, as mirrorlogctl reads and writes them. Complaints are written to stderr. */
#ifndef DAEMON_CTL_METADATA_H
#define DAEMON_CTL_METADATA_H

#include <stddef.h>

#include "daemon/ctl/commands.h"
#include "daemon/ctl/disks/disk.h"
#include "daemon/ctl/disks/inventory.h"
#include "protocol/disk/slot.h"
#include "protocol/disk/superblock.h"

/* --- reading --- */

/* False, with a complaint, when the open disk no longer has the superblock that the search has found. That can be 10 s old. */
bool metadata_is_unchanged(const struct disk *disk, const struct labelled_disk *found);

/* The same for a superblock area that was just read. */
bool metadata_is_as_found(const uint8_t bytes[SUPERBLOCK_AREA_BYTES], const struct labelled_disk *found);

/* --- writing --- */

/* Writes one block, and leaves the other superblocks as they are. */
bool metadata_write_label(const struct disk *disk, const struct superblock *label);

/* Make this the only superblock; one of version 2 goes into both blocks of node 1. The heartbeat sectors stay if `heartbeats` is
 * the superblock area as it was just read; NULL clears them. The member signature is written if disk->has_signature is set. */
bool metadata_reset_label(const struct disk *disk, const struct superblock *label, const uint8_t *heartbeats);

/* Clear everything but the label. */
bool metadata_clear_slots(const struct disk *disk, const struct superblock *label);

bool metadata_clear_label(const struct disk *disk);

/* Fill with random bytes. */
void random_bytes(void *bytes, size_t size);
struct uuid random_uuid(void);

#endif
