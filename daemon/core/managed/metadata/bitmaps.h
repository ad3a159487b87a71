/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Reads the marks and the resync bits of one slot from a disk, some blocks at a time, marks before resync bits: a node that comes back
 * adds its old marks to its resync bits before it clears them, so no region is missed.
 */
#ifndef DAEMON_CORE_MIRROR_METADATA_BITMAPS_H
#define DAEMON_CORE_MIRROR_METADATA_BITMAPS_H

#include "daemon/core/managed/metadata/disks.h"

struct bitmaps {
	node_id_t node;
	uint64_t next; /* block of each bitmap */
	bool reading;
	leg_set_t legs; /* from which it has read */
	bool is_being_checked;
	uint64_t retry_ns, failing_since_ns; /* after an error */
	struct region_set marks, resync_bits;
	struct region_set beyond;  /* the bits of either beyond the size of the mirror, in the last block */
	struct resync_scope scope; /* from the header on the same disk, which the caller has read before */
};

/* Not while an answer is on its way. */
void bitmaps_begin(struct bitmaps *bitmaps, node_id_t node);
void bitmaps_fini(struct bitmaps *bitmaps);

/* Ask for the next blocks, unless that is under way. True: everything was read. */
bool bitmaps_advance(struct bitmaps *bitmaps, const struct context *context, enum purpose purpose);

/*
 * Call when everything was read. A disk that was rolled back meanwhile lacks bits, and two other legs could then differ unnoticed.
 * So this is true only after the next heartbeat check. If the disk is lost first, the read begins again on another one.
 */
bool bitmaps_are_trusted(struct bitmaps *bitmaps, const struct context *context);

/* Add the resync bits to this node's, for the same legs as they were meant for. */
void bitmaps_take_over_resync(const struct bitmaps *bitmaps, struct slot *slot);

/* An answer has come; after an error (`bytes` is NULL) the same blocks are asked for again, in a while. */
void bitmaps_take(struct bitmaps *bitmaps, const struct host *host, const struct superblock *superblock,
		  const uint8_t *bytes, size_t size);

#endif
