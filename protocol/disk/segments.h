/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Where the bytes of /dev/mapper/NAME lie in the data area of a leg (protocol/FORMATS, "Adopted disks").
 *
 * On an adopted disk the metadata has displaced the first bytes of the contents, the head, to their end. Only NAME knows that.
 * Regions, and all devices below NAME, count from the data offset as in any other mirror.
 */
#ifndef PROTOCOL_SEGMENTS_H
#define PROTOCOL_SEGMENTS_H

#include <stdint.h>

#define SEGMENTS_MAX 3

struct segment {
	uint64_t outer_bytes; /* offset in NAME */
	uint64_t inner_bytes; /* offset in the data area */
	uint64_t size_bytes;
};

struct segments {
	unsigned count;
	struct segment items[SEGMENTS_MAX]; /* in the order of NAME, without a gap */
};

/* The three values are those of a superblock. */
struct segments segments_of(uint64_t data_offset_bytes, uint64_t adopted_bytes, uint64_t size_bytes);

/* The offset in NAME of this offset in the data area. */
uint64_t segments_outer(struct segments segments, uint64_t inner_bytes);

/* The reverse. */
uint64_t segments_inner(struct segments segments, uint64_t outer_bytes);

#endif
