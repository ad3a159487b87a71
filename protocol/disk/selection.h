/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Which superblock counts, on one disk and among the disks of a mirror. The daemon and mirrorlogctl both
 * decide by this.
 */
#ifndef PROTOCOL_SELECTION_H
#define PROTOCOL_SELECTION_H

#include "protocol/disk/superblock.h"

/* The ballots in the newest epoch of one disk. */
struct ballots {
	/* The highest generation (sequence number) of any superblock or stored ballot result on the disk. */
	uint64_t highest;
	/* The highest superblock generation that one node has stored in both of its blocks. */
	uint64_t stored;
	leg_set_t kept; /* the legs that every one of the ballots keeps in sync */
	/* The nodes that have led a ballot for `activate --degraded`, as bits (node ID - 1). */
	uint32_t forcers;
	struct accept_record accepted; /* the stored result of the highest ballot that has one */
};

/*
 * Works like superblock_decode(), and with SUPERBLOCK_GOOD also returns the ballots of the newest epoch.
 * Format version 1 has no ballots, so a proposed leg change counts as one.
 */
enum superblock_verdict superblock_decode_ballots(const uint8_t bytes[SUPERBLOCK_AREA_BYTES],
						  struct superblock *ret_superblock,
						  struct ballots *ret_ballots);

/*
 * Completes `superblock` from another read, because a read that overlaps a write can lack the records in the
 * superblock's second sector. Returns true if `superblock` has changed.
 */
bool superblock_amend(struct superblock *superblock, const struct superblock *other);

/*
 * True if any superblock or ballot result on this disk shows the disk in sync. mirrorlogctl erases all of
 * those before a disk joins or returns. So a rebuilding disk for which this is true was in sync, and was set
 * back to rebuilding because the kernel may have written to the source alone (hazards K2 and K21). It lacks
 * only those writes.
 */
bool superblock_was_in_sync(const uint8_t bytes[SUPERBLOCK_AREA_BYTES], const struct uuid *disk);

/*
 * True if `a` takes precedence over `b`. Normally the higher generation (sequence number) wins. But a
 * superblock of format version 1 also wins over that of a disk which it records as failed.
 */
bool superblock_counts_more(const struct superblock *a, const struct superblock *b);

struct superblock_candidate {
	const struct superblock *superblock;
	bool has_fault; /* by its heartbeats, the disk was rolled back or overwritten */
};

/*
 * The index of the superblock that takes precedence among the disks of one mirror; `count` if there is none.
 */
size_t superblock_select(const struct superblock_candidate *candidates, size_t count);

/*
 * True if the two superblocks show a split brain: each could be activated without any disk of the other, and
 * neither is a part of the other's history.
 */
bool superblocks_diverge(const struct superblock *a, const struct superblock *b);

/* True if a leg may have changed its state or its disk since the superblock with that generation. */
bool superblock_legs_changed_since(const struct superblock *superblock, uint64_t generation);

/*
 * True if the source has been in sync since before `leg` failed. Its heartbeats then record the last
 * heartbeats that the failed disk has acknowledged.
 */
bool superblock_source_saw_failure(const struct superblock *source, unsigned leg);

#endif
