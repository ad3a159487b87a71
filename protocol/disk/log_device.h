/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The log device of an external table. The format is that of the kernel's own `disk` log
 * (drivers/md/dm-log.c):
 *
 *   byte    0  le32 magic 0x4D695272 ("MiRr"), le32 version, le64 number of regions; then log_legs.h, or
 *              zeroes
 *   byte 1024  one bit for each region (common/bitmap.h); 1 means clean
 *
 * Version 2 is written, and version 1 is read in the same way. LVM initialises the number of regions to 2^64
 * - 1, which makes every bit valid. Bits beyond the last region are written as 0.
 */
#ifndef PROTOCOL_LOG_DEVICE_H
#define PROTOCOL_LOG_DEVICE_H

#include "common/region_set.h"

#define LOG_DEVICE_MAGIC	UINT32_C(0x4D695272)
#define LOG_DEVICE_VERSION	2
#define LOG_DEVICE_COUNT_OFFSET 8
#define LOG_DEVICE_HEADER_BYTES 16
#define LOG_DEVICE_BITS_OFFSET	UINT64_C(1024)

enum log_header {
	LOG_HEADER_NONE,
	LOG_HEADER_VALID,
	LOG_HEADER_UNKNOWN_VERSION,
};

/* Classify the first LOG_DEVICE_HEADER_BYTES of a device. `*ret_regions` is 0 unless the header is valid. */
enum log_header log_device_header(const uint8_t *bytes, uint64_t *ret_regions);

/* The size of a log, rounded up to whole blocks of the device. */
uint64_t log_device_bytes(uint64_t regions, uint32_t block_bytes);

/* The block that holds the bit of a region. */
uint64_t log_device_block(uint64_t region, uint32_t block_bytes);

/*
 * Replace `dirty` with the dirty ones among the first `regions` regions. `bytes` is the start of the device.
 */
void log_device_decode(const uint8_t *bytes, uint64_t regions, struct region_set *dirty);

/*
 * True if the region size may have changed since the log was written: at another region size, a mirror that
 * now has `regions` regions would have `stored`, the number in the log's header. The header does not record
 * the size itself.
 */
bool log_device_may_be_rescaled(uint64_t stored, uint64_t regions);

/*
 * Converts the dirty bits of a log that was written with `stored` regions of another size to the present
 * `regions` regions, and adds them to `dirty`. log_device_may_be_rescaled() must be true.
 */
void log_device_add_rescaled(const uint8_t *bytes, uint64_t stored, uint64_t regions,
			     struct region_set *dirty);

/*
 * Encodes a byte range of a log device on which exactly the regions in `dirty` are dirty. The offset and the
 * size are multiples of 512.
 */
void log_device_encode(uint64_t offset_bytes, size_t size_bytes, uint64_t regions,
		       const struct region_set *dirty, uint8_t *ret_bytes);

#endif
