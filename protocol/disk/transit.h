/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The transit record: sector 0 of a disk that is being adopted or released (protocol/FORMATS, "Adopted disks").
 *
 * It looks like a superblock of an unknown version, so every release keeps the mirror inactive while it is there.
 */
#ifndef PROTOCOL_TRANSIT_H
#define PROTOCOL_TRANSIT_H

#include "protocol/disk/superblock.h"

#define TRANSIT_VERSION 0xffff

/* These first bytes of the contents have nearly all signatures, so a release puts them into place last. */
#define TRANSIT_START_BYTES ((uint64_t)SUPERBLOCK_AREA_BYTES)

enum transit_step {
	TRANSIT_ADOPTING,  /* the head has a copy, and gives way to the metadata */
	TRANSIT_RESTORING, /* the head returns from its copy, except for its start */
	TRANSIT_SHIFTING,  /* the rest of the contents moves down by the size of the head */
	TRANSIT_STEPS_END
};

/* Offsets count from the beginning of the disk. */
struct transit {
	struct uuid mirror;
	char name[MIRROR_NAME_BYTES];
	enum transit_step step;
	uint64_t head_bytes;
	uint64_t copy_bytes;   /* where the copy of the head is. While shifting, only its start is there */
	uint64_t next_bytes;   /* the contents from here on have yet to move down */
	uint64_t end_bytes;    /* where they will end. What follows is the head's copy or a remnant */
	uint64_t parked_bytes; /* where the copy of the start has stayed behind, in place of zeroes; or 0 */
	struct uuid disk;      /* its identity as a leg; zero for an adoption, and from release 0.4 */
	bool is_lacking;       /* another disk may have data that this one lacks */
};

/* Zeroes the rest of the block. */
void transit_encode(const struct transit *transit, uint8_t ret_block[BLOCK_BYTES]);

/* Reads only the first sector. */
bool transit_decode(const uint8_t *sector, struct transit *ret_transit);

#endif
