/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The metadata on a member of a Linux software RAID (md). No I/O. */
#ifndef DAEMON_CTL_MD_MEMBER_H
#define DAEMON_CTL_MD_MEMBER_H

#include "protocol/disk/superblock.h"

/* The superblock is the first of these two blocks with metadata 1.1, and the second with 1.2. */
#define MD_START_BYTES ((size_t)2 * BLOCK_BYTES)

#define MD_DEVICES_MAX 1920

#define MD_COPY_ADVICE "Copy the array instead, as under \"By copying\" in mirrorlog-rescue(7)"

struct md_member {
	struct uuid array;
	uint64_t superblock_offset_bytes, bitmap_offset_bytes, data_offset_bytes, size_bytes;
	uint64_t events; /* counts the changes of the array that this member has seen */
	unsigned device, device_count;
	uint16_t
	    roles[MD_DEVICES_MAX]; /* by device: its position in the array, as far as this member knows */
	bool is_clustered, is_write_mostly;
	bool is_complete;      /* by its own account: it is no spare, and is not being recovered */
	const char *objection; /* why its data cannot be adopted, after "DISK "; NULL if it can */
};

/* False if the bytes have no superblock of metadata 1.1 or 1.2. */
bool md_member_decode(const uint8_t start[MD_START_BYTES], struct md_member *ret_member);

/* The member records that device as neither failed, missing nor a spare. */
bool md_member_lists(const struct md_member *member, unsigned device);

/* With metadata 0.90 and 1.0, the data begins at the first sector, and the superblock follows it. */
struct md_trailer {
	const char *version;
	uint64_t size_bytes;
	bool is_raid1;
};

/* False if the block, which is at this offset of a disk, is no such superblock. */
bool md_trailer_decode(const uint8_t block[BLOCK_BYTES], uint64_t offset_bytes,
		       struct md_trailer *ret_trailer);

/* `bytes` begins with the bitmaps of a clustered array, one for each node. False if a bit is set, or if they are damaged. */
bool md_bitmaps_are_clear(const struct md_member *member, const uint8_t *bytes, size_t size);

#endif
