/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Where the bytes of /dev/mapper/NAME lie in the data area of a leg (protocol/FORMATS, "Adopted disks").
 *
 * When a disk that already has data becomes a leg, the metadata displaces the first bytes of that data, which
 * move behind the rest. Only the table of /dev/mapper/NAME accounts for the move. Regions, and all internal
 * devices, count from the data offset as in any other mirror.
 */
#ifndef PROTOCOL_SEGMENTS_H
#define PROTOCOL_SEGMENTS_H

#include <stdint.h>

#define SEGMENTS_MAX 3

struct segment {
	uint64_t outer_bytes; /* the offset in /dev/mapper/NAME */
	uint64_t inner_bytes; /* the offset in the data area of a leg, which follows the metadata */
	uint64_t size_bytes;
};

struct segments {
	unsigned count;
	/* The consecutive parts of /dev/mapper/NAME, in ascending order. */
	struct segment items[SEGMENTS_MAX];
};

/*
 * Returns how /dev/mapper/NAME maps to the data area of a leg. The arguments are the superblock's fields of
 * the same names.
 */
struct segments segments_of(uint64_t data_offset_bytes, uint64_t adopted_bytes, uint64_t size_bytes);

/* Converts an offset in the data area of a leg to the offset in /dev/mapper/NAME. */
uint64_t segments_outer(struct segments segments, uint64_t inner_bytes);

/* Converts an offset in /dev/mapper/NAME to the offset in the data area of a leg. */
uint64_t segments_inner(struct segments segments, uint64_t outer_bytes);

#endif
