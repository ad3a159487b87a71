/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "protocol/disk/log_device.h"

#include <string.h>

#include "common/bitmap.h"

enum log_header log_device_header(const uint8_t *bytes, uint64_t *ret_regions)
{
	uint32_t version = bytes_get_u32(bytes + 4);

	*ret_regions = 0;
	if (bytes_get_u32(bytes) != LOG_DEVICE_MAGIC)
		return LOG_HEADER_NONE;
	if (version < 1 || version > LOG_DEVICE_VERSION)
		return LOG_HEADER_UNKNOWN_VERSION;
	*ret_regions = bytes_get_u64(bytes + LOG_DEVICE_COUNT_OFFSET);
	return LOG_HEADER_VALID;
}

uint64_t log_device_block(uint64_t region, uint32_t block_bytes)
{
	return (LOG_DEVICE_BITS_OFFSET + region / 8) / block_bytes;
}

uint64_t log_device_bytes(uint64_t regions, uint32_t block_bytes)
{
	return (log_device_block(regions - 1, block_bytes) + 1) * block_bytes;
}

void log_device_decode(const uint8_t *bytes, uint64_t regions, struct region_set *dirty)
{
	bitmap_collect(bytes + LOG_DEVICE_BITS_OFFSET, regions, false, dirty);
}

/* How many doublings of the region size turn `many` regions into `few`; 0 if none do. */
static unsigned doublings(uint64_t many, uint64_t few)
{
	unsigned count = 0;

	if (few == 0 || many > LOG_REGIONS_MAX)
		return 0;
	for (; many > few; count++)
		many = (many + 1) / 2;
	return many == few ? count : 0;
}

bool log_device_may_be_rescaled(uint64_t stored, uint64_t regions)
{
	return doublings(stored, regions) > 0 || doublings(regions, stored) > 0;
}

void log_device_add_rescaled(const uint8_t *bytes, uint64_t stored, uint64_t regions,
			     struct region_set *dirty)
{
	unsigned merges = doublings(stored, regions), splits = doublings(regions, stored);
	struct region_set old = REGION_SET_EMPTY;

	log_device_decode(bytes, stored, &old);
	for (uint64_t first, end = 0; region_set_next_run(&old, end, &first, &end);)
		region_set_add_range(dirty, (first >> merges) << splits,
				     (((end - 1) >> merges) + 1) << splits);
	region_set_truncate(dirty, regions);
	region_set_fini(&old);
}

/* The first region whose bit is at or after this byte of the device. */
static uint64_t region_at(uint64_t byte, uint64_t regions)
{
	uint64_t region = byte > LOG_DEVICE_BITS_OFFSET ? (byte - LOG_DEVICE_BITS_OFFSET) * 8 : 0;

	return region < regions ? region : regions;
}

void log_device_encode(uint64_t offset_bytes, size_t size_bytes, uint64_t regions,
		       const struct region_set *dirty, uint8_t *ret_bytes)
{
	uint64_t base = region_at(offset_bytes, regions),
		 limit = region_at(offset_bytes + size_bytes, regions);
	uint8_t *bits;

	memset(ret_bytes, 0, size_bytes);
	if (offset_bytes == 0) {
		bytes_put_u32(ret_bytes, LOG_DEVICE_MAGIC);
		bytes_put_u32(ret_bytes + 4, LOG_DEVICE_VERSION);
		bytes_put_u64(ret_bytes + LOG_DEVICE_COUNT_OFFSET, regions);
	}
	if (base == limit)
		return;
	bits = ret_bytes + (LOG_DEVICE_BITS_OFFSET + base / 8 - offset_bytes);
	bitmap_fill(bits, 0, limit - base, true);
	for (uint64_t first, end = base; region_set_next_run_below(dirty, end, limit, &first, &end);)
		bitmap_fill(bits, first - base, end - base, false);
}
