/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The transit record stores the progress of `create --adopt`, which turns a disk with data into a leg, and of
 * `release`, which does the reverse. It lies in sector 0 (protocol/FORMATS, "Adopted disks"). The "head" is
 * the first part of the disk's data, which the metadata displaces.
 *
 * The record looks like a superblock of an unknown version, so no version of mirrorlogd activates the mirror
 * while it is there.
 */
#ifndef PROTOCOL_TRANSIT_H
#define PROTOCOL_TRANSIT_H

#include "protocol/disk/superblock.h"

#define TRANSIT_VERSION 0xffff

/*
 * Nearly all signatures, such as those of file systems, lie within this many bytes at the start of a disk's
 * data. So `mirrorlogctl release` puts these bytes into place last.
 */
#define TRANSIT_START_BYTES ((uint64_t)SUPERBLOCK_AREA_BYTES)

enum transit_step {
	/*
	 * `create --adopt` has copied the first part of the data (the head), and overwrites it with metadata.
	 */
	TRANSIT_ADOPTING,
	TRANSIT_RESTORING, /* `release` copies the head back, except for its first TRANSIT_START_BYTES */
	/* `release` moves the rest of the data towards the start of the disk, by `head_bytes`. */
	TRANSIT_SHIFTING,
	TRANSIT_STEPS_END
};

/* The progress of an `create --adopt` or `release` command. Offsets count from the beginning of the disk. */
struct transit {
	struct uuid mirror;
	char name[MIRROR_NAME_BYTES];
	enum transit_step step;
	uint64_t head_bytes;
	/*
	 * The offset of the copy of the data that the metadata displaces. With TRANSIT_SHIFTING, only its
	 * first TRANSIT_START_BYTES are there.
	 */
	uint64_t copy_bytes;
	uint64_t next_bytes; /* with TRANSIT_SHIFTING, the offset to which the next data is moved */
	/*
	 * The offset at which the moved data will end. Only the copy of the displaced data, or a remnant,
	 * follows.
	 */
	uint64_t end_bytes;
	/*
	 * The offset at which the copy of the first TRANSIT_START_BYTES was left behind, in a place where the
	 * data has zeroes; or 0.
	 */
	uint64_t parked_bytes;
	/* The UUID that the disk had as a leg; zero for `create --adopt`, and in a record of release 0.4. */
	struct uuid disk;
	bool is_lacking; /* another disk may have data that this one lacks */
};

/*
 * Encodes the progress of `create --adopt` or `release` into the first sector, and zeroes the rest of the
 * block.
 */
void transit_encode(const struct transit *transit, uint8_t ret_block[BLOCK_BYTES]);

/*
 * Decodes the progress of `create --adopt` or `release` from one sector. Returns false if it holds no valid
 * record.
 */
bool transit_decode(const uint8_t *sector, struct transit *ret_transit);

#endif
