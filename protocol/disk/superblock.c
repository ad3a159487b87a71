/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "protocol/disk/superblock.h"

#include <assert.h>
#include <errno.h>
#include <string.h>

#define MIB	   (UINT64_C(1) << 20)
#define DATA_ALIGN MIB

#define REGION_BYTES_MIN     4096u
#define REGION_BYTES_MAX     (1u << 30)
#define REGION_BYTES_DEFAULT (512u << 10) /* the smallest region size that is chosen by default */
/* The most regions that the default region size leads to, which take 128 MiB of metadata for 16 nodes. */
#define REGIONS_DEFAULT	  (1u << 22)
#define GROWTH		  8 /* the bitmaps have room for a mirror so many times as large */
#define BITMAP_BLOCKS_MAX (LOG_REGIONS_MAX / REGIONS_IN_BLOCK + 1)

static uint64_t divide_up(uint64_t value, uint64_t by)
{
	return value / by + (value % by != 0);
}

static bool is_name_character(char c)
{
	return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '+' ||
	       c == '-' || c == '.' || c == '_';
}

bool mirror_name_is_valid(const char *name)
{
	size_t length = strnlen(name, MIRROR_NAME_BYTES);

	for (size_t i = 0; i < length; i++)
		if (!is_name_character(name[i]))
			return false;
	return length > 0 && length < MIRROR_NAME_BYTES && name[0] != '-' && name[0] != '.';
}

/* --- where everything lies --- */

uint64_t superblock_regions(const struct superblock *superblock)
{
	return divide_up(superblock->size_bytes, superblock->region_bytes);
}

struct segments superblock_segments(const struct superblock *superblock)
{
	return segments_of(superblock->data_offset_bytes, superblock->adopted_bytes, superblock->size_bytes);
}

uint64_t superblock_header_offset(node_id_t node)
{
	assert(node >= 1 && node <= SLOTS_MAX);
	return (HEADERS_BLOCK + (uint64_t)node - 1) * BLOCK_BYTES;
}

uint64_t superblock_marks_offset(const struct superblock *superblock, node_id_t node)
{
	assert(node >= 1 && node <= superblock->slots);
	uint64_t bitmaps_before = 2 * ((uint64_t)node - 1);

	return (HEADERS_BLOCK + superblock->slots + bitmaps_before * superblock->bitmap_blocks) * BLOCK_BYTES;
}

uint64_t superblock_resync_offset(const struct superblock *superblock, node_id_t node)
{
	return superblock_marks_offset(superblock, node) + (uint64_t)superblock->bitmap_blocks * BLOCK_BYTES;
}

uint64_t superblock_metadata_bytes(const struct superblock *superblock)
{
	return superblock_resync_offset(superblock, superblock->slots) +
	       (uint64_t)superblock->bitmap_blocks * BLOCK_BYTES;
}

static bool region_bytes_are_valid(uint32_t bytes)
{
	return bytes >= REGION_BYTES_MIN && bytes <= REGION_BYTES_MAX && (bytes & (bytes - 1)) == 0;
}

static uint32_t choose_region_bytes(uint64_t disk_bytes)
{
	uint32_t region_bytes = REGION_BYTES_DEFAULT;

	while (region_bytes < REGION_BYTES_MAX && divide_up(disk_bytes, region_bytes) > REGIONS_DEFAULT)
		region_bytes *= 2;
	return region_bytes;
}

/* Most regions that the bitmaps have room for. */
static uint64_t regions_room(const struct superblock *superblock)
{
	uint64_t bits = (uint64_t)superblock->bitmap_blocks * REGIONS_IN_BLOCK;

	return bits < LOG_REGIONS_MAX ? bits : LOG_REGIONS_MAX;
}

int superblock_resize(struct superblock *superblock, uint64_t disk_bytes)
{
	if (disk_bytes < superblock->data_offset_bytes + BLOCK_BYTES)
		return -ENOSPC;
	uint64_t size_bytes = (disk_bytes - superblock->data_offset_bytes) / 512 * 512;

	if (divide_up(size_bytes, superblock->region_bytes) > regions_room(superblock))
		return -EFBIG;
	superblock->size_bytes = size_bytes;
	return 0;
}

int superblock_lay_out(struct superblock *superblock, uint64_t disk_bytes)
{
	if (superblock->region_bytes == 0)
		superblock->region_bytes = choose_region_bytes(disk_bytes);
	if (!region_bytes_are_valid(superblock->region_bytes) || superblock->slots < 1 ||
	    superblock->slots > SLOTS_MAX)
		return -EINVAL;
	uint64_t regions = divide_up(disk_bytes, superblock->region_bytes);

	if (regions > LOG_REGIONS_MAX)
		return -EINVAL;
	if (regions > LOG_REGIONS_MAX / GROWTH)
		regions = LOG_REGIONS_MAX / GROWTH;
	superblock->bitmap_blocks = (uint32_t)divide_up(regions * GROWTH, REGIONS_IN_BLOCK);
	superblock->data_offset_bytes = divide_up(superblock_metadata_bytes(superblock), DATA_ALIGN) *
					DATA_ALIGN;
	return superblock_resize(superblock, disk_bytes);
}

bool superblock_sizes_are_valid(const struct superblock *superblock)
{
	if (!region_bytes_are_valid(superblock->region_bytes) || superblock->slots < 1 ||
	    superblock->slots > SLOTS_MAX || superblock->bitmap_blocks > BITMAP_BLOCKS_MAX ||
	    superblock->size_bytes == 0 || superblock->size_bytes % 512 != 0 ||
	    superblock->data_offset_bytes % BLOCK_BYTES != 0)
		return false;
	if (superblock->adopted_bytes != 0 && (superblock->adopted_bytes % BLOCK_BYTES != 0 ||
					       superblock->adopted_bytes <= superblock->data_offset_bytes ||
					       superblock->adopted_bytes > superblock->size_bytes))
		return false;
	return superblock_regions(superblock) <= regions_room(superblock) &&
	       superblock_metadata_bytes(superblock) <= superblock->data_offset_bytes &&
	       superblock->size_bytes <= INT64_MAX &&
	       superblock->data_offset_bytes <= INT64_MAX - superblock->size_bytes;
}

bool superblock_take_size(struct superblock *superblock, const struct superblock *other)
{
	struct superblock grown = *superblock;

	grown.size_bytes = other->size_bytes;
	if (other->size_bytes <= superblock->size_bytes || !superblock_sizes_are_valid(&grown))
		return false;
	*superblock = grown;
	return true;
}
